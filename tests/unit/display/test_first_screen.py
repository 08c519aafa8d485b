"""What the first `up` leaves on a terminal, while Pulumi and the simulator both report progress."""

import re
import sys
from pathlib import Path

import pytest

from tests.support.rendered_screen import ROWS, rendered, run_at_terminal

pytestmark = pytest.mark.integration

ROOT = Path(__file__).parents[3]
# When its command reads the terminal, as apt does, Debian 12's sudo sets the terminal to raw mode.
SUDO = """#!/bin/sh
if [ "$1" = -n ]; then exit; fi
if [ -t 0 ]; then
    before=$(stty -g)
    trap 'stty "$before"' EXIT
    stty raw
fi
"$@"
"""
INSTALLER = """
import os, time
from cloudlet.terminal import progress

with progress.reporting(progress.ProgressCounter(what="building Pulumi", unit="parts", total=9)):
    for number in range(int(os.environ["MESSAGES"])):
        progress.print_stderr(f"message {number}")
        time.sleep(0.005)
    open("printed", "w").close()
    while not os.path.exists("images"):
        time.sleep(0.02)
progress.print_stderr("Built Pulumi.")
"""
COMMAND = """
import os, sys, time
from pathlib import Path
from cloudlet import first_up
from cloudlet.simulator.step_rows import StepRows
from cloudlet.simulator.system import System
from cloudlet.terminal import progress
from components.project.layout import Layout

def simulator():
    rows, system, as_root = StepRows(Path("log")), System(), ["sudo", "sleep", "0.6"]
    with rows.step("images", "pulling or building", "ready"):
        rows.log("a detail")
        while not os.path.exists("printed"):
            with progress.bar(progress.ProgressCounter(what="  building an image")):
                time.sleep(0.003)
            time.sleep(0.003)
        system.run(as_root)
        system.stream(as_root, rows.log)
        system.pipe(as_root, ["sudo", "cat"])
    Path("images").touch()

first_up._INSTALL = (sys.executable, "-c", sys.argv[1])
first_up.install_during(Layout(root=Path.cwd()), simulator)
"""


@pytest.mark.parametrize("messages", [0, 2 * ROWS], ids=["screen", "scrollback"])
def test_each_message_and_each_finished_row_appears_once(tmp_path, messages):
    (tmp_path / "sudo").write_text(SUDO)
    (tmp_path / "sudo").chmod(0o755)
    environment = {
        "PATH": f"{tmp_path}:/usr/bin:/bin",
        "PYTHONPATH": str(ROOT),
        "TERM": "xterm",
        "MESSAGES": str(messages),
    }
    command = [sys.executable, "-c", COMMAND, INSTALLER]
    output = run_at_terminal(command, cwd=tmp_path, env=environment)
    assert b"building Pulumi" in output
    assert b"pulling or building" in output
    lines = [re.sub(r" +\d+:\d\d$", "", line) for line in rendered(output)]
    # The simulator's row may come between any two of the installer's messages.
    lines.remove(" ✔ images     ready")
    assert lines == [*(f"message {number}" for number in range(messages)), "Built Pulumi."]
