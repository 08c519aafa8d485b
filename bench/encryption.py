"""Measures what WireGuard costs, beside the same lab without it."""

import sys
import time
from collections.abc import Callable
from dataclasses import replace
from statistics import median

from bench.cluster import UP, Cluster
from components.remote.scripts import checked
from components.remote.ssh import connect

PHONES = 4
# As in transfer.yml.
_FILE_MEGABITS = 100 * 2**20 * 8 / 1e6
_DOWNLOAD = "docker exec $(docker ps -qf name=transfer_client) wget -qO /dev/null server/file"
_DOWNLOAD_TIMEOUT_SECONDS = 300
_TRANSFER = {"transfer": {"file": "bench/transfer.yml"}}
_SHOP = {"go_coffee": {"file": "stacks/go_coffee.yml"}}


def compare(cluster: Cluster, runs: int, minutes: float, echo: Callable[[str], None]) -> None:
    """Times the first `up` of both labs in turns. A lab's last run also measures its idle phones,
    its throughput and the shop's load test, each for ``minutes``. Raises RuntimeError."""
    seconds: dict[bool, list[float]] = {False: [], True: []}
    for run in range(1, runs + 1):
        for encrypt, times in seconds.items():
            lab, name = replace(cluster, encrypt=encrypt), "WireGuard" if encrypt else "plain"
            lab.bare(PHONES)
            times.append(lab.run(UP).seconds)
            echo(f"{name}, {UP.name}: {times[-1]:.1f} s")
            if run == runs:
                echo(lab.idle(minutes))
                echo(f"{name}, between two services: {_megabits_a_second(lab):.0f} Mbit/s")
                echo(_load_test(lab, minutes))
    plain, encrypted = map(median, seconds.values())
    echo(f"{UP.name}, medians: {plain:.1f} s and {encrypted:.1f} s, {encrypted / plain - 1:+.0%}")


def _megabits_a_second(lab: Cluster) -> float:
    lab.set_stacks(_TRANSFER)
    lab.run(UP)
    times: list[float] = []
    with connect(lab.host("phone-1")) as session:
        for _ in range(3):
            started = time.monotonic()
            checked(session, session.run(_DOWNLOAD, "", _DOWNLOAD_TIMEOUT_SECONDS))
            times.append(time.monotonic() - started)
    return _FILE_MEGABITS / median(times)


def _load_test(lab: Cluster, minutes: float) -> str:
    """Returns the test's report. The test fails if the shop has lost an order."""
    lab.set_stacks(_SHOP)
    lab.run(UP)
    options = ["--climb=20", f"--time={minutes * 60:.0f}", f"--folder={lab.folder / 'load'}"]
    return lab.command([sys.executable, "-m", "cloudlet", "load", *options]).output
