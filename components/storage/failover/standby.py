"""Queries the failover program on the phones, and waits for its jobs."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass

from components.base.polling import Deadline, clock
from components.placement.groups import VolumeGroup
from components.remote.engine_api import Engine
from components.remote.parallel import query_reachable
from components.remote.shell import parse_facts
from components.remote.ssh import Host, PhoneError
from components.storage.volumes import in_swarm, on_phones
from components.storage.volumes.scan_model import HomeError, VolumeScan

from .program.record import Record

SETUP = "failover_setup.sh"
# Longer than the pauses between the phones' steps, which add up to three periods of 60 s.
STALL_TIMEOUT_SECONDS = 300.0
_POLL_SECONDS = 1.0


@dataclass(frozen=True, kw_only=True)
class Protected:
    """A stack's failover status, with the report of each reachable phone's failover daemon.
    ``without_btrfs`` lists the phones whose kernel cannot mount a btrfs disk image, and
    ``without_program`` the reachable phones that have no failover settings for the stack. The
    ``silent`` phones have not answered."""

    stack: str
    reports: Mapping[str, Mapping[str, str]]
    without_btrfs: Sequence[str] = ()
    without_program: Sequence[str] = ()
    silent: Sequence[str] = ()

    @property
    def is_unknown(self) -> bool:
        """Whether only a silent phone could know the stack. ``record`` is then no evidence."""
        return bool(self.silent) and not self.reports

    @property
    def record(self) -> Record:
        return max(
            (Record.parse(report["record"]) for report in self.reports.values()), default=Record()
        )

    @property
    def volumes(self) -> list[str]:
        return sorted(
            {name for report in self.reports.values() for name in report["volumes"].split()}
        )

    @property
    def pair(self) -> dict[str, Mapping[str, str]]:
        """The status reports of the primary and the standby, if they have a btrfs disk image."""
        phones = (self.record.home, self.record.standby)
        return {phone: self.reports[phone] for phone in phones if self.fact(phone, "used")}

    @property
    def lacking_program(self) -> list[str]:
        """The phones that lack the failover program, but are managers or may run the stack."""
        known = (
            self.record.home if self.record.home in self.reports else min(self.reports, default="")
        )
        managers = self.fact(known, "managers").split()
        needing = [*self.fact(known, "fitting").split(), *managers]
        # In an older release, all phones have the program, and no report names the managers.
        return [phone for phone in self.without_program if phone in needing or not managers]

    def fact(self, phone: str, key: str) -> str:
        return self.reports.get(phone, {}).get(key, "")

    def serves(self, manager: Engine) -> bool:
        """Whether the primary phone has mounted the volumes, and alone has their node labels."""
        home, labelled = self.record.home, in_swarm.homes(manager)
        volumes = self.fact(home, "volumes").split()
        is_labelled = all(labelled.get(volume) == [home] for volume in volumes)
        return is_labelled and self.fact(home, "open") == "yes"


def ask(
    hosts: Mapping[str, Host], stacks: Collection[str] = (), silent: Collection[str] = ()
) -> dict[str, Protected]:
    """Returns the failover status of ``stacks``, and of all other stacks that a phone reports.
    ``silent`` has further phones, which are known not to answer."""
    printed = query_reachable(lambda host: on_phones.run(host, SETUP, "report"), hosts)
    answers = {phone: text.split("\n\n") for phone, text in printed.items()}
    reports: dict[str, dict[str, dict[str, str]]] = {stack: {} for stack in stacks}
    for phone, (_, *texts) in answers.items():
        for facts in map(parse_facts, texts):
            reports.setdefault(facts["stack"], {})[phone] = facts
    lacking = [phone for phone, answer in answers.items() if answer[0].strip() == "none"]
    return {
        stack: Protected(
            stack=stack,
            reports=stack_reports,
            without_btrfs=lacking,
            without_program=[
                key for key, answer in answers.items() if answer[0] and key not in stack_reports
            ],
            silent=sorted({*hosts, *silent} - answers.keys()),
        )
        for stack, stack_reports in sorted(reports.items())
    }


def on(host: Host, stack: str, *words: object) -> None:
    """Sends a request to the phone's failover program; see ``program/requests.py``."""
    on_phones.run(host, SETUP, "on", stack, *map(str, words), seconds=on_phones.FILES_SECONDS)


def check_kernels(
    groups: Sequence[VolumeGroup], scan: VolumeScan, hosts: Mapping[str, Host]
) -> None:
    """Raises HomeError if a phone that may run a failover stack lacks btrfs or loop devices."""
    protected = [group for group in groups if group.failover]
    if not protected:
        return
    answering = {phone: hosts[phone] for phone in scan.nodes if phone in scan.inventories}
    status_by_stack = ask(answering, [group.stack for group in protected])
    for group in protected:
        for phone in status_by_stack[group.stack].without_btrfs:
            if not group.unmet_constraint(scan.nodes[phone]):
                raise HomeError(
                    f"stacks.{group.stack}.failover: the kernel of {phone} lacks btrfs or loop "
                    f"devices. Keep {group.users} off this phone with a constraint, or remove "
                    "failover"
                )


def wait(
    hosts: Mapping[str, Host], stack: str, is_done: Callable[[Protected], bool], job: str = "data"
) -> Protected:
    """Polls a stack's failover status until ``is_done`` returns true. Raises PhoneError if progress
    stalls, or the primary phone's background job named ``job`` or "data" fails."""
    stall, deadline = Deadline(STALL_TIMEOUT_SECONDS), Deadline(on_phones.FILES_SECONDS)
    work, log = "", ""
    while not is_done(now := ask(hosts, [stack])[stack]):
        home = now.record.home
        error = now.fact(home, "data.error") or now.fact(home, f"{job}.error")
        if error or home not in now.reports:
            raise PhoneError(f"{home}: {error or 'it does not answer'}")
        # Each tick empties the log.
        log = now.fact(home, "log") or log
        if work != (latest := " ".join(now.fact(phone, "work") for phone in hosts)):
            work = latest
            stall.restart()
        if stall.expired:
            raise PhoneError(f"{_why_stalled(now, log)}\n{_restart_loops(hosts, now)}")
        if deadline.expired:
            raise PhoneError(f"{home} still works on {stack}; run the same command again")
        # An unreachable phone would slow down each poll.
        hosts = {name: hosts[name] for name in now.reports}
        clock.sleep(_POLL_SECONDS)
    return now


def _why_stalled(now: Protected, log: str) -> str:
    home = now.record.home
    loop = "ran" if now.fact(home, "looping") == "yes" else "had stopped or hung"
    return (
        f"{home}: no progress with {now.stack} for {STALL_TIMEOUT_SECONDS:.0f} s (data in its "
        f"store: {now.fact(home, 'data')}). The service cloudlet-failover {loop}. "
        + (f"Its log ends: {log}" if log else "Its log is empty")
    )


def _restart_loops(hosts: Mapping[str, Host], now: Protected) -> str:
    """Restarts hung failover daemons. Returns the advice to retry, or why a restart failed."""
    try:
        for phone, host in hosts.items():
            if phone == now.record.home or now.fact(phone, "data") == "live":
                on_phones.run(host, SETUP, "start")
    except PhoneError as error:
        return str(error)
    return "cloudlet has restarted that service; run the same command again"
