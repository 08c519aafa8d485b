"""Times ``cloudlet adopt --all`` with one simulated phone and with many, each on a USB cable."""

import argparse
import sys
from collections.abc import Callable
from statistics import median

import yaml

from bench.cluster import ROOT, Cluster
from bench.counts import count
from bench.measure import measure
from cloudlet.simulator.commands import locked
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.usb import Hub


def compare(cluster: Cluster, phones: int, runs: int, echo: Callable[[str], None]) -> None:
    """Times `adopt` alternately on one and on many phones, and prints the median times' ratio."""
    times: dict[int, list[float]] = {1: [], phones: []}
    try:
        for _ in range(runs):
            for cables, seconds in times.items():
                seconds.append(_adopt(cluster, cables))
                echo(f"adopt --all, {cables} on USB: {seconds[-1]:.1f} s")
    finally:
        cluster.remove_phones()
    one, many = median(times[1]), median(times[phones])
    echo(f"{phones} phones take {many / one:.2f} times as long as one ({many:.1f} s, {one:.1f} s)")


def _adopt(cluster: Cluster, count: int) -> float:
    with locked(cluster.names) as lifecycle:
        lifecycle.up(count, blank=True, closed=True, images=())
        hub = Hub(lifecycle=lifecycle)
        for phone in cluster.names.phones(count):
            hub.plug(phone.name)
        entry = hub.entry()
    # This writes the lab's config file and an empty state.
    cluster.nowhere(0)
    values = yaml.safe_load(cluster.config.read_text())
    del values["config"]["cloudlet:phones"]
    cluster.config.write_text(yaml.safe_dump(values, sort_keys=False))
    environment = {**cluster.environment(), "PULUMI_OPTION_CONFIG_FILE": str(cluster.config)}
    cloudlet = [*entry, sys.executable, "-m", "cloudlet"]
    # The export creates the Pulumi stack, as a user's `new-lab` would have done.
    for words in (["pulumi", "--", "stack", "export"], ["adopt", "--all", "--yes"]):
        done = measure([*cloudlet, *words, "--stack", "dev"], ROOT, environment).checked(words[0])
    return done.seconds


def main() -> int:
    """Runs the benchmark of the command `adopt`. Returns 1 if `adopt` failed."""
    parser = argparse.ArgumentParser(prog="python -m bench.adoption", description=__doc__)
    parser.add_argument("--lab", default="bench", help="the simulated lab to use (default: bench)")
    parser.add_argument("--phones", type=count, default=10)
    parser.add_argument("--runs", type=count, default=3)
    given = parser.parse_args()
    cluster = Cluster(name=given.lab, folder=ROOT / ".cloudlet" / "bench" / "adoption")
    try:
        compare(cluster, given.phones, given.runs, lambda line: print(line, flush=True))
    except (RuntimeError, LabError) as error:
        print(error, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
