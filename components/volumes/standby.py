"""Asks the phones about protected stacks. Their record decides where such a stack's home is,
because the phones change it while no computer is on (docs/decisions/16-failover.md)."""

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from typing import NamedTuple, Self

from components.placement.groups import VolumeGroup
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.shell import parse_facts
from components.remote.ssh import Host, PhoneError

from . import in_swarm, on_phones
from .locating import HomeError, LocalVolume, VolumeScan

SETUP = "failover_setup.sh"
# In the place of a phone: there is none; and the volumes are to be plain again.
NOBODY, OFF = "-", "_off"
# Longer than the pauses between the phones' steps, which add up to three periods of 60 s.
STALL_SECONDS = 300.0


class Record(NamedTuple):
    """The record with the highest ``epoch`` counts. The ``spare`` has left the pair last."""

    epoch: int = 0
    home: str = NOBODY
    standby: str = NOBODY
    spare: str = NOBODY

    @classmethod
    def parse(cls, text: str) -> Self:
        epoch, *phones = text.split()
        return cls(int(epoch), *phones)

    @property
    def has_standby(self) -> bool:
        return self.standby not in (NOBODY, OFF)


@dataclass(frozen=True, kw_only=True)
class Protected:
    """A stack, and what ``report`` of ``programs/failover.sh`` prints on each phone that answers.
    ``without_btrfs`` are the phones whose kernel can have no store."""

    stack: str
    reports: Mapping[str, Mapping[str, str]]
    without_btrfs: Sequence[str] = ()

    @property
    def record(self) -> Record:
        return max((Record.parse(it["record"]) for it in self.reports.values()), default=Record())

    @property
    def volumes(self) -> list[str]:
        return sorted({name for it in self.reports.values() for name in it["volumes"].split()})

    @property
    def pair(self) -> dict[str, Mapping[str, str]]:
        """The reports of the home and the standby, if they have a store."""
        phones = (self.record.home, self.record.standby)
        return {phone: self.reports[phone] for phone in phones if self.fact(phone, "used")}

    def fact(self, phone: str, key: str) -> str:
        """Empty if the phone does not answer."""
        return self.reports.get(phone, {}).get(key, "")

    def serves(self, manager: Engine) -> bool:
        """Whether Swarm can start the services at the home."""
        home, labelled = self.record.home, in_swarm.homes(manager)
        volumes = self.fact(home, "volumes").split()
        is_labelled = all(labelled.get(volume) == [home] for volume in volumes)
        return is_labelled and self.fact(home, "open") == "yes"

    def is_in_force(self, scan: VolumeScan) -> bool:
        """Whether the record's home has the data in its store, or may have it."""
        home = self.record.home
        if self.record.standby == OFF:
            return self.fact(home, "data") == "live"
        is_awaited = home in scan.silent and home in scan.nodes
        return is_awaited or self.fact(home, "data") in ("live", "snapshot")


def ask(
    hosts: Mapping[str, Host], stacks: Collection[str] = (), *, strict: bool = False
) -> dict[str, Protected]:
    """The ``stacks``, and all others that a phone protects. ``strict``: all phones must answer."""

    def paragraphs(host: Host) -> list[str]:
        try:
            return on_phones.run(host, SETUP, "report").split("\n\n")
        except PhoneError:
            if strict:
                raise
            return [""]

    with ThreadPoolExecutor(on_phones.PARALLEL) as pool:
        answers = dict(zip(hosts, pool.map(paragraphs, hosts.values()), strict=True))
    reports: dict[str, dict[str, dict[str, str]]] = {stack: {} for stack in stacks}
    for phone, (_, *texts) in answers.items():
        for facts in map(parse_facts, texts):
            reports.setdefault(facts["stack"], {})[phone] = facts
    lacking = [phone for phone, answer in answers.items() if answer[0].strip() == "none"]
    return {
        stack: Protected(stack=stack, reports=own, without_btrfs=lacking)
        for stack, own in sorted(reports.items())
    }


def ask_about(
    groups: Sequence[VolumeGroup], stored: on_phones.RecordProps, hosts: Mapping[str, Host]
) -> dict[str, Protected]:
    """The stacks that are protected in the lab's file, or were at the last `up`."""
    before = (VolumeGroup(**each) for each in stored.get("groups", ()))
    stacks = {group.stack for group in (*groups, *before) if group.failover}
    # Without its report, a phone's store would pass for plain volumes.
    found = ask(hosts, stacks, strict=True) if stacks else {}
    return {stack: found[stack] for stack in sorted(stacks)}


def on(host: Host, stack: str, *words: object) -> None:
    """Runs a function of the phone's program."""
    on_phones.run(host, SETUP, "on", stack, *map(str, words), seconds=on_phones.FILES_SECONDS)


def check(
    protected: Mapping[str, Protected], groups: Sequence[VolumeGroup], scan: VolumeScan
) -> None:
    """Raises HomeError if a kernel lacks btrfs, or if a lost home's data is still in a store."""
    for group in (group for group in groups if group.failover):
        for phone in protected[group.stack].without_btrfs:
            if phone in scan.nodes and not group.unmet_constraint(scan.nodes[phone]):
                raise HomeError(
                    f"stacks.{group.stack}.failover: the kernel of {phone} lacks btrfs or loop "
                    f"devices. Keep {group.users} off this phone with a constraint, or remove "
                    "failover"
                )
    for each in protected.values():
        home = each.record.home
        is_renamed = any(it["role"] == "home" and key != home for key, it in each.reports.items())
        is_lost = home in scan.replaced or (home not in scan.nodes and home not in each.reports)
        if is_lost and (each.record.has_standby or is_renamed):
            raise HomeError(takeover_hint(each.stack, home))


def takeover_hint(stack: str, home: str) -> str:
    """What to do if the home of a stack is gone."""
    return (
        f"{home} is still the home of {stack}. Run `{hint('failover', app=stack)}` first, so that "
        "its standby takes over"
    )


def with_recorded_homes(scan: VolumeScan, protected: Mapping[str, Protected]) -> VolumeScan:
    """The scan as if only the record's home had the volumes, also while it has sealed them."""
    homes, generations = dict(scan.record.homes), dict(scan.record.generations)
    held = {phone: dict(each.volumes) for phone, each in scan.inventories.items()}
    for each in protected.values():
        home, is_in_force = each.record.home, each.is_in_force(scan)
        is_lost = home not in each.reports and each.record.standby != OFF
        for volume in each.volumes if each.record.epoch and (is_in_force or is_lost) else ():
            homes[volume], generations[volume] = [home], scan.generation(volume) or 1
            for phone, volumes in held.items() if is_in_force else ():
                users = volumes.pop(volume, LocalVolume()).users
                if phone == home:
                    volumes[volume] = LocalVolume(generation=generations[volume], users=users)
    return replace(
        scan,
        inventories={key: replace(it, volumes=held[key]) for key, it in scan.inventories.items()},
        record=replace(scan.record, homes=homes, generations=generations),
    )


def wait(
    hosts: Mapping[str, Host], stack: str, is_done: Callable[[Protected], bool], job: str = "data"
) -> Protected:
    """Waits for the phones' work. Raises PhoneError if the home's ``job``, or its work on the
    data, fails, or if nothing progresses."""
    progressed = time.monotonic()
    deadline = progressed + on_phones.FILES_SECONDS
    work, log = "", ""
    while not is_done(now := ask(hosts, [stack])[stack]):
        home = now.record.home
        error = now.fact(home, "data.error") or now.fact(home, f"{job}.error")
        if error or home not in now.reports:
            raise PhoneError(f"{home}: {error or 'it does not answer'}")
        # Each tick empties the log.
        log = now.fact(home, "log") or log
        if work != (latest := " ".join(now.fact(phone, "work") for phone in hosts)):
            work, progressed = latest, time.monotonic()
        if time.monotonic() > progressed + STALL_SECONDS:
            raise PhoneError(f"{_why_stalled(now, log)}\n{_restart_loops(hosts, now)}")
        if time.monotonic() > deadline:
            raise PhoneError(f"{home} still works on {stack}; run the same command again")
        # A phone that is off would make each round slow.
        hosts = {name: hosts[name] for name in now.reports}
        time.sleep(1)
    return now


def _why_stalled(now: Protected, log: str) -> str:
    home = now.record.home
    loop = "ran" if now.fact(home, "looping") == "yes" else "had stopped or hung"
    return (
        f"{home}: no progress with {now.stack} for {STALL_SECONDS:.0f} s (data in its store: "
        f"{now.fact(home, 'data')}). The service cloudlet-failover {loop}. "
        + (f"Its log ends: {log}" if log else "Its log is empty")
    )


def _restart_loops(hosts: Mapping[str, Host], now: Protected) -> str:
    """Otherwise the next command would wait for the same dead loop or hung job."""
    try:
        for phone, host in hosts.items():
            if phone == now.record.home or now.fact(phone, "data") == "live":
                on_phones.run(host, SETUP, "start")
    except PhoneError as error:
        return str(error)
    return "cloudlet has restarted that service; run the same command again"
