"""The last work of a providers' process, which the engine ends with SIGINT."""

import socket
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

PROVIDER = """
import threading
from components.dynamic import run_end

def work():
    thread = threading.Thread(target=print, args=("last work",))
    thread.start()
    thread.join()

run_end.register(work)
run_end.register(work)
print("last step")
"""


@pytest.mark.parametrize("has_engine", [True, False])
def test_last_work_runs_once_unless_the_engine_was_killed(has_engine):
    with socket.socket() as engine:
        engine.bind(("127.0.0.1", 0))
        if has_engine:
            engine.listen()
        command = [sys.executable, "-c", PROVIDER, f"127.0.0.1:{engine.getsockname()[1]}"]
        printed = subprocess.check_output(command, cwd=Path(__file__).parents[3], text=True)
    assert printed.splitlines() == ["last step", *["last work"] * has_engine]
