"""Injects faults into simulated phones, and inspects the data in their volumes.

It uses `docker exec`, never cloudlet. A "machine" is the simulator's name for a phone, which stays
the same when the phone is renamed in the lab's config file.
"""

from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path

from cloudlet.simulator import commands as simulator
from cloudlet.simulator import power
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.faults import Faults
from cloudlet.simulator.lifecycle import Lifecycle
from cloudlet.simulator.topology import PHONES

from .ledger import DataCopy

# A mix of systems, as with real second-hand phones.
_KINDS = ("phone-2=doas", "phone-3=nura", "phone-4=sudo,firewall")
_COPIES = Path(__file__).with_name("copies.sh").read_text("utf-8")
_LISTINGS = """
set -x; date; cat /proc/loadavg
cd /var/lib/cloudlet-failover/stacks && grep -rs '' ./*/record ./*/settings; ls -l ./*
cd /run/cloudlet-failover && tail -n 20 ./*/*.log ./*/*.error ./*/report; grep -rs '' ./*/store/pins
ls -l ./*/store/live/* ./*/store/snapshots /var/lib/docker/cloudlet-failover
cd /var/lib/docker/volumes && ls -l ./*_data*; grep -s '' ./*/cloudlet.*
for words in 'ps -a' 'node ls' 'config ls' 'stack ps --no-trunc safe' 'stack ps --no-trunc plain'
do timeout 10 docker $words; done
"""
_SECONDS = 60
# During these faults, `docker exec` fails, too.
_NO_EXEC = ("power", "frozen")


@dataclass(frozen=True)
class Inspection:
    """One phone's volume copies. For each stack with failover, ``records`` has the version number
    of its role assignment, its primary phone and its standby phone."""

    copies: list[DataCopy] = field(default_factory=list[DataCopy])
    records: dict[str, tuple[int, str, str]] = field(default_factory=dict)
    unreadable: list[str] = field(default_factory=list[str])


@dataclass(frozen=True)
class Held:
    """An injected fault. If ``stays`` is set, the simulated user cannot end it early."""

    kind: str
    stays: bool
    undo: ExitStack


def read_inspection(machine: str, text: str) -> Inspection:
    """Parses copies.sh's list of a phone's volumes, and of each stack's primary and standby."""
    inspection = Inspection()
    for line in text.splitlines():
        match line.split():
            case ["copy", kind, volume, *numbers]:
                writes = frozenset(int(number) for number in numbers if number.isdecimal())
                inspection.copies.append(DataCopy(machine, volume, kind, writes))
            case ["record", stack, epoch, home, standby, *_]:
                inspection.records[stack] = int(epoch), home, standby
            case ["unreadable", image]:
                inspection.unreadable.append(f"{image} on {machine}")
            case _:
                pass
    return inspection


class Phones:
    """The simulated phones, with their injected faults (``held``) and last ``inspections``."""

    def __init__(self, name: str, log: Callable[[str], None]) -> None:
        self.faults = Faults(name)
        self.lab = self.faults.lab
        self.machines = [phone.name for phone in self.lab.phones(PHONES)]
        self.held: dict[str, Held] = {}
        self.inspections = {machine: Inspection() for machine in self.machines}
        self._lifecycle = Lifecycle(lab=self.lab, engine=LocalDaemon(log=log), log=log)

    def start_blank(self, lab_file: Path) -> None:
        simulator.up(self.lab, lab_file, len(self.machines), _KINDS, blank=True, closed=True)

    def volume_copies(self) -> list[DataCopy]:
        """Returns the test volumes' copies. For a phone that is off, uses its last inspection."""
        alive = [
            machine
            for machine in self.machines
            if machine not in self.held or self.held[machine].kind not in _NO_EXEC
        ]
        with ThreadPoolExecutor() as pool:
            self.inspections |= dict(zip(alive, pool.map(self._inspect, alive), strict=True))
        return [copy for inspection in self.inspections.values() for copy in inspection.copies]

    def record(self, stack: str) -> tuple[int, str, str]:
        """Returns the stack's newest (version, primary phone, standby phone) on any phone."""
        return max(
            inspection.records.get(stack, (0, "-", "-")) for inspection in self.inspections.values()
        )

    def begin(self, kind: str, machine: str, *, stays: bool, partner: str = "") -> None:
        """Injects a fault. The kind "cut" makes the phone drop packets from all other phones, and
        the kind "split" only those from ``partner``."""
        if (held := self.held.get(machine)) and held.kind == kind:
            self.held[machine] = Held(kind, stays, held.undo)
            return
        self.end(machine, waits=False)
        if kind == "dockerd" and not self._try(machine, "pidof dockerd"):
            return
        others = [other for other in self.machines if other != machine]
        if kind in ("cut", "split"):
            fault = self.faults.deaf(machine, *(others if kind == "cut" else [partner]))
        else:
            fault = getattr(self.faults, kind)(machine)
        undo = ExitStack()
        undo.enter_context(fault)
        if kind != "dockerd":
            self.held[machine] = Held(kind, stays, undo)

    def end(self, machine: str, *, waits: bool = True) -> None:
        """Ends a simulated phone's fault. With ``waits``, returns once the phone is reachable."""
        if held := self.held.pop(machine, None):
            held.undo.close()
            if waits:
                power.start(self._lifecycle, machine)

    def replace(self, machines: Iterable[str]) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._replace, machines))

    def save(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        for machine in self.machines:
            held = self.held.get(machine)
            lines = [f"fault: {held.kind if held else 'none'}"]
            if not held or held.kind not in _NO_EXEC:
                with suppress(LabError):
                    self.inspections[machine] = self._inspect(machine)
                lines.append(self._try(machine, f"exec 2>&1; {_LISTINGS}"))
                (folder / f"{machine}.log").write_text(self.faults.logs(machine), "utf-8")
            lines[1:1] = [
                f"{copy.kind} {copy.volume}: {len(copy.writes)} writes, "
                f"last {max(copy.writes, default=0)}"
                for copy in self.inspections[machine].copies
            ]
            (folder / f"{machine}.txt").write_text("\n".join(lines), "utf-8")

    def forget_faults(self) -> None:
        """Ends all faults without waiting, for phones that are about to be removed."""
        for machine in [*self.held]:
            with suppress(LabError):
                self.end(machine, waits=False)

    def _replace(self, machine: str) -> None:
        self._lifecycle.replace(machine)
        self.inspections[machine] = Inspection()
        # Only now, because the old phone must not run again.
        with suppress(LabError):
            self.end(machine, waits=False)

    def _inspect(self, machine: str) -> Inspection:
        return read_inspection(machine, self.faults.run(machine, _COPIES))

    def _try(self, machine: str, script: str) -> str:
        words = ("exec", self.lab.phone_named(machine).container, "sh", "-c", script)
        return self.faults.docker.try_run(*words, timeout=_SECONDS).out
