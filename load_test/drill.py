"""Stops phones and updates images under load, and measures which requests and orders are lost."""

import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.terminal.tables import table
from components.base.polling import poll, wait_until
from components.project.hints import hint
from components.remote.ssh import PhoneError
from components.remote.swarm_api import any_manager

from . import faults, page, record
from .accounting import Account
from .faults import PROXY, Fault
from .record import LoadRequest
from .run import Load, judged, locust
from .shop import STACK, open_shop
from .watch import Recorder

STATELESS = tuple(f"{STACK}_{name}" for name in ("product", "counter", "barista", "kitchen", "web"))
CALM_BEFORE_SECONDS = 10.0
# The shop counts as recovered after this long without a failed request.
CALM_SECONDS = 10.0
RECOVERY_TIMEOUT_SECONDS = 90.0
HEALTHY_TIMEOUT_SECONDS = 180.0
COLUMNS = (
    "what happened",
    "requests",
    "failed",
    "served again after",
    "failed during the repair",
    "slowest answer",
    "orders confirmed",
    "orders lost",
    "items lost",
)


@dataclass(frozen=True, kw_only=True)
class FaultResult:
    """The result of one fault, with times in seconds. ``again`` is the recovery time of the slowest
    kind of request: 0 if no request failed, and ``None`` if they failed until the fault ended."""

    title: str
    requests: int
    failed: int
    again: float | None
    failed_in_repair: int
    slowest: float
    account: Account

    @property
    def cells(self) -> tuple[str, ...]:
        lost = str(self.account.items_lost)
        if not self.account.settled:
            lost = f"{lost} to {self.account.items_unaccounted}"
        if self.account.surplus:
            lost += f" ({self.account.surplus} messages doubled)"
        return (
            self.title,
            str(self.requests),
            str(self.failed),
            _recovery(self.again),
            str(self.failed_in_repair),
            f"{self.slowest:.1f} s",
            str(self.account.confirmed),
            str(len(self.account.orders_lost)),
            lost,
        )


def drill(
    lab: DeployedLab,
    load: Load,
    folder: Path,
    simulated: str | None,
    echo: Callable[[str], None],
    only: str = "",
) -> list[FaultResult]:
    """Injects each fault under load; with ``only``, just the faults of that phone.

    Raises:
        OperationError: the lab is unhealthy at the start, or does not recover in time.
    """
    _require_healthy(lab, 5.0)
    return [
        _run_fault(lab, load, fault, folder / f"{number}", echo)
        for number, fault in enumerate(_faults(lab, simulated, only), 1)
    ]


def outcome(
    title: str, requests: Sequence[LoadRequest], at: float, repaired: float, account: Account
) -> FaultResult:
    """Evaluates a fault that began at ``at`` and was repaired at ``repaired`` (Unix times)."""
    failed = [request for request in requests if request.error and request.end >= at]
    before = [request for request in failed if request.end < repaired]
    again = [
        _served(kind, requests, before, repaired) for kind in {request.kind for request in before}
    ]
    return FaultResult(
        title=title,
        requests=len(requests),
        failed=len(before),
        again=None if None in again else max((end - at for end in again if end), default=0.0),
        failed_in_repair=len(failed) - len(before),
        slowest=max(
            (request.milliseconds / 1000 for request in requests if request.end >= at), default=0.0
        ),
        account=account,
    )


def _served(
    kind: str, requests: Iterable[LoadRequest], failed: Iterable[LoadRequest], repaired: float
) -> float | None:
    """Returns when requests of this ``kind`` recovered: the end of the first success that began
    after the last failure began. (A failing request may hang while later ones already succeed.)"""
    last = max(request.start for request in failed if request.kind == kind)
    return min(
        (
            request.end
            for request in requests
            if request.kind == kind
            and not request.error
            and request.start > last
            and request.end < repaired
        ),
        default=None,
    )


def shown(rows: Iterable[FaultResult]) -> str:
    """Formats the results of the injected faults as a table for a terminal."""
    return "\n".join(table([COLUMNS, *(row.cells for row in rows)]))


def markdown(rows: Iterable[FaultResult]) -> str:
    """Formats the results of the injected faults as a Markdown table."""
    lines = [COLUMNS, tuple("---" for _ in COLUMNS), *(row.cells for row in rows)]
    return "".join(f"| {' | '.join(cells)} |\n" for cells in lines)


def _faults(lab: DeployedLab, simulated: str | None, only: str) -> Iterable[Fault]:
    """Yields the faults to inject, lazily, because each fault moves services to other phones.

    All power failures come first. Otherwise each would move the database off a phone just before
    that phone's network failure, and no network failure would hit the database.
    """
    roles = {name: phone.role for name, phone in lab.configured.phones.items()}
    for fault in (faults.killed, faults.cut_off):
        phones = [only] if only else roles
        for phone in phones:
            what = faults.about(phone, roles[phone], faults.seen(lab), faults.moving(lab, phone))
            yield fault(lab, phone, what, simulated)
    if only:
        return
    yield faults.updated(lab, "all coffee services except the proxy updated", STATELESS)
    yield faults.updated(lab, "the proxy updated", [PROXY])
    if phone := faults.most_used(roles, faults.seen(lab)):
        yield faults.drained(lab, phone)


def _run_fault(
    lab: DeployedLab, load: Load, fault: Fault, folder: Path, echo: Callable[[str], None]
) -> FaultResult:
    shop = open_shop(lab)
    lost_earlier = shop.lost_so_far()
    began = time.time()
    with Recorder(lab=lab) as watch, locust(shop.api, load, folder):
        time.sleep(load.climb + CALM_BEFORE_SECONDS)
        echo(f"{fault.title}, at {load.users} users")
        at = watch.note(fault.title)
        try:
            fault.do()
            _wait_for_recovery(lab, folder, at, fault.least)
        finally:
            repaired = watch.note("undone")
            fault.repair()
        _require_healthy(lab, HEALTHY_TIMEOUT_SECONDS)
        time.sleep(CALM_BEFORE_SECONDS)
    # The broker may be on a different phone now.
    run = judged(open_shop(lab), load, folder, watch, began=began, lost_earlier=lost_earlier)
    page.write(run, folder)
    row = outcome(fault.title, run.requests, at, repaired, run.account)
    echo(
        f"  {row.failed} of {row.requests} requests failed, served again: {_recovery(row.again)}; "
        f"{run.account}"
    )
    return row


def _wait_for_recovery(lab: DeployedLab, folder: Path, at: float, least: float) -> None:
    def calm() -> bool:
        now = time.time()
        if now - at < least:
            return False
        recent = [r for r in record.read(folder / "requests.csv") if r.end > now - CALM_SECONDS]
        return bool(recent) and not any(request.error for request in recent) and _has_all_tasks(lab)

    wait_until(calm, RECOVERY_TIMEOUT_SECONDS, every=2.0)


def _has_all_tasks(lab: DeployedLab) -> bool:
    with suppress(PhoneError), any_manager(lab.managers, lab.swarm_id) as manager:
        return not faults.unconverged(manager)
    return False


def _require_healthy(lab: DeployedLab, seconds: float) -> None:
    lacks: list[str] = []
    for _ in poll(seconds, every=1.0):
        try:
            with any_manager(lab.managers, lab.swarm_id) as manager:
                lacks = faults.missing(manager)
        except PhoneError as error:
            lacks = [str(error)]
        if not lacks:
            return
    raise OperationError(
        f"the lab is not complete: {'; '.join(lacks)}. `{hint('refresh up')}` repairs it"
    )


def _recovery(seconds: float | None) -> str:
    if seconds is None:
        return "only after the repair"
    return f"{seconds:.1f} s" if seconds else "at once"
