"""Measures what a user does every day: change one variable, and look at the lab."""

import http.client
import shlex
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, suppress
from dataclasses import replace
from statistics import median

from bench.cluster import AGAIN, EMPTY, ROOT, UP, Cluster
from bench.measure import Measured
from bench.results import Result
from cloudlet.operations import plain_file
from cloudlet.operations.parallel import in_background
from cloudlet.operations.phones import ssh_command
from components.remote.ssh import Host

FILE = "bench/daily.yml"
PHONES = 4
# The simulator publishes both ports of phone-1.
PORTS = {"cloudlet": 8000, "Docker": 8888}
ANSWERS = "one changed variable, until the new task answers"
RETURNS = "one changed variable, until the command ends"
UNCHANGED = f"{AGAIN.name}, one service"
LOOKS = {"ps": ("ps",), "status": ("status", "--check"), "exec": ("exec", "daily_web", "true")}
_LOOK_SECONDS = 0.02
_MOST_SECONDS = 120.0


def loop(cluster: Cluster, runs: int) -> Iterator[tuple[str, str, Measured]]:
    """Yields tool, step and measurement. The tools take turns on the same swarm."""
    cluster.bare(PHONES)
    deploy = {"cloudlet": _with_cloudlet, "Docker": _with_docker}
    for first in deploy.values():
        first(cluster, "first")()
    for run in range(runs):
        word = f"run-{run}"
        for tool, prepare in deploy.items():
            command = prepare(cluster, word)
            answered = in_background(_waiter(cluster.names.loopback, PORTS[tool], word))
            done = command()
            yield tool, ANSWERS, replace(done, seconds=answered())
            yield tool, RETURNS, done
        yield "cloudlet", UNCHANGED, cluster.run(AGAIN)
        yield EMPTY, UNCHANGED, cluster.empty(AGAIN)
        for step, words in LOOKS.items():
            yield "cloudlet", step, cluster.command([sys.executable, "-m", "cloudlet", *words])


def ratios(results: Iterable[Result]) -> list[str]:
    """A line for each comparison of medians."""
    times: dict[tuple[str, str], list[float]] = {}
    for one in results:
        times.setdefault((one.tool, one.step), []).append(one.seconds)

    def line(step: str, other: tuple[str, str], name: str) -> str:
        ours, theirs = median(times["cloudlet", step]), median(times[other])
        return f"{step}: {ours:.2f} s, {ours / theirs:.2f} of {name} ({theirs:.2f} s)"

    again = ("cloudlet", UNCHANGED)
    floor = median(times[EMPTY, UNCHANGED])
    least = 1 + floor / median(times["Docker", ANSWERS])
    return [
        *(line(step, ("Docker", step), "docker stack deploy") for step in (ANSWERS, RETURNS)),
        f"{EMPTY}: {floor:.2f} s, {least:.2f} of docker stack deploy if that followed it",
        line(ANSWERS, ("Docker", RETURNS), "all of docker stack deploy"),
        *(line(step, again, "an up without changes") for step in LOOKS),
    ]


def _with_cloudlet(cluster: Cluster, word: str) -> Callable[[], Measured]:
    variables = {"WORD": word, "PORT": str(PORTS["cloudlet"])}
    cluster.set_stacks({"daily": {"file": FILE, "variables": variables}})
    return lambda: cluster.run(UP)


def _with_docker(cluster: Cluster, word: str) -> Callable[[], Measured]:
    """Docker's command runs on a manager, after one login. It asks no registry, and neither does
    cloudlet for an image that has not changed."""
    script = (
        f"printf %s {shlex.quote((ROOT / FILE).read_text())} | WORD={word} PORT={PORTS['Docker']} "
        "docker stack deploy --detach=false --resolve-image=never -c - plain"
    )

    def deploy() -> Measured:
        return cluster.command(ssh_command.ssh_command(host, ["sh", "-c", script], terminal=False))

    written = plain_file.settings(cluster.config) or {}
    host = Host(
        name="phone-1",
        user=written["ssh"]["user"],
        key_file=str(ROOT / written["ssh"]["privateKeyFile"]),
        host_key=cluster.outputs()["phones"]["phone-1"]["hostKey"],
        **written["phones"]["phone-1"]["ssh"],
    )
    return deploy


def _waiter(address: str, port: int, word: str) -> Callable[[], float]:
    """A function that returns the seconds from now until the page has ``word``."""
    began = time.monotonic()

    def wait() -> float:
        while time.monotonic() - began < _MOST_SECONDS:
            # A connection that arrives between two tasks may never get an answer.
            page = http.client.HTTPConnection(address, port, timeout=0.25)
            with suppress(OSError, http.client.HTTPException), closing(page):
                page.request("GET", "/")
                if page.getresponse().read().decode().strip() == word:
                    return time.monotonic() - began
            time.sleep(_LOOK_SECONDS)
        raise RuntimeError(f"port {port} never answered with {word}")

    return wait
