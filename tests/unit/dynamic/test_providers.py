"""Dynamic providers: what a person reads where one fails."""

from __future__ import annotations

import base64
import os
import subprocess
import sys
import threading
from concurrent import futures
from pathlib import Path
from typing import Any

import dill
import grpc
import pytest
from google.protobuf.empty_pb2 import Empty
from google.protobuf.struct_pb2 import Struct
from pulumi.dynamic import CreateResult
from pulumi.runtime.proto.engine_pb2_grpc import EngineServicer, add_EngineServicer_to_server
from pulumi.runtime.proto.provider_pb2 import (
    CheckRequest,
    ConfigureRequest,
    CreateRequest,
    DeleteRequest,
    DiffRequest,
    ReadRequest,
    UpdateRequest,
)
from pulumi.runtime.proto.provider_pb2_grpc import ResourceProviderStub

from components.dynamic import Provider
from components.pulumi_compat import recorded_inputs
from components.remote.ssh import PhoneError

pytestmark = pytest.mark.integration


ROOT = Path(__file__).parents[3]


def fail(_self: Any, *_arguments: Any) -> Any:
    raise PhoneError("phone-9 does not answer")


class Phone(Provider):
    check = diff = create = read = update = delete = fail


class Smaller(Phone):
    """Has no methods of its own."""


def test_a_providers_error_is_shown_without_a_traceback_or_prefix(stub) -> None:
    props = Struct()
    props["__provider"] = serialized(Smaller())
    for call, request in (
        (stub.Check, CheckRequest(news=props)),
        (stub.Diff, DiffRequest(news=props)),
        (stub.Create, CreateRequest(properties=props)),
        (stub.Read, ReadRequest(properties=props)),
        (stub.Update, UpdateRequest(news=props)),
        (stub.Delete, DeleteRequest(properties=props)),
    ):
        assert call.future(request).exception().details() == "phone-9 does not answer"


CALLS = 24


class Gathering(Provider):
    """Has an answer for nobody before all have asked."""

    everybody = threading.Barrier(CALLS)

    def create(self, props: dict[str, Any]) -> CreateResult:
        self.everybody.wait(timeout=10)
        return CreateResult("here", {})


@pytest.fixture
def stub():
    """The SDK's own provider process."""
    process = subprocess.Popen(
        # The SDK does not flush the line with its port.
        [sys.executable, "-u", "-m", "pulumi.dynamic"],
        env={**os.environ, "PYTHONPATH": os.pathsep.join([str(ROOT), str(Path(__file__).parent)])},
        stdout=subprocess.PIPE,
        text=True,
    )
    assert process.stdout is not None
    try:
        with grpc.insecure_channel(f"127.0.0.1:{int(process.stdout.readline())}") as channel:
            stub: Any = ResourceProviderStub(channel)
            stub.Configure(ConfigureRequest(args=Struct()))
            yield stub
    finally:
        process.kill()
        process.wait()


def test_phones_are_not_waited_for_four_at_a_time(stub) -> None:
    properties = Struct()
    properties["__provider"] = serialized(Gathering())
    # What finds the process with four threads only, as in a run, where plans come first.
    stub.Diff(DiffRequest(olds=properties, news=properties))
    asked = [stub.Create.future(CreateRequest(properties=properties)) for _ in range(CALLS)]
    assert {each.result(timeout=20).id for each in asked} == {"here"}


def test_calls_that_arrive_before_cloudlet_is_imported_do_not_wait_for_each_other(stub) -> None:
    """A refresh begins with all its reads."""
    properties = Struct()
    properties["__provider"] = serialized(Gathering())
    asked = [stub.Create.future(CreateRequest(properties=properties)) for _ in range(CALLS)]
    assert {each.result(timeout=20).id for each in asked} == {"here"}


class Reporting(Provider):
    def read(self, *_):
        raise PhoneError(recorded_inputs()["asked"])

    delete = read


def test_read_and_delete_get_the_recorded_inputs_and_fail_without_a_grpc_prefix(stub):
    outputs, inputs = Struct(), Struct()
    outputs["__provider"], inputs["asked"] = serialized(Reporting()), "two replicas"
    for call, request in (
        (stub.Read, ReadRequest(properties=outputs, inputs=inputs)),
        (stub.Delete, DeleteRequest(properties=outputs, old_inputs=inputs)),
    ):
        assert call.future(request).exception().details() == "two replicas"


class Engine(EngineServicer):
    """Pulumi's engine, as far as it listens to its plugins."""

    def __init__(self) -> None:
        self.logged: list[tuple[str, bool]] = []

    def Log(self, request: Any, context: object) -> Empty:  # noqa: N802  gRPC's name
        del context
        self.logged.append((request.message, request.ephemeral))
        return Empty()


def run_in_a_process(*arguments: str) -> str:
    """What a process with these arguments prints that says something for the moment."""
    program = "from components.dynamic import show; show('page: web: STEP 1/2')"
    command = [sys.executable, "-c", program, *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout


def test_progress_is_shown_by_the_engine_and_not_repeated_under_diagnostics() -> None:
    engine, server = Engine(), grpc.server(futures.ThreadPoolExecutor(max_workers=1))
    add_EngineServicer_to_server(engine, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        assert run_in_a_process(f"127.0.0.1:{port}") == ""
    finally:
        server.stop(None)
    assert engine.logged == [("page: web: STEP 1/2", True)]


@pytest.mark.parametrize("arguments", [[], ["tests/unit"], ["127.0.0.1:9"]])
def test_progress_is_printed_if_no_engine_listens(arguments: list[str]) -> None:
    assert run_in_a_process(*arguments) == "page: web: STEP 1/2\n"


def serialized(provider: Provider) -> str:
    """``provider`` by the name of its class, as the SDK puts it into a resource's inputs."""
    return base64.b64encode(dill.dumps(provider, byref=True)).decode()


def test_outside_of_pulumi_the_error_is_only_raised() -> None:
    with pytest.raises(PhoneError, match="phone-9 does not answer"):
        Phone().create({})
