"""Runs one load test: starts locust, watches the lab, counts the orders."""

import signal
import subprocess
import sys
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.pulumi_cli import ROOT

from . import record
from .accounting import Account
from .record import LoadRequest
from .shop import Shop, open_shop
from .watch import Event, Recorder, Sample

LOCUSTFILE = Path(__file__).parent / "locustfile.py"
# A request at the end of the run gets this long to finish.
LAST_ANSWERS_SECONDS = 20
START_SECONDS = 60.0


@dataclass(frozen=True, kw_only=True)
class Load:
    """A load profile: ``users`` ramp up within ``climb`` seconds, and stay for ``hold`` seconds (0:
    until stopped). ``tags`` selects among menu, orders and list; empty means all."""

    users: int
    climb: float
    hold: float
    tags: tuple[str, ...]

    def __str__(self) -> str:
        then = f"{self.hold:.0f} s more" if self.hold else "until it was stopped"
        return f"up to {self.users} users within {self.climb:.0f} s, then {then}"


@dataclass(frozen=True, kw_only=True)
class LoadResult:
    """The result of a load test. ``began`` is Unix time."""

    load: Load
    began: float
    requests: Sequence[LoadRequest]
    samples: Sequence[Sample]
    events: Sequence[Event]
    account: Account


def run(lab: DeployedLab, load: Load, folder: Path, echo: Callable[[str], None]) -> LoadResult:
    """Load-tests the lab's demo shop, and counts lost orders. Writes its logs into ``folder``.

    Raises:
        OperationError: there is no shop, locust does not run, or nothing was answered at all.
    """
    shop = open_shop(lab)
    lost_earlier = shop.lost_so_far()
    echo(f"{load}, at {shop.api}")
    began = time.time()
    try:
        with Recorder(lab=lab) as watch, locust(shop.api, load, folder) as process:
            process.wait(load.climb + load.hold + START_SECONDS + 2 * LAST_ANSWERS_SECONDS)
    except subprocess.TimeoutExpired:
        raise OperationError("locust did not end in time; locust.log has its messages") from None
    return judged(shop, load, folder, watch, began=began, lost_earlier=lost_earlier)


def judged(
    shop: Shop, load: Load, folder: Path, watch: Recorder | None, *, began: float, lost_earlier: int
) -> LoadResult:
    """Evaluates a load test from its request log in ``folder``; OperationError if that is empty.

    ``watch`` has the phones' metrics and the swarm's events; ``None`` if they were not recorded.
    """
    requests = record.read(folder / "requests.csv")
    if not requests:
        raise OperationError(
            f"the shop answered no request; {folder}/locust.log has locust's messages"
        )
    account = shop.account(record.confirmed(requests), lost_earlier=lost_earlier)
    return LoadResult(
        load=load,
        began=min([began, *(request.start for request in requests)]),
        requests=requests,
        samples=watch.samples if watch else [],
        events=sorted(watch.events, key=lambda event: event.at) if watch else [],
        account=account,
    )


@contextmanager
def locust(api: str, load: Load, folder: Path) -> Generator[subprocess.Popen[bytes]]:
    """Runs Locust during the block. Then sends it SIGTERM, and kills it after a timeout."""
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "locust.log").open("wb") as log:
        process = subprocess.Popen(
            command(api, load, folder / "requests.csv"),
            cwd=folder,
            stdout=log,
            stderr=subprocess.STDOUT,
            stdin=subprocess.DEVNULL,
        )
        try:
            yield process
        finally:
            if process.poll() is None:
                process.send_signal(signal.SIGTERM)
                try:
                    process.wait(2 * LAST_ANSWERS_SECONDS)
                except subprocess.TimeoutExpired:
                    process.kill()
                    process.wait()


def command(api: str, load: Load, file: Path) -> list[str]:
    """Returns Locust's command line."""
    return [
        *(sys.executable, "-m", "locust", "--locustfile", str(LOCUSTFILE), "--host", api),
        *("--headless", "--only-summary", "--stop-timeout", str(LAST_ANSWERS_SECONDS)),
        *("--users", str(load.users), "--climb", str(load.climb), "--hold", str(load.hold)),
        *("--record", str(file)),
        *(["--tags", *load.tags] if load.tags else []),
    ]


def new_folder(kind: str) -> Path:
    """Returns a timestamped path for the files of one load test, without creating the folder."""
    stamp = datetime.now(UTC).strftime("%Y-%m-%dT%H-%M-%SZ")
    return ROOT / ".cloudlet" / "load_test" / f"{kind}-{stamp}"
