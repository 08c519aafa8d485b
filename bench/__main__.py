"""python -m bench: measures cloudlet. Each run appends its results to those of earlier runs."""

import argparse
import os
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from statistics import median

from bench import (
    ansible,
    daily,
    data,
    data_files,
    encryption,
    failover,
    idle,
    plain,
    results,
    services,
    site,
    timeline,
)
from bench.cluster import (
    AGAIN,
    CHECK,
    EMPTY,
    GROWING_STEPS,
    PREVIEW,
    REFRESH,
    ROOT,
    STEPS,
    UP,
    BenchStep,
    Cluster,
    lifecycle,
    many,
    programs,
)
from bench.counts import count, counts
from bench.measure import Measured
from bench.network import UNLIMITED, Speeds
from bench.results import BenchResult
from cloudlet.cli.root import echo
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import open_lab
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.simulator.errors import LabError
from components.remote.ssh import PhoneError
from load_test import page
from load_test.run import Load, judged, locust, new_folder

FOLDER = ROOT / ".cloudlet" / "bench"
DOCS = ROOT / "docs" / "internals" / "performance"
# The picture that docs/internals/performance.md shows.
SHOWN = "timeline-4.png"


def parser() -> argparse.ArgumentParser:
    """Returns the parser for the command line."""
    made = argparse.ArgumentParser(prog="python -m bench", description=__doc__)
    made.add_argument("--lab", default="bench", help="the simulated lab to use (default: bench)")
    made.add_argument("--folder", type=Path, default=FOLDER, help="where results are kept")
    commands = made.add_subparsers(required=True, metavar="COMMAND")

    def add(do: Callable[[argparse.Namespace], None], what: str) -> argparse.ArgumentParser:
        command = commands.add_parser(do.__name__.removeprefix("_"), help=what)
        command.set_defaults(do=do)
        return command

    one = add(_run, "measure each step of a lab's life, from bare phones on")
    _size_options(one, [4, 8, 16])
    _speed_options(one)
    one.add_argument("--registry", action="store_true", help="with cloudlet:registry on phone-1")
    one.add_argument(
        "--idle", type=float, default=0, metavar="MINUTES", help="also measure the idle phones"
    )
    one = add(_compare, "measure cloudlet and Ansible in turns, and print the ratio of their times")
    _size_options(one, [4])
    _speed_options(one)
    one = add(_growth, "as compare, for larger labs: only `up`, check and repair, and `status`")
    _size_options(one, [4, 16, 30], runs=1)
    one = add(
        _daily, "measure one changed variable beside `docker stack deploy`, `ps` and `status`"
    )
    one.add_argument("--runs", type=count, default=5)
    one = add(_site, "measure what a mirrored site of 200 MB adds to an up without changes")
    one.add_argument("--runs", type=count, default=7)
    _data_options(add(_data, "measure each operation on data, beside `tar` over `ssh`"))
    one = add(_preview, "measure a preview that can reach no phone")
    _size_options(one, [4, 16, 100])
    one = add(_ansible, "measure Ansible, from bare phones to the same cluster")
    _size_options(one, [4])
    _speed_options(one)
    one = add(_stack, "measure one stack of many services on four phones")
    one.add_argument("--services", type=count, default=50)
    one.add_argument("--runs", type=count, default=3)
    one = add(_plain, "measure the shop under load as plain containers, without a swarm")
    one.add_argument("--users", type=count, default=300)
    one.add_argument("--climb", type=float, default=60.0)
    one.add_argument("--time", type=float, default=180.0)
    one.add_argument("--tags", default="menu orders")
    add(_services, "measure each stand-in service of the shop")
    one = add(_idle, "measure what each phone of a running lab uses while nobody works with it")
    one.add_argument("--stack", default="dev", help="which lab (default: dev)")
    one.add_argument("--config-file", type=Path, help="the lab's file, if not the usual one")
    one.add_argument("--minutes", type=float, default=10.0)
    one = add(_failover, "measure what failover costs the phones, at rest and under load")
    one.add_argument("--minutes", type=float, default=5.0, help="of each phase (default: 5)")
    one.add_argument(
        "--warm-up", type=float, default=8.0, metavar="MINUTES", help="before both (default: 8)"
    )
    one = add(_encryption, "measure what WireGuard costs, beside the same lab without it")
    one.add_argument("--runs", type=count, default=3)
    one.add_argument("--minutes", type=float, default=2.0, help="idle, and under load (default: 2)")
    add(_report, "print the table, and write the picture of docs/internals/performance.md")
    return made


def _size_options(command: argparse.ArgumentParser, phones: list[int], runs: int = 3) -> None:
    command.add_argument("--phones", type=counts, default=phones, help="such as 4,8,16")
    command.add_argument("--runs", type=count, default=runs)


def _speed_options(command: argparse.ArgumentParser) -> None:
    for name, what in (
        ("--uplink", "how fast all phones together download from Docker Hub"),
        ("--wifi", "how fast each phone receives, and how fast it sends"),
    ):
        command.add_argument(name, type=float, default=0, metavar="MBIT", help=f"{what}, in Mbit/s")


def _data_options(command: argparse.ArgumentParser) -> None:
    for name, choices in (("--operations", [*data.OPERATIONS]), ("--kinds", data_files.KINDS)):
        command.add_argument(name, nargs="+", choices=choices, default=choices, help="default: all")
    command.add_argument(
        "--sizes",
        type=counts,
        default=[100, 1000],
        help="1000 is 1 GB in 10 files, or 50,000 files of 4 kB (default: 100,1000)",
    )
    command.add_argument("--runs", type=count, default=3)
    command.add_argument(
        "--database", type=count, default=15, metavar="MB", help="PostgreSQL's size (default: 15)"
    )
    command.add_argument(
        "--rate", type=count, default=10, help="its transactions a second (default: 10)"
    )
    command.add_argument(
        "--wifi", type=float, default=0, metavar="MBIT", help="each phone's speed, in Mbit/s"
    )


def _run(arguments: argparse.Namespace, steps: Sequence[BenchStep] = STEPS) -> None:
    cluster = _cluster(arguments)
    kind = ", with a registry" if cluster.registry else ""
    # A slow network matters only to the first `up`: the other commands transfer little data.
    steps = (UP,) if cluster.speeds else steps
    for phones in arguments.phones:
        for _ in range(arguments.runs):
            load = os.getloadavg()[0]
            try:
                done = lifecycle(cluster, phones, echo, steps, vars(arguments).get("idle", 0))
            finally:
                cluster.remove_phones()
            for step, measured in done.items():
                name = f"{step}{kind}{_speeds(cluster)}"
                _keep(arguments, "cloudlet", name, phones, measured, load)
            for step in (AGAIN, PREVIEW, REFRESH):
                if step in steps:
                    _keep(arguments, EMPTY, step.name, phones, cluster.empty(step), load)
            spans = timeline.spans(done[UP.name].lines)
            title = f"up, {phones} bare phones: {done[UP.name].seconds:.1f} s"
            slow = "-slow" if cluster.speeds else ""
            file = arguments.folder / f"timeline-{phones}{slow}.png"
            file.write_bytes(timeline.png(spans, title))


def _preview(arguments: argparse.Namespace) -> None:
    cluster = _cluster(arguments)
    for phones in arguments.phones:
        cluster.nowhere(phones)
        for _ in range(arguments.runs):
            load = os.getloadavg()[0]
            done = cluster.run(PREVIEW)
            echo(f"{phones} phones out of reach: {done.seconds:.1f} s, {done.peak_mb:.0f} MB")
            _keep(arguments, "cloudlet", "preview, none in reach", phones, done, load)


def _ansible(arguments: argparse.Namespace) -> None:
    cluster = _cluster(arguments)
    program = ansible.installed(arguments.folder)
    for phones in arguments.phones:
        for _ in range(arguments.runs):
            load = os.getloadavg()[0]
            cluster.bare(phones)
            ansible.forget_host_keys(cluster)
            try:
                steps = (UP,) if cluster.speeds else (UP, CHECK)
                for step in steps:
                    done = ansible.play(cluster, program, phones)
                    if step is CHECK and ansible.changed(done):
                        raise RuntimeError(f"the playbook changes something twice:\n{done.output}")
                    echo(f"{phones} phones, Ansible, {step.name}: {done.seconds:.1f} s")
                    name = f"{step.name}{_speeds(cluster)}"
                    _keep(arguments, "Ansible", name, phones, done, load)
            finally:
                cluster.remove_phones()


def _compare(arguments: argparse.Namespace, steps: Sequence[BenchStep] = STEPS) -> None:
    """Measures cloudlet and Ansible alternately, so that a VM's drifting speed affects both."""
    file = arguments.folder / "results.jsonl"
    older = len(results.read(file))
    once = argparse.Namespace(**vars(arguments) | {"runs": 1})
    for _ in range(arguments.runs):
        _run(once, steps)
        _ansible(once)
    print(*results.ratios(results.read(file)[older:]), sep="\n")


def _growth(arguments: argparse.Namespace) -> None:
    for phones in arguments.phones:
        _compare(argparse.Namespace(**vars(arguments) | {"phones": [phones]}), GROWING_STEPS)


def _daily(arguments: argparse.Namespace) -> None:
    cluster, file = _cluster(arguments), arguments.folder / "results.jsonl"
    older, load = len(results.read(file)), os.getloadavg()[0]
    try:
        for tool, step, done in daily.loop(cluster, arguments.runs):
            echo(f"{tool}, {step}: {done.seconds:.2f} s")
            _keep(arguments, tool, step, daily.PHONES, done, load)
    finally:
        cluster.remove_phones()
    print(*daily.ratios(results.read(file)[older:]), sep="\n")


def _site(arguments: argparse.Namespace) -> None:
    cluster, load = _cluster(arguments), os.getloadavg()[0]
    times: dict[str, list[float]] = {}
    try:
        for step, done in site.loop(cluster, arguments.runs):
            echo(f"{step}: {done.seconds:.2f} s")
            times.setdefault(step, []).append(done.seconds)
            _keep(arguments, "cloudlet", step, 1, done, load)
    finally:
        cluster.remove_phones()
    with_site, without = median(times[site.WITH]), median(times[site.WITHOUT])
    print(f"medians: {with_site:.2f} s and {without:.2f} s, {with_site / without - 1:+.0%}")


def _data(arguments: argparse.Namespace) -> None:
    # With speeds, a cluster would get the large images of `compare`.
    cluster = replace(_cluster(arguments), speeds=UNLIMITED)
    speeds = Speeds(wifi=arguments.wifi)
    samples = [
        data_files.Sample(kind=kind, size=size)
        for kind in arguments.kinds
        for size in arguments.sizes
    ]
    operations, rows = arguments.operations, list[data.Row]()
    phones = data.phones_for(operations)
    database = data.Database(megabytes=arguments.database, rate=arguments.rate)
    try:
        for row in data.loop(cluster, speeds, operations, samples, arguments.runs, database):
            rows.append(row)
            echo(data.line([row]))
            step = f"{row.operation}, {row.sample}{f', {speeds}' if speeds else ''}"
            for tool, done in (("cloudlet", row.ours.measured), ("baseline", row.baseline)):
                _keep(arguments, tool, step, phones, done, os.getloadavg()[0])
    finally:
        cluster.remove_phones()
    print(data.table(rows))


def _stack(arguments: argparse.Namespace) -> None:
    cluster = _cluster(arguments)
    load = os.getloadavg()[0]
    try:
        done = many(cluster, arguments.services, arguments.runs, echo)
    finally:
        cluster.remove_phones()
    for step, measured in done:
        _keep(arguments, "cloudlet", step, 4, measured, load)


def _plain(arguments: argparse.Namespace) -> None:
    load = Load(
        users=arguments.users,
        climb=arguments.climb,
        hold=arguments.time,
        tags=tuple(arguments.tags.split()),
    )
    folder = new_folder("plain")
    with plain.shop(echo) as shop:
        began = time.time()
        with locust(shop.api, load, folder) as process:
            process.wait(load.climb + load.hold + 120)
        done = judged(shop, load, folder, None, began=began, lost_earlier=0)
    for line in page.lines(done):
        echo(line)
    echo(f"wrote {page.write(done, folder)}")


def _services(_arguments: argparse.Namespace) -> None:
    with plain.shop(echo):
        for name, speed in services.speeds().items():
            echo(
                f"{name}: {speed.rate:.0f}/s over {services.CONNECTIONS} connections, "
                f"p95 {speed.p95:.0f} ms, {speed.failures} failed"
            )


def _idle(arguments: argparse.Namespace) -> None:
    lab = open_lab(PulumiStack(name=arguments.stack, config_file=arguments.config_file))
    echo(idle.measured(lab, arguments.minutes))


def _failover(arguments: argparse.Namespace) -> None:
    if arguments.minutes <= 0 or arguments.warm_up < 0:
        raise RuntimeError("--minutes must be above 0, and --warm-up at least 0")
    cluster = _cluster(arguments)
    try:
        failover.measure(cluster, 60 * arguments.minutes, 60 * arguments.warm_up, echo)
    finally:
        cluster.remove_phones()


def _encryption(arguments: argparse.Namespace) -> None:
    cluster = _cluster(arguments)
    try:
        encryption.compare(cluster, arguments.runs, arguments.minutes, echo)
    finally:
        cluster.remove_phones()


def _report(arguments: argparse.Namespace) -> None:
    measurements = results.read(arguments.folder / "results.jsonl")
    if not measurements:
        raise RuntimeError(f"{arguments.folder} has no results yet; run `make bench`")
    DOCS.mkdir(parents=True, exist_ok=True)
    drawn = arguments.folder / SHOWN
    if drawn.exists():
        (DOCS / SHOWN).write_bytes(drawn.read_bytes())
    print(results.tables(measurements))


def _keep(
    arguments: argparse.Namespace,
    tool: str,
    step: str,
    phones: int,
    measured: Measured,
    load: float,
) -> None:
    commit = subprocess.check_output(["git", "rev-parse", "--short", "HEAD"], cwd=ROOT, text=True)
    result = BenchResult(
        at=f"{datetime.now(UTC):%Y-%m-%d %H:%M}",
        commit=commit.strip(),
        tool=tool,
        step=step,
        phones=phones,
        seconds=measured.seconds,
        peak_mb=measured.peak_mb,
        load=load,
        programs=programs(),
    )
    results.keep(arguments.folder / "results.jsonl", result)


def _cluster(arguments: argparse.Namespace) -> Cluster:
    echo(programs())
    arguments.folder.mkdir(parents=True, exist_ok=True)
    given = vars(arguments)
    speeds = Speeds(uplink=given.get("uplink", 0), wifi=given.get("wifi", 0))
    return Cluster(
        name=arguments.lab,
        folder=arguments.folder.resolve(),
        speeds=speeds,
        registry=given.get("registry", False),
    )


def _speeds(cluster: Cluster) -> str:
    return f", {cluster.speeds}" if cluster.speeds else ""


def main(argv: Sequence[str] | None = None) -> int:
    """Runs the benchmark. Returns 1 for a failed step, and 130 for Ctrl-C."""
    arguments = parser().parse_args(argv)
    try:
        return arguments.do(arguments) or 0
    except (RuntimeError, LabError, OperationError, PhoneError) as error:
        print(error, file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("stopped; the measurements so far are saved", file=sys.stderr)
        return 130


if __name__ == "__main__":
    sys.exit(main())
