"""What our stand-ins for Pulumi's plugins have in common."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from google.protobuf import struct_pb2

from cloudlet.toolchain.stand_ins.plugin import answers
from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog
from cloudlet.toolchain.stand_ins.plugin.properties import (
    UNKNOWN,
    Secret,
    decode,
    encode,
    has_secret,
    has_unknown,
)
from components.project import run_options

SECRET = {"4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270"}
OUTPUT = {"4dabf18193072939515e22adb298388d": "d0e6a833031e9bbcd3f4e8bde6ca49a4"}
PLUGIN = """
import os, time
from cloudlet.toolchain.stand_ins.plugin import lifetime
lifetime.end_on_signal(lambda: print("last", flush=True))
# The signal may come during this write, and a handler cannot print into a buffer that is in use.
os.write(1, b"up\\n")
# As gRPC's server waits: Python misses a signal that comes just before an endless wait.
while True:
    time.sleep(0.1)
"""


def test_properties_survive_the_wire() -> None:
    values = {
        "secret": Secret({"a": [1.5, True, "x"]}),
        "unknown": UNKNOWN,
        "later": Secret(UNKNOWN),
        "list": [{"a": "b"}, UNKNOWN],
    }
    assert decode(encode(values)) == values


def test_a_null_is_as_good_as_left_out_even_a_secret_one() -> None:
    assert decode(encode({"a": None, "b": {"c": None}, "d": Secret(None)})) == {"b": {}}


def test_nulls_are_kept_where_they_are_asked_for() -> None:
    values = {"a": None, "b": {"c": None}, "d": Secret(None)}
    assert decode(encode(values), nulls=True) == values


def test_whole_numbers_are_whole() -> None:
    (port,) = decode(encode({"port": 22})).values()
    assert (port, type(port)) == (22, int)


def test_an_output_s_markers_are_understood() -> None:
    struct = struct_pb2.Struct()
    struct.update(
        {
            "known": {**OUTPUT, "value": "v"},
            "unknown": OUTPUT,
            "secret": {**OUTPUT, "value": "v", "secret": True},
            "old secret": {**SECRET, "value": "v"},
        }
    )
    assert decode(struct) == {
        "known": "v",
        "unknown": UNKNOWN,
        "secret": Secret("v"),
        "old secret": Secret("v"),
    }


def test_what_is_unknown_or_secret_is_found_at_any_depth() -> None:
    value = {"a": [{"b": Secret([UNKNOWN])}]}
    assert has_unknown(value)
    assert has_secret(value)
    assert not has_unknown({"a": [Secret("x")]})
    assert not has_secret({"a": [UNKNOWN, "x"]})


def test_a_resource_s_type_is_its_own_and_not_its_parent_s() -> None:
    assert answers.resource_type("urn:pulumi:s::p::a:b:Parent$c:d:Child::name") == "c:d:Child"
    assert answers.resource_type("urn:pulumi:s::p::c:d:Child::name") == "c:d:Child"


@pytest.mark.parametrize("watched", [True, False])
def test_a_stand_in_says_once_that_it_is_one_where_somebody_watches(
    monkeypatch: pytest.MonkeyPatch, watched: bool
) -> None:
    """Without a terminal it would be a line of the log, in every run."""
    if not watched:
        monkeypatch.setenv(run_options.VARIABLE, json.dumps({"is_redirected": True}))
    said: list[str] = []
    log = EngineLog(None)
    monkeypatch.setattr(log, "status", said.append)
    log.introduce("pulumi-resource-x")
    log.introduce("pulumi-resource-x")
    assert [line.partition(":")[0] for line in said] == ["pulumi-resource-x"] * watched


@contextmanager
def _plugin() -> Iterator[subprocess.Popen[str]]:
    """A plugin that only waits."""
    root = str(Path(__file__).parents[4])
    process = subprocess.Popen(
        [sys.executable, "-c", PLUGIN], cwd=root, stdout=subprocess.PIPE, text=True
    )
    assert process.stdout is not None
    with process, process.stdout:
        assert process.stdout.readline() == "up\n"
        try:
            yield process
        finally:
            process.kill()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.integration
def test_a_plugin_that_is_asked_to_end_does_what_remains_and_ends_quietly(
    number: signal.Signals,
) -> None:
    with _plugin() as process:
        process.send_signal(number)
        assert process.communicate(timeout=10)[0] == "last\n"
        assert process.returncode == 0


UNWINDS = """
import signal
from cloudlet.toolchain.stand_ins.plugin import lifetime
lifetime.end_on_signal(lambda: print("last"))
with lifetime.unwinding_first():
    try:
        {}
    finally:
        print("finally")
signal.raise_signal(signal.SIGINT)
"""


@pytest.mark.parametrize(
    ("line", "printed"),
    [
        ("signal.raise_signal(signal.SIGINT); print('goes on')", "finally\nlast\n"),
        ("pass", "finally\nlast\n"),
        ("signal.signal(signal.SIGINT, lambda *_: print('own'))", "finally\nown\n"),
    ],
    ids=["in the program", "after the program", "with the user's own handler"],
)
@pytest.mark.integration
def test_an_interrupt_runs_a_programs_finally_before_the_plugin_ends(line, printed) -> None:
    command = [sys.executable, "-c", UNWINDS.format(line)]
    root = Path(__file__).parents[4]
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout, done.stderr) == (0, printed, "")
