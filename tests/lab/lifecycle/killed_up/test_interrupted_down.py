"""Somebody presses Ctrl-C in `down`, and wants to keep the lab."""

import os
import signal
import subprocess
from pathlib import Path

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.harness import NAME, ROOT, SECONDS
from tests.lab.support.small_swarm import KEEPER, MARKER

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

# Not dev, whose simulated phones `up` and `down` would start and remove.
STACK = ("--stack", NAME)


@pytest.fixture(scope="module")
def cluster(lab):
    small_swarm.configure(lab, {"phone-1": "manager", KEEPER: "worker"})
    file = ROOT / f"Pulumi.{NAME}.yaml"
    file.write_text(lab.config.read_text())
    try:
        lab.operations("up", *STACK).ok()
        small_swarm.mark(lab)
        yield lab
    finally:
        file.unlink()


def interrupt_down(lab, moment):
    with subprocess.Popen(
        lab.command("down", "--yes", *STACK),
        cwd=ROOT,
        env=lab.environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
        # A test run in the background ignores Ctrl-C, and so would its children.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509
    ) as down:
        assert any(moment in line for line in down.stdout)
        os.killpg(down.pid, signal.SIGINT)
        return down.communicate(timeout=SECONDS)[0]


@pytest.mark.parametrize("moment", ["still-compatibility deleting", "swarm-end deleting"])
def test_up_changes_nothing_and_its_advice_brings_the_lab_back(cluster, moment):
    assert "`down` has not finished" in interrupt_down(cluster, moment)
    containers = cluster.on(KEEPER, "docker ps -q")
    refused = cluster.operations("up", *STACK)
    assert refused.status
    assert "To keep the lab, run `make take-over" in refused.output
    assert cluster.on(KEEPER, "docker ps -q") == containers

    said = cluster.operations("take-over", "--yes", *STACK).ok().output
    Path(said.partition("Your old state is in ")[2].splitlines()[0]).unlink()
    assert small_swarm.all_run(cluster)
    assert cluster.on(KEEPER, f"cat {MARKER}") == "precious\n"
    cluster.operations("up", *STACK).ok()


def test_a_second_down_finishes_and_up_then_finds_the_data(cluster):
    interrupt_down(cluster, "still-compatibility deleting")
    cluster.operations("down", "--yes", *STACK).ok()
    cluster.operations("up", *STACK).ok()
    assert small_swarm.all_run(cluster)
    assert cluster.on(KEEPER, f"cat {MARKER}") == "precious\n"
