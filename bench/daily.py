"""Measures everyday commands: deploying one changed variable, `ps`, `status` and `exec`."""

import http.client
import shlex
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, suppress
from dataclasses import replace
from statistics import median

from bench.cluster import AGAIN, EMPTY, ROOT, UP, Cluster
from bench.measure import Measured
from bench.results import BenchResult
from cloudlet.operations.phones import ssh_command
from components.base.polling import Deadline, poll
from components.remote.parallel import in_background

FILE = "bench/daily.yml"
PHONES = 4
# The simulator publishes both ports of phone-1.
PORTS = {"cloudlet": 8000, "Docker": 8888}
ANSWERS = "one changed variable, until the new task answers"
RETURNS = "one changed variable, until the command ends"
UNCHANGED = f"{AGAIN.name}, one service"
AT_TERMINAL = f"{UNCHANGED}, at a terminal"
_UP_AT_TERMINAL = ("env", "TERM=xterm", "CI=", "script", "-qec", "make up", "/dev/null")
QUERIES = {"ps": ("ps",), "status": ("status", "--check"), "exec": ("exec", "daily_web", "true")}
_POLL_SECONDS = 0.02
_TIMEOUT_SECONDS = 120.0


def loop(cluster: Cluster, runs: int) -> Iterator[tuple[str, str, Measured]]:
    """Times cloudlet and Docker's CLI in turn on one swarm. Yields (tool, command, measurement)."""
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
        yield "cloudlet", AT_TERMINAL, cluster.command(_UP_AT_TERMINAL)
        yield EMPTY, UNCHANGED, cluster.empty(AGAIN)
        for step, words in QUERIES.items():
            yield "cloudlet", step, cluster.command([sys.executable, "-m", "cloudlet", *words])


def ratios(results: Iterable[BenchResult]) -> list[str]:
    """Returns report lines that compare cloudlet's median times with baselines such as Docker's."""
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
        *(line(step, again, "an up without changes") for step in QUERIES),
    ]


def _with_cloudlet(cluster: Cluster, word: str) -> Callable[[], Measured]:
    variables = {"WORD": word, "PORT": str(PORTS["cloudlet"])}
    cluster.set_stacks({"daily": {"file": FILE, "variables": variables}})
    return lambda: cluster.run(UP)


def _with_docker(cluster: Cluster, word: str) -> Callable[[], Measured]:
    """Returns a function that times `docker stack deploy` on a manager, over one SSH login. For
    fairness it skips the registry lookup, which cloudlet also skips for an unchanged image."""
    script = (
        f"printf %s {shlex.quote((ROOT / FILE).read_text())} | WORD={word} PORT={PORTS['Docker']} "
        "docker stack deploy --detach=false --resolve-image=never -c - plain"
    )

    def deploy() -> Measured:
        return cluster.command(ssh_command.ssh_command(host, ["sh", "-c", script], terminal=False))

    host = cluster.host("phone-1")
    return deploy


def _waiter(address: str, port: int, word: str) -> Callable[[], float]:
    """Returns a function that measures the seconds from now until a web page shows ``word``."""
    deadline = Deadline(_TIMEOUT_SECONDS)

    def wait() -> float:
        for _ in poll(deadline.remaining, every=_POLL_SECONDS):
            # A connection that arrives between two tasks may never get an answer.
            page = http.client.HTTPConnection(address, port, timeout=0.25)
            with suppress(OSError, http.client.HTTPException), closing(page):
                page.request("GET", "/")
                if page.getresponse().read().decode().strip() == word:
                    return deadline.elapsed
        raise RuntimeError(f"port {port} never answered with {word}")

    return wait
