"""A lab that runs sites, the accidents that happen to it, and the checks after each round."""

import json
import re
import shutil
import subprocess
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from copy import deepcopy
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from components.names import certificates
from tests.support.lab import members_lab, own_name, shared_lab, small_swarm
from tests.support.lab.any_edit import accidents, comparison, files, handmade, remedies, stops
from tests.support.lab.any_edit.accidents import Accident, Step
from tests.support.lab.any_edit.changes import HOSTNAMES
from tests.support.lab.any_edit.model import PORTS, Site
from tests.support.lab.any_edit.reference import fresh_deployment
from tests.support.lab.any_edit.runs import Commands, Interruption
from tests.support.lab.harness import PHONES, Lab, Run, python_on, wait_for
from tests.support.lab.https import make_authority
from tests.support.lab.power import FAULTS

MANAGER = PHONES[0]
# In the lab `dev`, `cloudlet up` would start the phones of a different simulated lab.
_LAB = "edits"
# By the number of managers. Three need the time to elect another leader. A single one wakes before
# its heartbeat expires, or Swarm would restart every task.
_FROZEN_SECONDS = {1: 8, 3: 30}
# Steps that began before a failure end with `up`, but Swarm may still be starting their tasks.
_START_SECONDS = 15
_REFRESHED_OBJECT = r"docker:index:\S+ \S+ refreshing"
_VOLUMES = "/var/lib/docker/volumes"


class DefectError(AssertionError):
    def __init__(self, problems: Sequence[str]) -> None:
        super().__init__("\n".join(problems))
        self.problems = problems


class EditedLab:
    """Each method that checks something raises :class:`DefectError`."""

    def __init__(self, folder: Path, *, phones: int, up_seconds: float, proxy_network: str) -> None:
        self._folder, self._phones, self._up_seconds = folder, phones, up_seconds
        self._managers = PHONES[: 3 if phones >= 3 else 1]
        self._proxy_network = proxy_network
        self._authority = certificates.new_authority(_LAB, "local", datetime.now(UTC))
        self.refusals: Counter[str] = Counter()
        self.mishaps: Counter[str] = Counter()
        self.seconds: dict[str, float] = defaultdict(float)
        self.memory_mb = 0

    @property
    def log(self) -> str:
        """The output of each command since the round began."""
        return self._commands.log

    def start(self, sites: Sequence[Site]) -> None:
        """Deploys the sites on blank phones, and then makes some objects by hand."""
        with self._timed("fresh deployments"):
            # A shared lab of this process has the same phones.
            shared_lab.forget()
            shutil.rmtree(self._folder, ignore_errors=True)
            self._folder.mkdir(parents=True)
            lab = self._lab = Lab(self._folder, self._phones)
            self._commands = Commands(lab, self._up_seconds)
            lab.kinds = {phone: f"{words},firewall" for phone, words in lab.kinds.items()}
            roles = {it: "manager" if it in self._managers else "worker" for it in lab.phones}
            # The simulator provides the proxy's image only to a lab with a hostname.
            small_swarm.configure(lab, roles, stacks=None, names={"any": "any_web:80"})
            lab.lab_up("--blank")
            own_name.give(lab, _LAB)
            make_authority(lab)
            self.memory_mb = int(lab.on(MANAGER, "grep MemTotal /proc/meminfo").split()[1]) // 1024
            self._marked: set[str] = set()
            self._before_up: dict[str, Any] = {"services": []}
            self._versions: list[comparison.Objects] = []
            self._definitions: dict[str, object] = {}
            self._edited: set[str] = set()
            self._write(sites)
            _succeeded(self._commands.wrapped_pulumi("up", "--skip-preview"), "the first `up`")
            stack = next(iter(sites[0].stacks.values())).name
            lab.on(MANAGER, handmade.creation(stack, MANAGER))
        self._swarm, self._handmade = self._look(sites)
        self._labels = comparison.node_labels(self._swarm)
        self._sites = sites
        self._check(sites)

    def play(self, accident: Accident, steps: Sequence[Step]) -> list[Site]:
        """Plays a round, which ends with one `up`. Returns the sites, with the remedies for any
        refusals."""
        self._commands.log, self._is_plain = "", accident.is_plain
        self._versions = self._versions[-1:]
        old_swarm = self._swarm
        sites = deepcopy([step.edit.after for step in steps])
        self._edited.clear()
        self._is_calm = True
        if accident.refresh == "before":
            _succeeded(self._refresh(), "`refresh`")
        self._suffer(accident, sites)
        if accident.refresh == "after":
            # It may fail: only the next `up` must succeed.
            self._refresh()
        sites = [
            deepcopy(step.result) if step.sequel else site
            for step, site in zip(steps, sites, strict=True)
        ]
        self._before_up, _ = self._look([])
        _succeeded(self._deploy(sites), "the last `up`")
        self._swarm, _ = self._look(sites)
        # Swarm itself replaces the tasks of a phone that has missed its heartbeats.
        keeps_tasks = len(self._managers) == 1 or accident.mishap in ("kill", "crash")
        restarts = self._needless_restarts(old_swarm) if keeps_tasks else ()
        self._check(sites, restarts)
        others = self._check_second_up()
        if problems := [*handmade.harms(self._handmade, others, keeps_tasks=keeps_tasks)]:
            raise DefectError(problems)
        self._sites, self._handmade = sites, others
        return sites

    def compare_with_new_deployment(self, sites: Sequence[Site]) -> None:
        """Runs `down` and `up`, and compares the two real swarms."""
        self._commands.log = ""
        edited = comparison.objects(self._swarm)
        with self._timed("fresh deployments"):
            self._lab.on(MANAGER, handmade.removal())
            _succeeded(self._commands.wrapped_pulumi("destroy", "--skip-preview"), "`down`")
            _succeeded(self._commands.wrapped_pulumi("up", "--skip-preview"), "`up` after `down`")
        self._swarm, _ = self._look(sites)
        if problems := comparison.differences(comparison.objects(self._swarm), edited):
            raise DefectError(problems)
        self._check(sites)

    def end_orphans(self) -> None:
        """Not within a round: the next `up` must cope with the plugins of a killed one."""
        self._commands.end_orphans()

    def save_evidence(self, folder: Path) -> None:
        """Saves what the next start on blank phones destroys."""
        log = "cat /var/log/docker.log || journalctl -u docker"
        (folder / "docker.log").write_text(self._lab.on(MANAGER, log))
        (folder / "swarm.json").write_text(json.dumps(self._look([])[0]))
        shutil.copytree(
            self._folder / "state",
            folder / "state",
            dirs_exist_ok=True,
            ignore=shutil.ignore_patterns("history", "backups"),
        )

    def _suffer(self, accident: Accident, sites: list[Site]) -> None:
        act = self._commands.kill if accident.mishap == "kill" else self._freezer(accident)
        if accident.mishap == "crash":
            names = [name for site in sites for name in accidents.crashing(site)]
            if self._deploy(sites).status == 0 and names:
                raise DefectError([f"`up` succeeded, although {', '.join(names)} crashed"])
            has_happened = bool(names)
        elif accident.mishap == "frozen refresh":
            number = 1 + int(accident.share * len(self._versions[-1]))
            freeze = Interruption(
                pattern=_REFRESHED_OBJECT, number=number, act=act, reads_docker=False
            )
            self._refresh(freeze)
            has_happened = bool(freeze.line)
        else:
            event, number = accidents.moment(accident, self._sites, sites)
            interruption = Interruption(pattern=f"^{event} site", number=number, act=act)
            run = self._deploy(sites, interruption)
            has_happened = bool(interruption.line)
            if not has_happened:
                _succeeded(run, "`up` before its accident")
            elif accident.mishap == "kill" and self._is_plain:
                # Pulumi's error about the lock says so.
                self._commands.pulumi("cancel")
        self._is_calm = False
        self.mishaps[accident.mishap if has_happened else f"{accident.mishap} (missed)"] += 1

    def _freezer(self, accident: Accident) -> Callable[[int], None]:
        """Asks for the leader in advance, because the question takes longer than many steps."""
        leader = MANAGER
        if len(self._managers) > 1 and accident.mishap != "crash":
            leader = members_lab.leader(self._lab)

        def freeze(_pid: int) -> None:
            with FAULTS.frozen(leader):
                time.sleep(_FROZEN_SECONDS[len(self._managers)])
            # The checks read the swarm, which answers only with a leader.
            members_lab.leader(self._lab)

        return freeze

    def _deploy(self, sites: list[Site], interruption: Interruption | None = None) -> Run:
        """Runs `up`, and again after each refusal, whose remedy it applies to ``sites``."""
        # A run may end at its first refusal, and each of a site's changes may cause one.
        for _ in range(6 * len(sites)):
            self._write(sites)
            ran = comparison.running_services(self._look([])[0])
            run = self._up(interruption)
            if run.status <= 0:
                return run
            # A preview stops nothing, but the plugins of a killed run may, at the same time.
            if not self._is_plain or "Updating (" in run.output:
                self._check_failure(run, sites, ran)
            causes = remedies.apply(run.output, sites)
            self.refusals.update(causes)
            if not causes or (interruption and interruption.line):
                return run
            # Plain Pulumi previews first. `cloudlet up` does not, and deploys what it can.
            if self._is_plain and self._is_calm:
                if changes := comparison.changes(self._swarm, self._look([])[0]):
                    raise DefectError([f"`up` refused after it changed {it}" for it in changes])
            else:
                self._is_calm = False
        raise DefectError(["`up` still refuses after its remedies"])

    def _check_failure(self, run: Run, sites: Sequence[Site], ran: Collection[str]) -> None:
        """``ran`` has the services that ran before this `up`. An earlier one may have replaced
        those of the round's start."""

        def unnamed() -> list[str]:
            running = comparison.running_services(self._look([])[0])
            return [
                it for it in stops.unnamed(self._sites, sites, running, run.output) if it in ran
            ]

        if not wait_for(lambda: not unnamed(), _START_SECONDS, pause=3):
            silent = (f"`up` failed, and does not say that {it} is stopped" for it in unnamed())
            raise DefectError([*silent, *_errors(run)])

    def _check_second_up(self) -> dict[str, Any]:
        """Returns the objects that were made by hand."""
        pulumi = self._commands.pulumi if self._is_plain else self._commands.wrapped_pulumi
        with self._timed("second up"):
            _succeeded(pulumi("up", "--skip-preview", "--expect-no-changes"), "the second `up`")
        before = self._swarm
        self._swarm, others = self._look([])
        if changes := comparison.changes(before, self._swarm):
            raise DefectError([f"the second `up` changed {line}" for line in changes])
        return others

    def _needless_restarts(self, old_swarm: dict[str, Any]) -> set[str]:
        """Returns the restarted services that no version of the round's files has changed."""
        first, *later = self._versions
        restarted = comparison.restarted_services(old_swarm, self._swarm)
        # By design, a service gets a new hostname's entry at its next edit, such as a renamed key.
        restarted -= self._edited & comparison.services_with_new_hosts(old_swarm, self._swarm)
        return restarted.intersection(*(comparison.unchanged_services(first, it) for it in later))

    def _write(self, sites: Sequence[Site]) -> None:
        # An invented edit may give a service a different volume, which its owner must accept.
        names = (stack.name for site in sites for stack in site.stacks.values())
        self._lab.environment["CLOUDLET_FORCE"] = " ".join(names)
        folder = self._folder / "apps"
        shutil.rmtree(folder, ignore_errors=True)
        files.write(sites, folder, self.memory_mb)
        old, new = self._definitions, files.definitions(sites, self.memory_mb)
        self._edited |= {name for name in old.keys() | new if old.get(name) != new.get(name)}
        self._definitions = new
        settings: dict[str, Any] = files.settings(sites, folder)
        settings["proxyNetwork"] = self._proxy_network
        if not settings["names"]:
            settings |= {"names": None, "proxyNetwork": None}
        shared_lab.change_settings(self._lab, **settings)
        self._settings = {key: value for key, value in settings.items() if value}
        self._versions.append(self._reference())

    def _check(self, sites: Sequence[Site], needless_restarts: Collection[str] = ()) -> None:
        with self._timed("checks"):
            swarm = self._swarm
            problems = [
                *comparison.differences(self._versions[-1], comparison.objects(swarm)),
                *comparison.faults(swarm),
                *comparison.failed_updates(swarm, self._before_up),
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
            raise DefectError(problems)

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
        markers: dict[str, set[str]] = {}
        # Docker creates a volume for its first task.
        used = {
            site.docker_name(volume)
            for site in sites
            for number, volume in site.of_kind("volume").items()
            if any(service.mode != "scheduled job" for service in site.users(number))
        }
        for phone in self._lab.phones:
            listed = self._lab.on(phone, f"cd {_VOLUMES}; grep -sH . site*/_data/marker || true")
            for line in listed.splitlines():
                markers.setdefault(line.partition("/")[0], set()).add(line.partition(":")[2])
            mark = '[ ! -d "$name" ] || echo "$name" >"$name/_data/marker"'
            if new := " ".join(sorted(used - self._marked)):
                self._lab.on(phone, f"cd {_VOLUMES}; for name in {new}; do {mark}; done")
        for name in sorted(used | self._marked):
            found, wanted = sorted(markers.get(name, ())), [name] if name in self._marked else []
            if found != wanted:
                yield f"the volume {name} has the markers {found} instead of {wanted}"
        self._marked |= used

    def _places(self, site: Site) -> dict[str, str]:
        """Returns every port and hostname that the site may ever have, by its key in the files."""
        names = (site.prefix + name for name in HOSTNAMES)
        return {str(port): str(port) for port in site.port_pool} | {
            name: f"{name}-{self._lab.stack}.local" for name in names
        }

    def _look(self, sites: Sequence[Site]) -> tuple[dict[str, Any], dict[str, Any]]:
        """Returns the lab's objects with the pages of ``sites``, and those made by hand."""
        address = self._lab.value("phones")[MANAGER]["address"]
        places = [place for site in sites for place in self._places(site).values()]
        with self._timed("checks"):
            command = python_on(MANAGER, "look_at_sites.py", address, *places)
            return handmade.split(json.loads(subprocess.check_output(command, timeout=300)))

    def _up(self, interruption: Interruption | None) -> Run:
        with self._timed("up"):
            if self._is_plain:
                return self._commands.pulumi("up", interruption=interruption)
            return self._commands.cloudlet("up", "--yes", interruption=interruption)

    def _refresh(self, interruption: Interruption | None = None) -> Run:
        with self._timed("refresh"):
            # Only plain Pulumi prints a line for each object that it reads.
            if self._is_plain or interruption:
                return self._commands.pulumi("refresh", "--skip-preview", interruption=interruption)
            return self._commands.cloudlet("refresh")

    @contextmanager
    def _timed(self, activity: str) -> Iterator[None]:
        started = time.monotonic()
        try:
            yield
        except subprocess.TimeoutExpired as error:
            lines = str(error.output or "").splitlines()[-30:]
            waits = sorted({line.strip() for line in lines if "waiting" in line})
            problem = f"`{str(error.cmd)[:60]}` did not end within {error.timeout:.0f} s"
            raise DefectError([problem, *waits]) from None
        finally:
            self.seconds[activity] += time.monotonic() - started


def _succeeded(run: Run, command: str) -> None:
    if run.status:
        raise DefectError([f"{command} failed", *_errors(run)])


def _errors(run: Run) -> list[str]:
    """Returns the errors in Pulumi's closing diagnostics, each with its resource's name, or else
    the end of the output."""
    if "Diagnostics:" not in run.output:
        return run.output.splitlines()[-15:]
    errors, resource = [], ""
    for line in map(str.strip, run.output.rpartition("Diagnostics:")[2].splitlines()):
        if heading := re.fullmatch(r"\S+ \((\S+)\):", line):
            resource = heading[1]
        elif re.match(r"error|\* |stacks\.", line):
            errors.append(f"{resource}: {line}")
    return errors
