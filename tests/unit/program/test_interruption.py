"""What a person sees of the program when the engine stops it."""

from __future__ import annotations

import signal
import subprocess
import sys
from pathlib import Path

import pytest

from cloudlet.program import interruption

ROOT = Path(__file__).parents[3]


def test_an_interrupted_program_ends_without_a_traceback() -> None:
    program = (
        "import os, signal\n"
        # A shell's background jobs, these tests among them, may be told to ignore it.
        "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
        "from components import interruption\n"
        "interruption.end_quietly()\n"
        "print('a line')\n"
        "os.kill(os.getpid(), signal.SIGINT)\n"
        "raise SystemExit('went on')\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stdout, done.stderr) == (
        interruption.ALREADY_REPORTED,
        "a line\n",
        "",
    )


def test_a_host_that_shares_its_process_with_the_program_keeps_its_own_answer() -> None:
    def answer(*_: object) -> None: ...

    before = signal.signal(signal.SIGINT, answer)
    try:
        interruption.end_quietly()
        assert signal.getsignal(signal.SIGINT) is answer
    finally:
        signal.signal(signal.SIGINT, before)


@pytest.mark.parametrize("is_on_its_way", [False, True])
def test_an_interrupted_program_lets_a_hook_answer(is_on_its_way) -> None:
    program = f"""
import asyncio, os, signal, time
from cloudlet.program import interruption
from components.dynamic.hooks import in_thread

def work():
    os.kill(os.getpid(), signal.SIGINT)
    time.sleep(0.5)

async def hook():
    if {is_on_its_way}:
        interruption.expect_hooks()
        os.kill(os.getpid(), signal.SIGINT)
    await in_thread(work)
    print("answered")
    await asyncio.sleep(60)

signal.signal(signal.SIGINT, signal.default_int_handler)
interruption.end_quietly()
asyncio.run(hook())
"""
    done = subprocess.run(
        [sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stdout, done.stderr) == (32, "answered\n", "")
