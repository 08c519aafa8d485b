"""Reports on the primary and standby phones of stacks with failover: a table, and problems."""

from collections.abc import Iterator, Mapping, Sequence

from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.problems import Problem
from cloudlet.terminal.tables import table
from components.base.durations import format_duration
from components.project.hints import hint
from components.storage.failover import standby
from components.storage.failover.program.record import NOBODY
from components.storage.failover.standby import Protected

COLUMNS = ("protected", "phone", "role", "age", "store", "written a day")
KEYS = ("stack", "phone", "role", "ageSeconds", "usedPercent", "writtenMBPerDay")
# The alerts of stacks/monitoring/rules.yml have the same limits.
FULL_PERCENT = 85
LATE_SHARE = 0.5


def collect(lab: DeployedLab) -> dict[str, Protected]:
    """Returns the failover status by stack. Contacts no phone in a lab without failover."""
    return standby.ask(lab.hosts, lab.configured.stores) if lab.configured.stores else {}


def rows(stacks: Mapping[str, Protected]) -> Iterator[tuple[str, str, str, int | None, int, int]]:
    """Yields a table row for each failover stack's primary phone and standby phone."""
    for stack, protected in stacks.items():
        lag = protected.fact(protected.record.home, "lag")
        for phone, facts in protected.pair.items():
            age = int(lag) if lag and facts["role"] == "standby" else None
            yield (
                stack,
                phone,
                facts["role"],
                age,
                int(facts["used"]),
                int(facts["written"]) // 10**6,
            )


def report(protected: Mapping[str, Protected]) -> list[str]:
    """Formats the primary and standby phones as the lines of a table."""
    cells = [
        (*names, "-" if age is None else format_duration(age), f"{used} % full", f"{written} MB")
        for *names, age, used, written in rows(protected)
    ]
    return list(table([COLUMNS, *cells])) if cells else []


def problems(
    protected: Mapping[str, Protected], nodes: Sequence[SwarmNode] = ()
) -> Iterator[Problem]:
    """Yields each problem that would prevent a stack's failover, and a problem for each phone on
    which the btrfs disk image with the stack's volumes is nearly full."""
    for stack, protection in protected.items():
        for text in _program_faults(protection):
            yield Problem(kind="failover-broken", subject=stack, message=f"{stack}: {text}")
        if fault := _standby_fault(protection) or _unfit_standby(protection, nodes):
            yield Problem(kind="standby-late", subject=stack, message=f"{stack} {fault}")
        for phone, facts in protection.pair.items():
            if int(facts["used"]) >= FULL_PERCENT:
                text = (
                    f"{stack}: its store on {phone} is {facts['used']} % full; raise "
                    f"stacks.{stack}.failoverSize, and run `{hint('up')}`"
                )
                yield Problem(kind="store-full", subject=stack, message=text)


def _program_faults(protected: Protected) -> Iterator[str]:
    repair = f"`{hint('refresh up')}`"
    if protected.reports and protected.lacking_program:
        phones = ", ".join(protected.lacking_program)
        yield f"the service cloudlet-failover is missing on {phones}; {repair} installs it"
    if stopped := [
        phone for phone, report in protected.reports.items() if report.get("looping") == "no"
    ]:
        phones = ", ".join(stopped)
        yield f"the service cloudlet-failover does not run on {phones}; {repair} starts it"
    if error := protected.fact(protected.record.home, "fence.error"):
        yield (
            f"{protected.record.home} cannot set the fence that stops its containers at the "
            f"end of its lease ({error}). That needs nftables and Linux 5.4: repair the "
            f"phone, or run `{hint('failover', app=protected.stack)}`"
        )


def _unfit_standby(protected: Protected, nodes: Sequence[SwarmNode]) -> str:
    phone = protected.record.standby
    if not protected.record.has_standby or not nodes:
        return ""
    states = [(node.state, node.availability) for node in nodes if node.phone == phone]
    if ("ready", "active") in states:
        return ""
    state = ", ".join(states[0]) if states else "not a member"
    return (
        f"has the standby {phone}, which cannot take over, because Swarm starts no task there "
        f"({state}); the phones choose a different standby automatically"
    )


def _standby_fault(protected: Protected) -> str:
    record = protected.record
    if protected.is_unknown:
        return (
            f"has an unknown standby, because no phone reports it; switch "
            f"{', '.join(protected.silent)} on"
        )
    if not record.is_on:
        return f"is not protected yet; run `{hint('up')}`"
    if record.home in protected.without_program:
        return ""
    if record.home not in protected.reports:
        wait = f"unless {record.standby} takes over within three minutes, "
        return (
            f"has its primary on {record.home}, which does not answer; "
            f"{wait if record.has_standby else ''}switch the phone on, or run "
            f"`{hint('failover', app=protected.stack)}`"
        )
    lag, late = (int(protected.fact(record.home, key)) for key in ("lag", "late"))
    if protected.fact(record.home, "open") == "no" and record.standby not in (
        NOBODY,
        *protected.reports,
    ):
        return (
            f"does not serve, because {record.home} reaches neither its standby {record.standby} "
            f"nor a quorum of the managers; switch them on, or run "
            f"`{hint('recover', phone='<manager>')}`"
        )
    if record.has_standby and lag < late * LATE_SHARE:
        return ""
    what = f"a standby that is {format_duration(lag)} old" if record.has_standby else "no standby"
    job = "transfer" if record.has_standby else "search"
    error = protected.fact(record.home, "data.error") or protected.fact(record.home, f"{job}.error")
    remedy = f" ({error}); remove the cause, and" if error else ";"
    return f"has {what}{remedy} the phones retry automatically"
