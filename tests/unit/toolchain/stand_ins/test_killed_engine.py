"""After a `kill -9` of Pulumi's engine, each stand-in lives as long as its official plugin."""

import os
import select
import signal
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

import grpc
import pytest
from pulumi.runtime.proto import language_pb2, language_pb2_grpc, provider_pb2, provider_pb2_grpc

from cloudlet.pulumi_run import orphans
from cloudlet.toolchain.stand_ins.plugin.properties import encode
from components.project.hints import LAB
from components.project.run_options import RunOptions
from tests.support.lab import plugins
from tests.support.ssh_server import PASSWORD, Answer, phone

pytestmark = pytest.mark.integration

ROOT = Path(__file__).parents[4]
PLUGINS = ("command", "docker", "dynamic_provider", "language_host")
# It starts its plugin in a new process group, and passes on its open files.
ENGINE = """
import subprocess, sys
plugin = subprocess.Popen(sys.argv[1:], process_group=0, close_fds=False)
print(plugin.pid, file=sys.stderr, flush=True)
plugin.wait()
"""
PLUGIN = """
import runpy, sys
from cloudlet.toolchain.stand_ins.plugin import lifetime
lifetime._CHECK_SECONDS, lifetime._GRACE_SECONDS = float(sys.argv.pop()), 1
runpy.run_module("cloudlet.toolchain.stand_ins." + sys.argv.pop(), run_name="__main__")
"""
PROGRAM = """
import os, signal, time
{prelude}
try:
    with open("fifo", "w") as fifo:
        print("runs", file=fifo, flush=True)
        time.sleep(60)
finally:
    open("finally", "w").close()
"""


class Run:
    """A stand-in below a process that plays Pulumi's engine."""

    def __init__(self, running, environment, name, check_seconds):
        # Like a follower's lock, this pipe stays open while any process of the run lives.
        self._held, inherited = os.pipe()
        running.callback(os.close, self._held)
        plugin = [sys.executable, "-u", "-c", PLUGIN, name, str(check_seconds)]
        self.engine = running.enter_context(
            subprocess.Popen(
                [sys.executable, "-c", ENGINE, *plugin],
                cwd=ROOT,
                env=environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                pass_fds=[inherited],
            )
        )
        os.close(inherited)
        self.pid = int(self.engine.stderr.readline())
        running.callback(self._end)
        address = f"127.0.0.1:{int(self.engine.stdout.readline())}"
        self.channel = running.enter_context(grpc.insecure_channel(address))

    def kill_engine(self):
        self.engine.kill()
        self.engine.wait()
        for end in (self.engine.stdout, self.engine.stderr, self.channel):
            end.close()

    def ends_within(self, seconds):
        return bool(select.select([self._held], [], [], seconds)[0])

    def _end(self):
        if not self.ends_within(0):
            with suppress(ProcessLookupError):
                os.killpg(self.pid, signal.SIGKILL)


@pytest.fixture
def lab(tmp_path):
    return {"PULUMI_BACKEND_URL": tmp_path.as_uri(), LAB: "dev"}


@pytest.fixture
def start(lab):
    environment = os.environ | lab | RunOptions().variables()
    with ExitStack() as running:

        def started(name, check_seconds=300, **variables):
            return Run(running, environment | variables, name, check_seconds)

        yield started


@pytest.fixture
def monitor():
    """The address of a resource monitor without features, which is enough to start a program."""
    server = grpc.server(ThreadPoolExecutor(1))
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    yield f"127.0.0.1:{port}"
    server.stop(None)


def run_command(run, **connection):
    inputs = {"create": "x", "connection": {"host": "127.0.0.1", "password": PASSWORD} | connection}
    urn = "urn:pulumi:s::p::command:remote:Command::x"
    request = provider_pb2.CreateRequest(urn=urn, properties=encode(inputs))
    return provider_pb2_grpc.ResourceProviderStub(run.channel).Create.future(request)


@pytest.mark.parametrize("name", PLUGINS)
def test_a_plugin_outlives_its_engine_until_the_next_run_ends_it(start, lab, name):
    run = start(name)
    run.kill_engine()
    assert not run.ends_within(1.5)
    orphans.end(lab)
    assert run.ends_within(20)


def test_the_lab_tests_end_only_their_own_plugins(start, tmp_path):
    run = start("command", PULUMI_BACKEND_URL=(tmp_path / "pytest-10" / "state").as_uri())
    run.kill_engine()
    plugins.end_those_of(tmp_path / "pytest-1")
    assert not run.ends_within(0.5)
    plugins.end_those_of(tmp_path / "pytest-10")
    assert run.ends_within(20)


@pytest.mark.parametrize("name", ["docker", "language_host"])
def test_two_plugins_end_at_their_next_check_of_the_engine(start, name):
    run = start(name, check_seconds=0.1)
    assert not run.ends_within(0.5)
    run.kill_engine()
    assert run.ends_within(20)


@pytest.mark.parametrize("name", ["command", "dynamic_provider"])
def test_the_other_two_never_check(start, name):
    run = start(name, check_seconds=0.1)
    run.kill_engine()
    assert not run.ends_within(1.5)


@pytest.mark.parametrize("name", PLUGINS)
def test_a_plugin_ends_when_its_engine_asks(start, name):
    run = start(name)
    os.killpg(run.pid, signal.SIGINT)
    assert run.ends_within(20)
    assert run.engine.stderr.read() == b""


# The dynamic provider waits in Pulumi's own code, as the official plugin does.
@pytest.mark.parametrize("name", ["command", "docker", "language_host"])
def test_a_plugin_ends_whichever_of_its_threads_gets_the_signal(start, name):
    run = start(name)
    assert not run.ends_within(0.5)
    # The language host serves from a child process.
    pid = int(Path(f"/proc/{run.pid}/task/{run.pid}/children").read_text() or run.pid)
    threads = [int(task.name) for task in Path(f"/proc/{pid}/task").iterdir()]
    # Linux prefers the thread whose id it is given.
    os.kill(next(thread for thread in threads if thread != pid), signal.SIGTERM)
    assert run.ends_within(20)


@pytest.mark.parametrize("is_deaf", [False, True])
def test_the_program_is_interrupted_and_then_killed_but_its_host_stays(
    start, monitor, tmp_path, is_deaf
):
    prelude = "signal.signal(signal.SIGINT, signal.SIG_IGN)" * is_deaf
    (tmp_path / "__main__.py").write_text(PROGRAM.format(prelude=prelude))
    os.mkfifo(tmp_path / "fifo")
    run = start("language_host")
    request = language_pb2.RunRequest(
        pwd=str(tmp_path), project="p", stack="s", monitor_address=monitor
    )
    call = language_pb2_grpc.LanguageRuntimeStub(run.channel).Run.future(request)
    with os.fdopen(os.open(tmp_path / "fifo", os.O_RDONLY | os.O_NONBLOCK)) as fifo:
        assert select.select([fifo], [], [], 20)[0], call.result(0)
        assert fifo.readline() == "runs\n"
        run.kill_engine()
        assert select.select([fifo], [], [], 20)[0]
    assert not run.ends_within(1.5)
    assert (tmp_path / "finally").exists() is not is_deaf


@pytest.mark.parametrize("printed", [b"", b"late\n"])
def test_a_command_goes_on_and_its_first_line_of_output_ends_the_plugin(start, printed):
    has_begun, may_answer = threading.Event(), threading.Event()

    def answer(_command):
        has_begun.set()
        may_answer.wait(20)
        return Answer(stdout=printed)

    run = start("command")
    with phone(answer) as served:
        call = run_command(run, port=served.port)
        assert has_begun.wait(20), call.result()
        run.kill_engine()
        assert not run.ends_within(1.5)
        may_answer.set()
        assert run.ends_within(20 if printed else 1.5) is bool(printed)


def test_a_command_whose_call_was_cancelled_does_not_connect_again(start):
    run = start("command")
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(20)
        call = run_command(run, port=server.getsockname()[1], dialErrorLimit=-1)
        with server.accept()[0]:
            call.cancel()
            assert not run.ends_within(0.5)
        assert not select.select([server], [], [], 1.5)[0]
