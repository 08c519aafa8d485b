"""Starts and removes a simulated lab, and replaces single phones.

Each step is idempotent, so an interrupted command can be repeated.
"""

import os
import shutil
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from cloudlet.simulator import (
    alpine_busybox,
    arguments,
    kinds,
    machine_images,
    newer_docker,
    ports,
    preflight,
    registry,
    slowness,
    ssh,
    web_port,
)
from cloudlet.simulator.docker import Container, DockerCli
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.firewall import Firewall
from cloudlet.simulator.images.catalogue import IMAGES, Image
from cloudlet.simulator.kinds import PhoneKind
from cloudlet.simulator.step_rows import DOCKER_STEP, Step, no_step
from cloudlet.simulator.system import FOLDER, STATE, Log, Notice
from cloudlet.simulator.topology import LABEL, REGISTRY_PUSH_PORT, SimulatedLab, SimulatedPhone
from components.base.polling import wait_until
from components.project.hints import DEFAULT_STACK, hint, simulator_hint

# What the wifi's DHCP gives a phone; read by phone/rootfs/usr/local/lib/phone/link.py.
_LEASE = "/run/phone/lease"
# On a busy computer, a healthy phone needs over 90 s. With systemd, its log shows no progress.
BOOT_TIMEOUT_SECONDS = 300
_REGISTRY = "cache/registry"


@dataclass(frozen=True, kw_only=True)
class _MissingParts:
    """What does not run in a lab. Each phone to start is either new or stopped."""

    phones_to_start: list[SimulatedPhone]
    new_phones: list[SimulatedPhone]
    stopped_phones: list[SimulatedPhone]
    is_registry_off: bool

    @property
    def is_nothing(self) -> bool:
        return not self.phones_to_start and not self.is_registry_off


@dataclass(frozen=True, kw_only=True)
class Lifecycle:
    """The operations on one simulated lab."""

    lab: SimulatedLab
    engine: LocalDaemon
    log: Log
    step: Step = no_step

    def up(
        self,
        phones: int | Sequence[SimulatedPhone],
        wanted_kinds: Mapping[str, PhoneKind] | None = None,
        *,
        blank: bool = False,
        closed: bool = False,
        images: Sequence[Image] = IMAGES,
    ) -> None:
        """Starts these or so many phones, and puts `images` into their registry. More may exist.

        `wanted_kinds` maps phone names to variants; unlisted phones keep their variant, or get the
        default if new. The flag `blank` first removes all existing phones. The flag `closed` blocks
        all egress, until the lab is removed or started with `blank`.
        """
        kind_of = dict(wanted_kinds or {})
        wanted = self.lab.phones(phones) if isinstance(phones, int) else [*phones]
        self._refuse_kinds_of_other_phones(kind_of, wanted)
        with self.step(*DOCKER_STEP):
            docker = preflight.engine(self.engine)
        if blank:
            self._remove(docker, keep_images=True)
        self._refuse_lab_of_other_folder(docker)

        containers = docker.of_lab(self.lab.name)
        kinds.require_same(kind_of, _present_kinds(wanted, containers))
        self._warn_of_older_images(wanted, containers)
        missing = _find_missing(self.lab, wanted, containers)
        capabilities = preflight.capabilities(docker) if missing.new_phones else ()

        ssh.ensure_key(self.folder, self.lab.name)
        registry_ports = [REGISTRY_PUSH_PORT] if missing.is_registry_off else []
        self.require_ports(docker, missing.phones_to_start, *registry_ports)
        self._ensure_network(docker)

        with self.step("images", "pulling or building", "ready"):
            # A closed lab is a test's, and must not change the storage of a running lab's registry.
            if not containers and not closed:
                registry.retry_pulls(docker, self.log, images)
            self._prepare_images(docker, images, with_phone=bool(missing.new_phones))
            if closed or self._closed_mark.exists():
                self._block_egress(docker, containers)
            if self.lab.registry not in containers:
                machine_images.ensure_registry(docker, self.log)
        if missing.is_registry_off:
            self._start_registry(docker, containers)
        if missing.phones_to_start:
            # If Docker's ports are out of reach, this fails much sooner than the wait for a phone.
            registry.wait_until_ready(self.lab)
            self._start_phones(docker, missing, kind_of, capabilities)
        with self.step("registry", "storing the images", "ready"):
            registry.fill(docker, self.lab, self.log, images)
            web_port.ensure(docker, self.lab, self.log, images)

        result = "was up already" if missing.is_nothing else "is up"
        self.log(f"lab {self.lab.name} {result}: {len(wanted)} phones")

    def _refuse_kinds_of_other_phones(
        self, kind_of: Mapping[str, PhoneKind], wanted: Sequence[SimulatedPhone]
    ) -> None:
        other_phones = [name for name in kind_of if self.lab.phone_named(name) not in wanted]
        if other_phones:
            raise LabError(f"--kind {other_phones[0]}: the lab has only {len(wanted)} phones")

    def _refuse_lab_of_other_folder(self, docker: DockerCli) -> None:
        if folder := self._other_folder(docker):
            raise LabError(
                f"lab {self.lab.name} runs already, for the folder {folder}: go there and run "
                "`make down` or `cloudlet down` first"
            )

    def _start_phones(
        self,
        docker: DockerCli,
        missing: _MissingParts,
        kind_of: Mapping[str, PhoneKind],
        capabilities: Sequence[str],
    ) -> None:
        """Creates the new phones, switches the stopped ones on, and waits until all answer."""
        names = ", ".join(phone.name for phone in missing.phones_to_start)
        with self.step("phones", f"starting {names}", f"started {names}"):
            self.log(f"starting {names}")
            if missing.new_phones:
                self._create(docker, missing.new_phones, kind_of, capabilities)
            _for_each_phone(
                missing.stopped_phones, lambda phone: docker.run("start", phone.container)
            )
            _for_each_phone(missing.phones_to_start, lambda phone: self.await_boot(docker, phone))

    def _prepare_images(
        self, docker: DockerCli, images: Sequence[Image], *, with_phone: bool
    ) -> None:
        with ThreadPoolExecutor(1) as background:
            built = background.submit(registry.prepare, docker, self.log, images)
            if with_phone:
                machine_images.ensure_phone(docker, self.log)
            built.result()

    def down(self, *, keep_images: bool, only_own: bool = False) -> None:
        """Removes the simulated lab. After the last lab, also removes the simulator's images, and
        stops Docker if the simulator started it. With the flag `only_own`, does nothing if the lab
        was started from another project folder."""
        # After a reboot of this computer, no engine may run, but the lab's phones still exist.
        docker = self.engine.ensure() if self.folder.exists() else self.engine.find()
        if docker is not None:
            if only_own and (other := self._other_folder(docker)):
                self.log(
                    Notice(f"the simulated phones stay, because they run for the folder {other}")
                )
                return
            with self.step("simulator", "removing the phones", "removed"):
                self._remove(docker, keep_images=keep_images)
        shutil.rmtree(self.folder, ignore_errors=True)
        if not self.engine.is_own():
            return
        if docker is not None and docker.containers("status=running"):
            self.log(
                Notice(
                    "the Docker engine that the lab started keeps running, because it has other "
                    "containers"
                )
            )
        else:
            with self.step("Docker", "stopping", "stopped"):
                self.log("stopping the Docker engine that the lab started")
                self.engine.stop_own()

    def replace(self, name: str, kind: PhoneKind | None = None) -> None:
        """Replaces a phone by a blank one at the same address. `kind` defaults to the old kind."""
        docker, phone = self.existing(name)
        kind = kind or docker.of_lab(self.lab.name)[phone.container].kind
        self.log(f"replacing {phone.name} by a blank phone of the kind {kind}")
        machine_images.ensure_phone(docker, self.log)
        docker.run("rm", "--force", "--volumes", phone.container)
        docker.run("volume", "rm", "--force", phone.volume)
        self.require_ports(docker, [phone])
        self._create(docker, [phone], {phone.name: kind}, preflight.capabilities(docker))
        self.await_boot(docker, phone)

    @property
    def folder(self) -> Path:
        return STATE / "labs" / self.lab.name

    @property
    def _closed_mark(self) -> Path:
        return self.folder / "closed"

    def _block_egress(self, docker: DockerCli, there: dict[str, Container]) -> None:
        image = machine_images.ensure_phone(docker, self.log)
        self._closed_mark.touch()
        Firewall(lab=self.lab, docker=docker).close()
        if self.lab.name_server not in there:
            docker.run(*arguments.name_server(self.lab, image))
        elif not there[self.lab.name_server].running:
            docker.run("start", self.lab.name_server)

    def existing(self, name: str, *, running: bool = False) -> tuple[DockerCli, SimulatedPhone]:
        """Returns the Docker CLI and the simulated phone `name`. With `running`, it must be on."""
        phone = self.lab.phone_named(name)
        docker = self.engine.find()
        there = docker.of_lab(self.lab.name) if docker is not None else {}
        if docker is None or phone.container not in there:
            is_dev = self.lab.name == DEFAULT_STACK
            up = hint("up") if is_dev else simulator_hint("up N", name=self.lab.name)
            raise LabError(f"lab {self.lab.name} has no {name}: `{up}` starts its phones")
        if running and not there[phone.container].running:
            raise LabError(
                f"{name} is off: `{simulator_hint(f'start {name}', name=self.lab.name)}`"
            )
        return docker, phone

    def _other_folder(self, docker: DockerCli) -> Path | None:
        """Returns another project directory with this lab's SSH key, if this one lacks it."""
        if (self.folder / ssh.KEY).exists():
            return None
        mounts = "--format={{range .Mounts}}{{println .Source}}{{end}}"
        for source in docker.try_run("inspect", mounts, self.lab.registry).out.splitlines():
            state = Path(source.removesuffix(f"/{_REGISTRY}"))
            key = state / "labs" / self.lab.name / ssh.KEY
            if state not in (Path(source), STATE) and docker.system.exists(str(key)):
                return state.parent
        return None

    def _warn_of_older_images(
        self, wanted: list[SimulatedPhone], there: dict[str, Container]
    ) -> None:
        tag = machine_images.phone_tag()
        for phone in wanted:
            container = there.get(phone.container)
            if container is not None and container.image != tag:
                renew = simulator_hint(f"replace {phone.name}", name=self.lab.name)
                older = f"{phone.name} uses an older image ({container.image})"
                blank = f"`{renew}` puts a blank phone in its place, and deletes its volumes"
                self.log(Notice(f"{older}, and can stay. {blank}"))

    def require_ports(
        self, docker: DockerCli, phones: Iterable[SimulatedPhone], *more: int
    ) -> None:
        """Raises LabError if a port of these phones, or one of `more`, is taken."""
        needed = [port for phone in phones for port in phone.ports]
        ports.require_free(docker, self.lab.loopback, [*needed, *more])

    def _ensure_network(self, docker: DockerCli) -> None:
        networks = docker.networks()
        if self.lab.network in networks:
            return
        for other in arguments.overlapping_networks(self.lab.subnet, networks):
            raise LabError(
                f"the Docker network {other} uses the lab's addresses, {self.lab.subnet}: remove "
                f"it (docker network rm {other}) or give the lab another name (--name)"
            )
        docker.run(*arguments.network(self.lab))

    def _start_registry(self, docker: DockerCli, there: dict[str, Container]) -> None:
        if self.lab.registry in there:
            docker.run("start", self.lab.registry)
            return
        storage = STATE / _REGISTRY
        storage.mkdir(parents=True, exist_ok=True)
        owner = FOLDER.stat()
        os.chown(storage, owner.st_uid, owner.st_gid)
        docker.run(
            *arguments.registry(
                self.lab,
                machine_images.registry_tag(),
                str(storage),
                f"{owner.st_uid}:{owner.st_gid}",
            )
        )

    def _create(
        self,
        docker: DockerCli,
        phones: list[SimulatedPhone],
        kind_of: Mapping[str, PhoneKind],
        capabilities: Sequence[str],
    ) -> None:
        image = machine_images.ensure_phone(docker, self.log)
        modules = docker.system.exists(arguments.MODULES)
        kind_of = {phone.name: kind_of.get(phone.name, PhoneKind()) for phone in phones}
        programs = {name: self._programs(docker, kind) for name, kind in kind_of.items()}
        slow = any(kind.is_slow for kind in kind_of.values())
        limits = slowness.limits(docker, image, capabilities, self.log) if slow else []

        def create(phone: SimulatedPhone) -> None:
            kind = kind_of[phone.name]
            run = arguments.phone(
                self.lab,
                phone,
                kind,
                image,
                [*capabilities, *(limits if kind.is_slow else ())],
                modules=modules,
                programs=programs[phone.name],
                closed=self._closed_mark.exists(),
            )
            docker.run(*arguments.volume(self.lab, phone))
            try:
                docker.run(*run)
            except LabError:
                # A container that could not start would look like a phone later.
                docker.try_run("rm", "--force", phone.container)
                raise

        _for_each_phone(phones, create)

    def _programs(self, docker: DockerCli, kind: PhoneKind) -> dict[str, Path]:
        """Returns the Docker or BusyBox builds that this `kind` of phone needs, by mount path."""
        programs: dict[str, Path] = {}
        if kind.has_newer_docker:
            programs[arguments.NEWER_DOCKER] = newer_docker.ensure(docker, self.log)
        if kind.has_alpine_busybox:
            programs[arguments.BUSYBOX] = alpine_busybox.ensure(docker.system, self.log)
        return programs

    @property
    def new_router_mark(self) -> Path:
        """The file that exists if the lab's router was replaced."""
        return self.folder / "new-router"

    def lease_new_address(self, docker: DockerCli, phone: SimulatedPhone) -> None:
        """Gives the phone its address behind the new router. Each boot writes the old one."""
        address, gateway = map(self.lab.behind_new_router, (phone.address, self.lab.gateway))
        _succeeds(docker, phone, f"test -s {_LEASE} && echo {address}/24 {gateway} >{_LEASE}")

    def await_boot(self, docker: DockerCli, phone: SimulatedPhone) -> None:
        """Waits until a phone that was switched on is usable. Raises LabError with its log."""
        began = time.monotonic()
        container = docker.of_lab(self.lab.name).get(phone.container)
        if is_moved := self.new_router_mark.exists():
            self.lease_new_address(docker, phone)
        if container is not None and container.kind.is_stock:
            # A stock phone's SSH is off until a user enables it on the phone.
            is_up = _succeeds(docker, phone, "systemctl is-active graphical.target")
            missed = "did not boot"
        elif is_moved:
            # The published port leads to the old address, and the phone may know only the old wifi.
            is_up = _succeeds(docker, phone, "ss -Hltn sport = :22 | grep -q .")
            missed = "did not start SSH"
        else:
            is_up = ssh.answers(self.lab.loopback, phone.ssh_port, BOOT_TIMEOUT_SECONDS)
            missed = f"did not answer on SSH ({self.lab.loopback}:{phone.ssh_port})"
        if not is_up:
            # A test removes the phone before anybody can read its log, so quote the log.
            log = docker.try_run("logs", "--timestamps", "--tail=15", phone.container)
            raise LabError(
                f"{phone.name} {missed} within {BOOT_TIMEOUT_SECONDS} s; its log ends with:\n"
                f"{log.out}{log.error}"
            )
        self.log(f"{phone.name} answers after {time.monotonic() - began:.1f} s")

    def _remove(self, docker: DockerCli, *, keep_images: bool) -> None:
        label = f"label={LABEL}={self.lab.name}"
        containers = sorted(docker.of_lab(self.lab.name))
        if containers:
            self.log(f"removing {len(containers)} containers of lab {self.lab.name}")
            _for_each_phone(containers, lambda name: docker.run("rm", "--force", "--volumes", name))
        volumes = docker.run("volume", "ls", "--quiet", f"--filter={label}").split()
        if volumes:
            docker.run("volume", "rm", "--force", *volumes)
        networks = docker.run("network", "ls", "--quiet", f"--filter={label}").split()
        if networks:
            docker.run("network", "rm", *networks)
        self.new_router_mark.unlink(missing_ok=True)
        if self._closed_mark.exists():
            Firewall(lab=self.lab, docker=docker).remove()
            self._closed_mark.unlink()
        if not keep_images and not docker.containers(f"label={LABEL}"):
            for tag in (machine_images.phone_tag(), machine_images.registry_tag()):
                machine_images.save(docker, self.log, tag)
            registry.remove_images(docker, self.log)


def _find_missing(
    lab: SimulatedLab, wanted: Sequence[SimulatedPhone], containers: Mapping[str, Container]
) -> _MissingParts:
    to_start = [phone for phone in wanted if not _runs(containers.get(phone.container))]
    return _MissingParts(
        phones_to_start=to_start,
        new_phones=[phone for phone in to_start if phone.container not in containers],
        stopped_phones=[phone for phone in to_start if phone.container in containers],
        is_registry_off=not _runs(containers.get(lab.registry)),
    )


def _present_kinds(
    phones: Sequence[SimulatedPhone], containers: Mapping[str, Container]
) -> dict[str, PhoneKind]:
    """Returns the kinds of those phones that exist, by the phone's name."""
    existing = [phone for phone in phones if phone.container in containers]
    return {phone.name: containers[phone.container].kind for phone in existing}


def _succeeds(docker: DockerCli, phone: SimulatedPhone, command: str) -> bool:
    ask = ("exec", phone.container, "sh", "-c", command)
    return wait_until(lambda: docker.try_run(*ask).ok, BOOT_TIMEOUT_SECONDS, every=0.5)


def _runs(container: Container | None) -> bool:
    return container is not None and container.running


def _for_each_phone[T](items: Iterable[T], action: Callable[[T], object]) -> None:
    with ThreadPoolExecutor(max_workers=8) as pool:
        futures = [pool.submit(action, item) for item in items]
    failed = [error for future in futures if (error := future.exception()) is not None]
    for error in failed:
        if not isinstance(error, LabError):
            raise error
    if failed:
        raise LabError("\n".join(str(error) for error in failed))
