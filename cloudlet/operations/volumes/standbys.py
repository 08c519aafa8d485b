"""The standbys of protected stacks: a table, and their problems."""

from collections.abc import Iterator, Mapping

from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.problems import Problem
from cloudlet.toolchain.tables import table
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
    """Asks no phone in a lab without failover."""
    return standby.ask(lab.hosts, lab.configured.stores) if lab.configured.stores else {}


def rows(stacks: Mapping[str, Protected]) -> Iterator[tuple[str, str, str, int | None, int, int]]:
    """The home and the standby of each stack. `status --json` gives the values their ``KEYS``."""
    for stack, each in stacks.items():
        lag = each.fact(each.record.home, "lag")
        for phone, it in each.pair.items():
            age = int(lag) if lag and it["role"] == "standby" else None
            yield stack, phone, it["role"], age, int(it["used"]), int(it["written"]) // 10**6


def report(protected: Mapping[str, Protected]) -> list[str]:
    """The lines of a table."""
    cells = [
        (*names, "-" if age is None else format_duration(age), f"{used} % full", f"{written} MB")
        for *names, age, used, written in rows(protected)
    ]
    return list(table([COLUMNS, *cells])) if cells else []


def problems(protected: Mapping[str, Protected]) -> Iterator[Problem]:
    """Standbys that are missing or late, and stores that are nearly full."""
    for stack, each in protected.items():
        if fault := _standby_fault(each):
            yield Problem(kind="standby-late", subject=stack, message=f"{stack} {fault}")
        for phone, it in each.pair.items():
            if int(it["used"]) >= FULL_PERCENT:
                text = (
                    f"{stack}: its store on {phone} is {it['used']} % full; raise "
                    f"stacks.{stack}.failoverSize, and run `{hint('up')}`"
                )
                yield Problem(kind="store-full", subject=stack, message=text)


def _standby_fault(each: Protected) -> str:
    record = each.record
    if not record.epoch or record.standby == standby.OFF:
        return f"is not protected yet; run `{hint('up')}`"
    if record.home not in each.reports:
        wait = f"unless {record.standby} takes over within three minutes, "
        return (
            f"has its home on {record.home}, which does not answer; "
            f"{wait if record.has_standby else ''}switch the phone on, or run "
            f"`{hint('failover', app=each.stack)}`"
        )
    lag, late = (int(each.fact(record.home, key)) for key in ("lag", "late"))
    if record.has_standby and lag < late * LATE_SHARE:
        return ""
    what = f"a standby that is {format_duration(lag)} old" if record.has_standby else "no standby"
    job = "transfer" if record.has_standby else "search"
    error = each.fact(record.home, "data.error") or each.fact(record.home, f"{job}.error")
    remedy = f" ({error}); remove the cause, and" if error else ";"
    return f"has {what}{remedy} the phones retry by themselves"
