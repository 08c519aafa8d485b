"""What a person sees of the program when the engine stops it."""

from __future__ import annotations

import signal
import subprocess
import sys
from pathlib import Path

import pytest

from components.dynamic import interruption

pytestmark = pytest.mark.integration


ROOT = Path(__file__).parents[3]


def test_an_interrupted_program_ends_without_a_traceback() -> None:
    program = (
        "import os, signal\n"
        # A shell's background jobs, these tests among them, may be told to ignore it.
        "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
        "from components.dynamic import interruption\n"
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
from components.dynamic import interruption
from components.base.hook_threads import in_thread

def work():
    os.kill(os.getpid(), signal.SIGINT)
    time.sleep(0.5)

async def hook():
    if {is_on_its_way}:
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


# As Pulumi's official language host runs a program: in its own process, and in the SDK's stack.
HOST = """
import asyncio, atexit, os, signal, time, pulumi
from pulumi.runtime import mocks, settings
from components.dynamic import interruption

class Engine(mocks.Mocks):
    def call(self, args): ...
    def new_resource(self, args):
        os.kill(os.getpid(), signal.SIGINT)
        # Python misses a signal that comes just before the loop sleeps.
        loop.call_soon_threadsafe(int)
        time.sleep(600)

def program():
    atexit.register(print, "atexit")
    try:
        interruption.end_quietly()
        {}
    finally:
        print("finally")

signal.signal(signal.SIGINT, signal.default_int_handler)
loop = asyncio.new_event_loop()
asyncio.set_event_loop(loop)
settings.configure(mocks.MockSettings(
    monitor=mocks.MockMonitor(Engine()), engine=mocks.MockEngine(None), project="p", stack="s"
))
loop.run_until_complete(pulumi.runtime.run_in_stack(program))
"""


@pytest.mark.parametrize(
    "line",
    ["os.kill(os.getpid(), signal.SIGINT); time.sleep(600)", "pulumi.CustomResource('a:b:C', 'c')"],
    ids=["in the program", "while the engine works"],
)
def test_an_interrupted_program_runs_its_finally_and_atexit(line) -> None:
    command = [sys.executable, "-c", HOST.format(line)]
    done = subprocess.run(
        command, cwd=ROOT, capture_output=True, text=True, timeout=300, check=False
    )
    assert (done.returncode, done.stdout, done.stderr) == (32, "finally\natexit\n", "")


# With --continue-on-error, the engine answers that a resource has failed, and does not interrupt.
CONTINUING = """
import asyncio, logging, pulumi
from pulumi.runtime import mocks, settings
from pulumi.runtime.proto import resource_pb2
from components import pulumi_compat

class Monitor(mocks.MockMonitor):
    def RegisterResource(self, request):
        assert request.name != "web"
        result = resource_pb2.FAIL if request.name == "db" else resource_pb2.SUCCESS
        # After a failed update, the id is known.
        return resource_pb2.RegisterResourceResponse(urn=request.name, id="1", result=result)

def program():
    pulumi_compat.begin_program()
    db = pulumi.CustomResource("a:b:C", "db", dict(port=None))
    {}

pulumi_compat.is_mocked = lambda: False
# As the language host does.
logging.getLogger("asyncio").setLevel(logging.CRITICAL)
loop = asyncio.new_event_loop()
asyncio.set_event_loop(loop)
settings.configure(mocks.MockSettings(
    monitor=Monitor(None), engine=mocks.MockEngine(None), project="p", stack="s"
))
try:
    loop.run_until_complete(pulumi.runtime.run_in_stack(program))
except pulumi.RunError as error:
    print(error)
    raise SystemExit(1)
"""


def continue_on_error(line: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-c", CONTINUING.format(line)]
    return subprocess.run(
        command, cwd=ROOT, capture_output=True, text=True, timeout=300, check=False
    )


@pytest.mark.parametrize("needs", ["db", "db.id.apply(lambda _: [])", "db.port.apply(list)"])
def test_a_dependent_of_a_failed_resource_fails_the_program_without_a_traceback(needs) -> None:
    """After a successful program, Pulumi would delete the dependent, which was not registered."""
    done = continue_on_error(
        f"pulumi.CustomResource('a:b:C', 'web', opts=pulumi.ResourceOptions(depends_on={needs}))"
    )
    assert "Traceback" not in done.stderr
    assert done.returncode == 1
    assert done.stdout == "an earlier step has failed, so the steps that need it did not run\n"


def test_a_failed_resource_without_dependents_does_not_fail_the_program() -> None:
    done = continue_on_error("db.id.apply(print), db.port.apply(print)")
    assert (done.returncode, done.stdout) == (0, "")


def test_a_bug_in_the_program_keeps_its_traceback() -> None:
    done = continue_on_error("pulumi.Output.from_input(0).apply(lambda it: 1 / it)")
    assert "ZeroDivisionError" in done.stderr


_BUG_AMONG_FAILED_OUTPUTS = """async def port(has_bug):
        try:
            return await db.port.future()
        finally:
            1 / (not has_bug)
    for number in range(200):
        pulumi.Output(set(), port(number == 100), pulumi.Output.from_input(1).is_known())"""


def test_the_outputs_of_a_failed_resource_do_not_hide_a_bug_at_the_same_moment() -> None:
    assert "ZeroDivisionError" in continue_on_error(_BUG_AMONG_FAILED_OUTPUTS).stderr
