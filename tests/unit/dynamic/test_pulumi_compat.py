"""The patches still fit Pulumi's SDK, and leave a user's own resources alone."""

from __future__ import annotations

import asyncio
import inspect
import re
from collections.abc import Coroutine
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pulumi
import pytest
from google.protobuf.json_format import MessageToDict
from pulumi.runtime import resource, rpc, settings, stack
from pulumi.runtime.proto import resource_pb2
from pulumi_command import _utilities

from components import pulumi_compat

ROOT = Path(__file__).parents[3]
# Any release of the SDK may rename these. Look for a public way before you add one.
PRIVATE_NAMES = {
    "_CallbackServicer",
    "_ErrorAlreadyReported",
    "_get_stack_trace",
    "_monitor",
    "_props",
    "_servicers",
    "_transformations",
    "_transforms",
}
# An attribute, a module, a key of `vars`, or an imported name.
PRIVATE = re.compile(r"""(?:(?<!self)\.|["']|\bimport (?:\(\s*)?(?:\w+,\s+)*)(_[a-zA-Z]\w*)""")


def is_defined(name, source):
    return re.search(rf"^(class )?{name}\b", source, re.MULTILINE)


def test_only_one_module_uses_private_names_of_pulumi_or_reads_the_call_stack():
    files = (it for top in ("cloudlet", "components") for it in (ROOT / top).rglob("*.py"))
    texts = {it: it.read_text() for it in files}
    own = texts.pop(ROOT / "components/pulumi_compat.py")
    # The other names belong to Python's standard library and dill.
    assert {*PRIVATE.findall(own)} == PRIVATE_NAMES | {"_max_workers", "_dill", "_create_code"}
    users = (it for it in texts.values() if "import pulumi" in it or "from pulumi" in it)
    used = {name for it in users for name in PRIVATE.findall(it) if not is_defined(name, it)}
    assert used <= {"_exit", "_run_exitfuncs"}
    for word, count in {"currentframe(": 2, "_getframe": 0, "inspect.stack": 0}.items():
        assert own.count(word) == count
        assert [file for file, it in texts.items() if word in it] == []


def test_this_sdk_keeps_its_open_work_where_the_patch_waits_for_it():
    assert isinstance(settings.SETTINGS.rpc_manager.rpcs, list)
    assert isinstance(pulumi_compat._outputs(), set)
    assert "FIRST_COMPLETED" in inspect.getsource(stack.wait_for_rpcs), "is the patch still needed?"


def test_a_users_debug_line_reaches_the_engine_and_the_sdks_line_does_not(monkeypatch, outputs):
    sent = []
    engine = SimpleNamespace(Log=lambda line: sent.append(line.message))
    monkeypatch.setattr(pulumi.log, "get_engine", lambda: engine)
    monkeypatch.setattr(stack, "log", pulumi.log)
    monkeypatch.setattr(settings.SETTINGS, "rpc_manager", type(settings._get_rpc_manager())())

    async def program(patched):
        if patched:
            pulumi_compat.speed_up_program()
        pulumi.log.debug("mine")
        # Other tests leave outputs that never end.
        await stack.wait_for_rpcs(await_all_outstanding_tasks=False)

    run(program(patched=False))
    assert len(sent) > 1
    sent.clear()
    run(program(patched=True))
    assert sent == ["mine"]


def test_a_users_resource_keeps_its_source_position():
    class Made:
        """The SDK looks for the caller of three constructors."""

        def __init__(self, depth=3):
            self.frames = Made(depth - 1).frames if depth else resource._get_stack_trace().frames

    with pulumi_compat.without_source_positions():
        assert not Made().frames
    assert Made().frames
    assert "_get_stack_trace()" in inspect.getsource(resource.register_resource)


def test_a_program_runs_without_the_private_names_that_the_patches_for_speed_use(monkeypatch):
    monkeypatch.delattr(resource, "_get_stack_trace")
    monkeypatch.setattr(settings, "SETTINGS", SimpleNamespace())
    monkeypatch.setattr(settings, "get_monitor", SimpleNamespace)
    ran = []

    async def program():
        pulumi_compat.speed_up_program()
        with pulumi_compat.starting_providers(), pulumi_compat.without_source_positions():
            await pulumi_compat._await_outputs()
            ran.append("block")

    run(program())
    assert ran == ["block"]


def test_a_provider_fails_if_the_sdk_hides_the_recorded_inputs(monkeypatch):
    monkeypatch.setattr(pulumi_compat, "_provider_process", object)
    with pytest.raises(RuntimeError, match="this version of the package pulumi"):
        pulumi_compat.recorded_inputs()


def test_the_providers_are_asked_for_before_the_block_and_awaited_after_it(monkeypatch):
    seen = []
    call = SimpleNamespace(exception=lambda: seen.append("awaited"))
    invoke = SimpleNamespace(future=lambda it: seen.append((it.tok, it.version)) or call)
    monkeypatch.setattr(settings, "get_monitor", lambda: SimpleNamespace(Invoke=invoke))
    with pulumi_compat.starting_providers():
        seen.append("block")
    # With another version, the engine would start the plugin a second time.
    command = ("command:index:nothing", _utilities.get_version())
    assert seen == [("pulumi-python:index:nothing", ""), command, "block", "awaited", "awaited"]
    assert '"pulumi-python:' in inspect.getsource(pulumi.dynamic.Resource)


@pytest.fixture
def monitor(monkeypatch):
    """The engine's side of a preview."""
    monitor = SimpleNamespace(RegisterResource=None, ReadResource=None)
    monkeypatch.setattr(settings, "get_monitor", lambda: monitor)
    monkeypatch.setattr(settings, "get_root_resource", object)
    monkeypatch.setattr(settings, "is_dry_run", lambda: True)
    monkeypatch.setattr(settings, "monitor_supports_feature", lambda _: True)
    monkeypatch.setattr(pulumi_compat, "_fail_dependents", lambda: None)
    return monitor


@pytest.mark.parametrize(
    ("asked", "answered", "expected"),
    [("web", "", "web"), ("web", "f00d", "f00d"), (rpc.UNKNOWN, "", "")],
)
def test_a_preview_knows_the_id_of_a_resource_that_it_reads(monitor, asked, answered, expected):
    monitor.ReadResource = lambda _: resource_pb2.ReadResourceResponse(id=answered)
    pulumi_compat.begin_program()
    assert monitor.ReadResource(resource_pb2.ReadResourceRequest(id=asked)).id == expected


@pytest.mark.parametrize(
    ("type_", "unknown"),
    [
        ("command:remote:Command", rpc.UNKNOWN),
        ("docker:index/secret:Secret", rpc.wrap_rpc_secret(rpc.UNKNOWN)),
        ("pulumi-python:dynamic/cloudlet:Drain", rpc.wrap_rpc_secret(rpc.UNKNOWN)),
    ],
)
def test_a_preview_unmarks_only_a_commands_unknown_connection(monitor, type_, unknown):
    sent = []
    monitor.RegisterResource = lambda it: sent.append(it) or resource_pb2.RegisterResourceResponse()

    def inputs(unknown, known):
        return {"connection": unknown, "spec": {"env": [unknown, known, {}]}, "stdin": known}

    async def program():
        pulumi_compat.begin_program()
        secrets = map(pulumi.Output.secret, (pulumi.UNKNOWN, "password"))
        given = await rpc.serialize_properties(inputs(*secrets), {})
        monitor.RegisterResource(resource_pb2.RegisterResourceRequest(type=type_, object=given))

    run(program())
    expected = inputs(*map(rpc.wrap_rpc_secret, (rpc.UNKNOWN, "password")))
    expected["connection"] = unknown
    assert [MessageToDict(it.object) for it in sent] == [expected]


SERVICE = "docker:index/service:Service"
ROLLOUT = "pulumi-python:dynamic/cloudlet:Rollout"


@pytest.mark.parametrize(
    "left",
    [
        [],
        [{"urn": "removed", "type": SERVICE}],
        [{"urn": "declared", "type": SERVICE, "delete": True}],
        [{"urn": "declared", "type": ROLLOUT, "delete": True}],
        [{"urn": "of an own program", "type": "random:index:Id", "delete": True}],
    ],
)
def test_a_deletion_that_has_failed_is_noted_although_the_engine_answers(
    monitor, monkeypatch, left
):
    saved = [
        {"urn": "declared", "type": SERVICE},
        {"urn": "read", "type": "docker:index/network:Network", "external": True},
        {"urn": "default", "type": "pulumi:providers:command"},
        *left,
    ]
    noted = []
    monitor.RegisterResource = lambda _: resource_pb2.RegisterResourceResponse(urn="declared")
    monitor.SignalAndWaitForShutdown = lambda _: None
    monkeypatch.setattr(pulumi_compat.saved_state, "resources_now", lambda *_: saved)
    monkeypatch.setattr(pulumi_compat.notes, "begin", lambda _: None)
    monkeypatch.setattr(pulumi_compat.notes, "add", lambda *note: noted.append(note))
    pulumi_compat._wrap_registration()
    pulumi_compat._note_success()
    monitor.RegisterResource(resource_pb2.RegisterResourceRequest(type=SERVICE))
    monitor.SignalAndWaitForShutdown(None)
    # The record is concluded as soon as the success is noted.
    assert noted == [("undeleted", *(it["urn"] for it in left)), ("succeeded",)]


def run(program: Coroutine[Any, Any, None]) -> None:
    """As ``asyncio.run``, which would leave the other tests without an event loop."""
    with closing(asyncio.new_event_loop()) as loop:
        loop.run_until_complete(program)


@pytest.fixture
def outputs(monkeypatch: pytest.MonkeyPatch) -> set[Any]:
    known: set[Any] = set()
    monkeypatch.setattr(pulumi_compat, "_outputs", lambda: known)
    return known


def test_the_patch_waits_until_every_output_is_ready(outputs: set[Any]) -> None:
    ready: list[str] = []

    async def later(name: str, steps: int) -> None:
        for _ in range(steps):
            await asyncio.sleep(0)
        if name == "first":
            outputs.add(made("made by first", 3))
        ready.append(name)

    def made(name: str, steps: int) -> asyncio.Future[None]:
        output = asyncio.ensure_future(later(name, steps))
        output.add_done_callback(outputs.discard)
        return output

    async def program() -> None:
        outputs.update({made("first", 1), made("last", 9)})
        await pulumi_compat._await_outputs()

    run(program())
    assert ready == ["first", "made by first", "last"]


def test_a_failed_output_ends_the_wait_though_others_are_never_ready(outputs: set[Any]) -> None:
    async def fails() -> None:
        raise ValueError

    async def program() -> None:
        outputs.update({asyncio.ensure_future(fails()), asyncio.get_running_loop().create_future()})
        await asyncio.wait_for(pulumi_compat._await_outputs(), 10)

    run(program())
    assert len(outputs) == 2
