"""Reports on the primary and standby phones of stacks with failover: a table, and problems."""

from collections.abc import Iterator, Mapping, Sequence

from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.problems import Problem
from cloudlet.toolchain.tables import table
from components.failover.record import NOBODY
from components.project.hints import hint
from components.project.spans import format_duration
from components.volumes import standby
from components.volumes.standby import Protected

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
    for stack, each in stacks.items():
        lag = each.fact(each.record.home, "lag")
        for phone, it in each.pair.items():
            age = int(lag) if lag and it["role"] == "standby" else None
            yield stack, phone, it["role"], age, int(it["used"]), int(it["written"]) // 10**6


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
    for stack, each in protected.items():
        for text in _program_faults(each):
            yield Problem(kind="failover-broken", subject=stack, message=f"{stack}: {text}")
        if fault := _standby_fault(each) or _unfit_standby(each, nodes):
            yield Problem(kind="standby-late", subject=stack, message=f"{stack} {fault}")
        for phone, it in each.pair.items():
            if int(it["used"]) >= FULL_PERCENT:
                text = (
                    f"{stack}: its store on {phone} is {it['used']} % full; raise "
                    f"stacks.{stack}.failoverSize, and run `{hint('up')}`"
                )
                yield Problem(kind="store-full", subject=stack, message=text)


def _program_faults(each: Protected) -> Iterator[str]:
    repair = f"`{hint('refresh up')}`"
    if each.reports and each.lacking_program:
        phones = ", ".join(each.lacking_program)
        yield f"the service cloudlet-failover is missing on {phones}; {repair} installs it"
    if stopped := [phone for phone, it in each.reports.items() if it.get("looping") == "no"]:
        phones = ", ".join(stopped)
        yield f"the service cloudlet-failover does not run on {phones}; {repair} starts it"
    if error := each.fact(each.record.home, "fence.error"):
        yield (
            f"{each.record.home} cannot set the fence that stops its containers at the end of its "
            f"lease ({error}). That needs nftables and Linux 5.4: repair the phone, or run "
            f"`{hint('failover', app=each.stack)}`"
        )


def _unfit_standby(each: Protected, nodes: Sequence[SwarmNode]) -> str:
    phone = each.record.standby
    if not each.record.has_standby or not nodes:
        return ""
    own = [(node.state, node.availability) for node in nodes if node.phone == phone]
    if ("ready", "active") in own:
        return ""
    state = ", ".join(own[0]) if own else "not a member"
    return (
        f"has the standby {phone}, which cannot take over, because Swarm starts no task there "
        f"({state}); the phones choose a different standby automatically"
    )


def _standby_fault(each: Protected) -> str:
    record = each.record
    if each.is_unknown:
        return (
            f"has an unknown standby, because no phone reports it; switch "
            f"{', '.join(each.silent)} on"
        )
    if not record.is_on:
        return f"is not protected yet; run `{hint('up')}`"
    if record.home in each.without_program:
        return ""
    if record.home not in each.reports:
        wait = f"unless {record.standby} takes over within three minutes, "
        return (
            f"has its primary on {record.home}, which does not answer; "
            f"{wait if record.has_standby else ''}switch the phone on, or run "
            f"`{hint('failover', app=each.stack)}`"
        )
    lag, late = (int(each.fact(record.home, key)) for key in ("lag", "late"))
    if each.fact(record.home, "open") == "no" and record.standby not in (NOBODY, *each.reports):
        return (
            f"does not serve, because {record.home} reaches neither its standby {record.standby} "
            f"nor a quorum of the managers; switch them on, or run "
            f"`{hint('recover', phone='<manager>')}`"
        )
    if record.has_standby and lag < late * LATE_SHARE:
        return ""
    what = f"a standby that is {format_duration(lag)} old" if record.has_standby else "no standby"
    job = "transfer" if record.has_standby else "search"
    error = each.fact(record.home, "data.error") or each.fact(record.home, f"{job}.error")
    remedy = f" ({error}); remove the cause, and" if error else ";"
    return f"has {what}{remedy} the phones retry automatically"
