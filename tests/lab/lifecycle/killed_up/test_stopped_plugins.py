"""A stopped `up` leaves no false error and no plugin, also with the official plugins."""

import os
import signal
from contextlib import suppress
from pathlib import Path

import pytest
import yaml

from tests.lab.support import small_swarm
from tests.lab.support.harness import wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

SLEEPER = {"image": "busybox:1", "command": "sleep 1d", "init": True}


def configure(lab, stack):
    file = lab.folder / "sleepers.yml"
    file.write_text(yaml.safe_dump({"services": {f"s{n}": {**SLEEPER} for n in range(6)}}))
    small_swarm.configure(lab, {"phone-1": "manager"}, stacks={stack: {"file": str(file)}})


def plugins(lab):
    """The programs that Pulumi has started for this lab, and that still run."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if lab.environment["PULUMI_BACKEND_URL"].encode() in (process / "environ").read_bytes():
                found.append((process / "comm").read_text().strip())
    return found


def test_ctrl_c_while_services_are_created_prints_no_failed_hook(lab):
    configure(lab, "first")
    with lab.running_up("docker:index:Service first-s") as process:
        os.killpg(process.pid, signal.SIGINT)
        output = process.stdout.read()
    assert "update canceled" in output
    assert "hook" not in output, output
    assert "Traceback" not in output, output
    lab.up().ok()
    assert len(lab.tasks()) == 6


def test_the_next_up_ends_the_plugins_of_a_killed_one(lab):
    configure(lab, "second")
    lab.kill_up_when("docker:index:Service second-s")
    print("after the kill:", plugins(lab))
    lab.up().ok()
    assert wait_for(lambda: not plugins(lab), 10), plugins(lab)
