"""A lab that runs sites, and the checks after each `up`."""

import json
import os
import re
import shutil
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from copy import deepcopy
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from components.names import certificates
from tests.lab.support import shared_lab, small_swarm
from tests.lab.support.harness import PHONES, Lab, Run, python_on
from tests.lab.support.https import make_authority

from . import comparison, files, remedies
from .changes import HOSTNAMES
from .model import PORTS, Site
from .reference import fresh_deployment

MANAGER = PHONES[0]
_VOLUMES = "/var/lib/docker/volumes"


class DefectError(AssertionError):
    """``problems`` say what is wrong, and ``output`` is that of the last `up`."""

    def __init__(self, problems: Sequence[str], output: str = "") -> None:
        super().__init__("\n".join(problems))
        self.problems, self.output = problems, output


class EditedLab:
    """Each method that checks something raises :class:`DefectError`."""

    def __init__(self, folder: Path, *, phones: int, up_seconds: float, proxy_network: str) -> None:
        self._folder, self._phones, self._up_seconds = folder, phones, up_seconds
        self._proxy_network = proxy_network
        self._authority = certificates.new_authority("dev", "local", datetime.now(UTC))
        self.refusals: Counter[str] = Counter()
        self.seconds: dict[str, float] = Counter()
        self.memory_mb = 0

    def start(self, sites: Sequence[Site]) -> None:
        """Deploys the sites on blank phones."""
        with self._timed("fresh deployments"):
            # A shared lab of this process has the same phones.
            shared_lab.forget()
            shutil.rmtree(self._folder, ignore_errors=True)
            self._folder.mkdir(parents=True)
            lab = self._lab = Lab(self._folder, self._phones)
            lab.kinds = {phone: f"{words},firewall" for phone, words in lab.kinds.items()}
            roles = {phone: "manager" if phone == MANAGER else "worker" for phone in lab.phones}
            # The simulator provides the proxy's image only to a lab with a hostname.
            small_swarm.configure(lab, roles, stacks=None, names={"any": "any_web:80"})
            lab.lab_up("--blank")
            make_authority(lab)
            self.memory_mb = int(lab.on(MANAGER, "grep MemTotal /proc/meminfo").split()[1]) // 1024
            self._marked: set[str] = set()
            self._write(sites)
            output = self._succeeded(self._up("--skip-preview"), "the first `up`")
        self._swarm = self._look(sites)
        self._labels = comparison.node_labels(self._swarm)
        self._fresh = self._reference()
        self._check(sites, output)

    def deploy(self, sites: Sequence[Site]) -> list[Site]:
        """Deploys edited sites with one `up`. Returns them with the remedies for any refusals."""
        sites = deepcopy(list(sites))
        old_swarm, old_fresh, old_definitions = self._swarm, self._fresh, self._definitions
        # A plan may end at its first refusal, and each of a site's three changes may cause one.
        for _ in range(3 * len(sites) + 1):
            self._write(sites)
            with self._timed("up"):
                run = self._up()
            before, self._swarm = self._swarm, self._look(sites)
            if run.status == 0:
                break
            if _changes(before, self._swarm):
                raise DefectError(
                    ["`up` failed after it changed the swarm", *_errors(run)], run.output
                )
            causes = remedies.apply(run.output, sites)
            if not causes:
                raise DefectError(
                    ["`up` refused without a known remedy", *_errors(run)], run.output
                )
            self.refusals.update(causes)
        output = self._succeeded(run, "`up` with the remedies")
        self._fresh = self._reference()
        unchanged = comparison.unchanged_services(old_fresh, self._fresh)
        restarted = comparison.restarted_services(old_swarm, self._swarm)
        # By design, a service gets a new hostname's entry at its next edit, such as a renamed key.
        restarted -= {
            name
            for name in comparison.services_with_new_hosts(old_swarm, self._swarm)
            if self._definitions.get(name) != old_definitions.get(name)
        }
        self._check(sites, output, needless_restarts=unchanged & restarted)
        with self._timed("second up"):
            output = self._succeeded(
                self._up("--skip-preview", "--expect-no-changes"), "the second `up`"
            )
        before, self._swarm = self._swarm, self._look(sites)
        if changes := _changes(before, self._swarm):
            raise DefectError([f"the second `up` changed {line}" for line in changes], output)
        return sites

    def compare_with_new_deployment(self, sites: Sequence[Site]) -> None:
        """Runs `down` and `up`, and compares the two real swarms."""
        edited = comparison.objects(self._swarm)
        with self._timed("fresh deployments"):
            self._succeeded(self._pulumi("destroy", "--skip-preview"), "`down`")
            output = self._succeeded(self._up("--skip-preview"), "`up` after `down`")
        self._swarm = self._look(sites)
        if problems := comparison.differences(comparison.objects(self._swarm), edited):
            raise DefectError(problems, output)
        self._check(sites, output)

    def save_evidence(self, folder: Path) -> None:
        """Saves what the next start on blank phones destroys."""
        log = "cat /var/log/docker.log || journalctl -u docker"
        (folder / "docker.log").write_text(self._lab.on(MANAGER, log))
        (folder / "swarm.json").write_text(json.dumps(self._look([])))

    def _write(self, sites: Sequence[Site]) -> None:
        # An invented edit may give a service a different volume, which its owner must accept.
        names = (stack.name for site in sites for stack in site.stacks.values())
        self._lab.environment["CLOUDLET_FORCE"] = " ".join(names)
        folder = self._folder / "apps"
        shutil.rmtree(folder, ignore_errors=True)
        files.write(sites, folder, self.memory_mb)
        self._definitions = files.definitions(sites, self.memory_mb)
        settings: dict[str, Any] = files.settings(sites, folder)
        settings["proxyNetwork"] = self._proxy_network
        if not settings["names"]:
            settings |= {"names": None, "proxyNetwork": None}
        shared_lab.change_settings(self._lab, **settings)
        self._settings = {key: value for key, value in settings.items() if value}

    def _check(
        self, sites: Sequence[Site], output: str, needless_restarts: Collection[str] = ()
    ) -> None:
        with self._timed("checks"):
            swarm = self._swarm
            problems = [
                *comparison.differences(self._fresh, comparison.objects(swarm)),
                *comparison.faults(swarm),
                *(f"{name} is unchanged, and was restarted" for name in sorted(needless_restarts)),
                *(
                    f"the phones' labels differ in {label}"
                    for label in self._labels ^ comparison.node_labels(swarm)
                ),
                *self._wrong_pages(sites),
                *self._wrong_firewall_rules(sites),
                *self._wrong_data(sites),
            ]
        if problems:
            raise DefectError(problems, output)

    def _reference(self) -> comparison.Objects:
        kept = {key: self._lab.value(key) for key in ("phones", "ssh", "routing", "entryAddress")}
        kept["authority"] = self._authority
        with self._timed("reference"):
            return fresh_deployment(kept | self._settings, self._lab.stack)

    def _wrong_pages(self, sites: Sequence[Site]) -> Iterator[str]:
        for site in sites:
            expected = files.pages(site)
            for key, place in self._places(site).items():
                text, wanted = self._swarm["pages"][place], expected.get(key)
                if text != wanted:
                    yield f"{site.prefix}: {place} answers {text!r} instead of {wanted!r}"

    def _wrong_firewall_rules(self, sites: Sequence[Site]) -> Iterator[str]:
        numbers = map(int, re.findall(r"\b\d{5}\b", self._swarm["firewall"]))
        opened = {number for number in numbers if number in PORTS}
        for site in sites:
            services = (service for service in site.services.values() if service.is_on_host)
            wanted = {port for service in services for port in service.ports}
            if (found := opened.intersection(site.port_pool)) != wanted:
                yield f"{site.prefix}: the firewall opens {sorted(found)}, not {sorted(wanted)}"

    def _wrong_data(self, sites: Sequence[Site]) -> Iterator[str]:
        """Each volume keeps its marker, even while no service uses it, and a new one is empty."""
        markers: dict[str, list[str]] = {}
        used = {
            site.docker_name(each) for site in sites for each in site.of_kind("volume").values()
        }
        for phone in self._lab.phones:
            listed = self._lab.on(phone, f"cd {_VOLUMES}; grep -sH . site*/_data/marker || true")
            for line in listed.splitlines():
                markers.setdefault(line.partition("/")[0], []).append(line.partition(":")[2])
            mark = '[ ! -d "$name" ] || echo "$name" >"$name/_data/marker"'
            if new := " ".join(sorted(used - self._marked)):
                self._lab.on(phone, f"cd {_VOLUMES}; for name in {new}; do {mark}; done")
        for name in sorted(used | self._marked):
            found, wanted = markers.get(name, []), [name] if name in self._marked else []
            if found != wanted:
                yield f"the volume {name} has the markers {found} instead of {wanted}"
        self._marked |= used

    def _places(self, site: Site) -> dict[str, str]:
        """Returns every port and hostname that the site may ever have, by its key in the files."""
        names = (site.prefix + name for name in HOSTNAMES)
        return {str(port): str(port) for port in site.port_pool} | {
            name: f"{name}-{self._lab.stack}.local" for name in names
        }

    def _look(self, sites: Sequence[Site]) -> dict[str, Any]:
        address = self._lab.value("phones")[MANAGER]["address"]
        places = [place for site in sites for place in self._places(site).values()]
        with self._timed("checks"):
            command = python_on(MANAGER, "look_at_sites.py", address, *places)
            return json.loads(subprocess.check_output(command, timeout=300))

    def _up(self, *options: str) -> Run:
        return self._pulumi("up", *options)

    def _pulumi(self, *arguments: str) -> Run:
        lab, started = self._lab, time.monotonic()
        process = lab.start(lab.pulumi_command(*arguments, "--yes"), stdin=subprocess.DEVNULL)
        try:
            output, _ = process.communicate(timeout=self._up_seconds)
        except subprocess.TimeoutExpired as error:
            output = (error.output or b"").decode(errors="replace")
            waits = sorted(
                {line.strip() for line in output.splitlines()[-30:] if "waiting" in line}
            )
            problem = f"`{arguments[0]}` did not end within {self._up_seconds:.0f} s"
            raise DefectError([problem, *waits], output) from None
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        return Run(status=process.returncode, output=output, seconds=time.monotonic() - started)

    def _succeeded(self, run: Run, command: str) -> str:
        if run.status:
            raise DefectError([f"{command} failed", *_errors(run)], run.output)
        return run.output

    @contextmanager
    def _timed(self, activity: str) -> Iterator[None]:
        started = time.monotonic()
        try:
            yield
        finally:
            self.seconds[activity] += time.monotonic() - started


def _changes(before: dict[str, Any], after: dict[str, Any]) -> list[str]:
    changed = comparison.identities(before) ^ comparison.identities(after)
    return sorted({" ".join(line.split()[:2]) for line in changed})


def _errors(run: Run) -> list[str]:
    """Returns the errors in Pulumi's closing diagnostics, each with its resource's name."""
    errors, resource = [], ""
    for line in map(str.strip, run.output.rpartition("Diagnostics:")[2].splitlines()):
        if heading := re.fullmatch(r"\S+ \((\S+)\):", line):
            resource = heading[1]
        elif re.match(r"error|\* |stacks\.", line):
            errors.append(f"{resource}: {line}")
    return errors
