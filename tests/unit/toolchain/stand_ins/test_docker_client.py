"""How the docker stand-in reaches an Engine, and what it says when it cannot."""

from __future__ import annotations

import json
import socketserver
import threading
from collections.abc import Iterator
from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from pulumi.runtime.proto import provider_pb2

from cloudlet.toolchain.stand_ins.docker.client import Client, filters
from cloudlet.toolchain.stand_ins.docker.errors import ApiError, PluginError
from cloudlet.toolchain.stand_ins.docker.objects import Configs, Manager, Networks, Secrets
from cloudlet.toolchain.stand_ins.docker.server import Server
from cloudlet.toolchain.stand_ins.docker.services import ServiceManager
from cloudlet.toolchain.stand_ins.docker.transport import Address, EngineConnection, parse_address
from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog
from cloudlet.toolchain.stand_ins.plugin.properties import encode
from components.remote import docker_ssh

TYPES = {
    "network": "docker:index/network:Network",
    "secret": "docker:index/secret:Secret",
    "config": "docker:index/serviceConfig:ServiceConfig",
    "service": "docker:index/service:Service",
}
DROPPED = ("network", "secret", "config")
# Enough of each type, as Docker's answer and as Pulumi's inputs.
OBJECT = {
    "Id": "x",
    "ID": "x",
    "Name": "n",
    "Driver": "overlay",
    "Spec": {
        "Name": "n",
        "EndpointSpec": {"Mode": "vip"},
        "TaskTemplate": {"ContainerSpec": {"Image": "web"}},
    },
    "Version": {"Index": 1},
}
INPUTS = {"name": "n", "data": "aGFsbG8=", "taskSpec": {"containerSpec": {"image": "web"}}}
NO_LEADER = (503, {"message": "The swarm does not have a leader"})


class _Engine(socketserver.ThreadingUnixStreamServer):
    """Answers by method and path, or by path alone, and counts what it was asked."""

    daemon_threads = True

    def __init__(self, path: Path) -> None:
        self.answers: dict[str, tuple[int, Any]] = {}
        self.asked: list[str] = []
        self.connections = 0
        super().__init__(str(path), _Handler)


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: _Engine  # pyright: ignore[reportIncompatibleVariableOverride]

    def setup(self) -> None:
        super().setup()
        self.server.connections += 1

    def handle(self) -> None:
        # The tests of timeouts close the connection before the answer.
        with suppress(ConnectionError):
            super().handle()

    def _answer(self) -> None:
        length = int(self.headers.get("Content-Length") or 0)
        self.rfile.read(length)
        self.server.asked.append(f"{self.command} {self.path}")
        path = self.path.partition("?")[0].removeprefix("/v1.45")
        answers = self.server.answers
        status, body = answers.get(f"{self.command} {path}", answers.get(path, (200, None)))
        data = json.dumps(body).encode() if body is not None else b""
        self.send_response(status)
        self.send_header("Api-Version", "1.45")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_DELETE = _answer  # noqa: N815

    def address_string(self) -> str:
        return "test"

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002
        """Says nothing."""


@pytest.fixture
def socket_path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Not in `tmp_path`, which has the test's name: a socket's path has at most 107 bytes."""
    return tmp_path_factory.mktemp("engine") / "docker.sock"


@pytest.fixture
def engine(socket_path: Path) -> Iterator[_Engine]:
    with _Engine(socket_path) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True)
        thread.start()
        yield server
        server.shutdown()


@pytest.fixture
def client(engine: _Engine, socket_path: Path) -> Iterator[Client]:
    path = str(socket_path)
    client = Client(Address(url=f"unix://{path}", socket_path=path))
    yield client
    client.close()


class _Plugin:
    """Calls the plugin as Pulumi does, for the object `x`. A failed call raises PluginError."""

    def __init__(self, path: Path, **config: Any) -> None:
        self.is_awaited = True
        self.server = Server(version="5.1.0", log=EngineLog(None))
        args = encode({"host": f"unix://{path}", "context": "", **config})
        self._call("Configure", args=args)

    def create(self, kind: str) -> str:
        return self._call("Create", urn=self._urn(kind), properties=encode(INPUTS)).id

    def read(self, kind: str) -> str:
        return self._call("Read", urn=self._urn(kind), id="x").id

    def update(self, kind: str) -> None:
        self._call("Update", urn=self._urn(kind), id="x", news=encode(INPUTS))

    def delete(self, kind: str) -> None:
        self._call("Delete", urn=self._urn(kind), id="x")

    def _urn(self, kind: str) -> str:
        return f"urn:pulumi:s::p::{TYPES[kind]}::n"

    def _call(self, method: str, **fields: Any) -> Any:
        def abort(_code: Any, message: str) -> None:
            raise PluginError(message)

        context = SimpleNamespace(abort=abort, is_active=lambda: self.is_awaited)
        request = getattr(provider_pb2, f"{method}Request")(**fields)
        return getattr(self.server, method)(request, context)


@pytest.fixture
def plugin(engine: _Engine, socket_path: Path, clock) -> Iterator[_Plugin]:
    for kind in TYPES:
        engine.answers[f"/{kind}s/create"] = engine.answers[f"/{kind}s/x"] = (200, OBJECT)
    engine.answers["/distribution/web/json"] = (404, {"message": "no such image"})
    plugin = _Plugin(socket_path)
    yield plugin
    plugin.server.close()


def test_requests_share_a_connection_and_speak_the_engine_s_version(
    engine: _Engine, client: Client
) -> None:
    engine.answers["/tasks"] = (200, [1])
    assert client.get("/tasks", filters(service=["s"])) == [1]
    assert client.get("/tasks") == [1]
    assert engine.connections == 1
    assert engine.asked[0] == "GET /_ping"
    assert engine.asked[1] == "GET /v1.45/tasks?filters=%7B%22service%22%3A+%5B%22s%22%5D%7D"


def test_the_engine_s_own_error_is_passed_on(engine: _Engine, client: Client) -> None:
    message = "rpc error: code = InvalidArgument desc = secret is\n in use"
    engine.answers["/secrets/x"] = (400, {"message": message})
    with pytest.raises(ApiError, match=r"^rpc error: .* desc = secret is in use$") as caught:
        client.delete("/secrets/x")
    assert caught.value.status == 400


def test_as_with_the_official_plugin_only_a_network_may_be_missing_at_its_removal(
    engine: _Engine, client: Client
) -> None:
    for kind in ("secret", "network"):
        engine.answers[f"/{kind}s/x"] = (404, {"message": f"{kind} x not found"})
    with pytest.raises(ApiError, match="secret x not found"):
        Secrets().delete(client, "x", {})
    Networks().delete(client, "x", {})
    assert "GET /v1.45/networks/x" in engine.asked


def test_as_with_the_official_plugin_a_network_in_use_is_awaited_for_two_seconds(
    engine: _Engine, client: Client, clock
) -> None:
    engine.answers["GET /networks/x"] = (200, OBJECT)
    engine.answers["DELETE /networks/x"] = (400, {"message": "network x is in use by service y"})
    with pytest.raises(ApiError, match="in use by"):
        Networks().delete(client, "x", {})
    assert clock.now == 2


def test_an_engine_that_is_not_there_is_named(tmp_path: Path) -> None:
    path = str(tmp_path / "none.sock")
    client = Client(Address(url=f"unix://{path}", socket_path=path))
    with pytest.raises(PluginError, match=r"none\.sock: no such file or directory; check that"):
        client.get("/tasks")


@pytest.mark.integration
def test_what_ssh_says_is_in_the_error() -> None:
    command = ("sh", "-c", "echo 'ssh: connect to host h: Connection refused' >&2; exit 255")
    client = Client(Address(url="ssh://u@h", command=command))
    with pytest.raises(PluginError) as caught:
        client.get("/tasks")
    assert str(caught.value) == (
        "error during connect: cannot reach the Docker Engine at ssh://u@h: ssh: connect to host "
        "h: Connection refused; check that the host is on, that sshd answers and that Docker runs "
        "there"
    )


def test_the_ssh_command_is_docker_s_own() -> None:
    address = parse_address("ssh://cloudlet@phone:2201", ["-i", "key file"])
    assert address.command == (
        *("ssh", "-l", "cloudlet", "-p", "2201", "-i", "key file"),
        *("-o", "ConnectTimeout=30", "-o", "BatchMode=yes", "-T", "--", "phone"),
        *("docker", "system", "dial-stdio"),
    )


@pytest.mark.parametrize(
    ("manager", "kind"),
    [
        (Networks(), "networks"),
        (Secrets(), "secrets"),
        (Configs(), "configs"),
        (ServiceManager({}), "services"),
    ],
)
def test_a_name_that_is_taken_is_refused_in_docker_s_words_and_nothing_is_touched(
    engine: _Engine, client: Client, manager: Manager, kind: str
) -> None:
    engine.answers[f"/{kind}/create"] = (409, {"message": "n already exists"})
    engine.answers[f"/{kind}"] = (200, [{"ID": "c", "Name": "n", "Spec": {"Name": "n"}}])
    engine.answers["/distribution/web/json"] = (404, {"message": "no such image"})
    task = {"containerSpec": {"image": "web"}}
    values = {"name": "n", "data": "aGFsbG8=", "taskSpec": task}
    with pytest.raises(ApiError, match=r"^n already exists$"):
        manager.create(client, values)
    assert not [asked for asked in engine.asked if asked.startswith("DELETE")]


@pytest.mark.integration
def test_as_with_the_official_plugin_a_connection_is_tried_once(tmp_path: Path) -> None:
    script = f"echo >>{tmp_path}/tries; echo 'kex_exchange_identification: closed' >&2"
    client = Client(Address(url="ssh://u@h", command=("sh", "-c", script)))
    with pytest.raises(PluginError, match="kex_exchange_identification"):
        client.get("/tasks")
    assert (tmp_path / "tries").read_text() == "\n"


def test_a_connection_that_the_engine_has_closed_is_replaced(
    engine: _Engine, client: Client, monkeypatch
) -> None:
    closed = threading.Event()
    monkeypatch.setattr(_Handler, "timeout", 0.2)
    monkeypatch.setattr(engine, "close_request", lambda ended: (ended.close(), closed.set()))
    engine.answers["/tasks"] = (200, [1])
    assert client.get("/tasks") == [1]
    assert closed.wait(10)
    monkeypatch.setattr(_Handler, "timeout", None)
    assert client.get("/tasks") == [1]


def test_the_first_request_waits_longer_than_ssh_may_search_for_a_slow_manager(
    engine: _Engine, client: Client, monkeypatch
) -> None:
    limits, exchange = [], EngineConnection.exchange

    def timed(connection, *request):
        limits.append(request[-1])
        return exchange(connection, *request)

    monkeypatch.setattr(EngineConnection, "exchange", timed)
    engine.answers["/tasks"] = (200, [])
    client.get("/tasks")
    assert limits[0] > docker_ssh.CONNECT_TIMEOUT_SECONDS


def test_a_request_after_one_without_an_answer_works(
    engine: _Engine, client: Client, monkeypatch
) -> None:
    engine.answers["/tasks"] = (200, [1])
    over = threading.Event()
    monkeypatch.setattr(_Handler, "do_POST", lambda _self: over.wait(10))
    with pytest.raises(PluginError, match="no answer within"):
        client.post("/services/create", None, limit=0.05)
    assert client.get("/tasks") == [1]
    over.set()


@pytest.mark.parametrize("kind", DROPPED)
def test_as_with_the_official_plugin_a_refused_read_is_a_deletion(engine, plugin, kind) -> None:
    assert plugin.read(kind) == "x"
    engine.answers[f"/{kind}s/x"] = NO_LEADER
    assert plugin.read(kind) == ""


@pytest.mark.parametrize("kind", DROPPED)
def test_as_with_the_official_plugin_a_lost_connection_in_a_read_is_a_deletion(
    plugin, monkeypatch, kind
) -> None:
    assert plugin.read(kind) == "x"
    monkeypatch.setattr(_Handler, "do_GET", lambda self: setattr(self, "close_connection", True))
    # The second read fails already when it connects again.
    assert [plugin.read(kind), plugin.read(kind)] == ["", ""]


def test_a_service_that_cannot_be_read_stays_in_the_state(engine, plugin) -> None:
    engine.answers["/services/x"] = engine.answers["/services"] = NO_LEADER
    with pytest.raises(PluginError, match="does not have a leader"):
        plugin.read("service")


@pytest.mark.parametrize("kind", TYPES)
def test_an_engine_that_has_never_answered_deletes_nothing(tmp_path, clock, kind) -> None:
    plugin = _Plugin(tmp_path / "none.sock")
    for call in (plugin.read, plugin.delete):
        with pytest.raises(PluginError, match="cannot reach the Docker Engine"):
            call(kind)


def test_a_read_for_which_the_official_plugin_would_still_wait_is_no_deletion(
    plugin, monkeypatch
) -> None:
    def time_out(*_arguments: Any) -> None:
        raise TimeoutError

    assert plugin.read("secret") == "x"
    monkeypatch.setattr(EngineConnection, "getresponse", time_out)
    with pytest.raises(PluginError, match="no answer within"):
        plugin.read("secret")


def test_as_with_the_official_plugin_a_network_that_cannot_be_read_is_not_removed(
    engine, plugin
) -> None:
    engine.answers["GET /networks/x"] = NO_LEADER
    plugin.delete("network")
    assert "DELETE /v1.45/networks/x" not in engine.asked


@pytest.mark.parametrize(
    ("kind", "pause"), [("network", [2]), ("service", [2]), ("secret", []), ("config", [])]
)
def test_as_with_the_official_plugin_pulumi_learns_late_of_a_new_network_or_service(
    engine, plugin, clock, kind, pause
) -> None:
    before_pause = []
    clock.on_sleep = lambda: before_pause.append(engine.asked[-1])
    assert plugin.create(kind) == "x"
    assert (clock.sleeps, before_pause) == (pause, [f"POST /v1.45/{kind}s/create"] * len(pause))


def test_as_with_the_official_plugin_pulumi_learns_late_of_an_update(engine, plugin, clock) -> None:
    before_pause = []
    clock.on_sleep = lambda: before_pause.append(engine.asked[-1])
    plugin.update("service")
    assert (clock.sleeps, before_pause) == ([2], ["POST /v1.45/services/x/update?version=1"])


def test_docker_gets_no_further_request_of_a_killed_run(engine, plugin, clock) -> None:
    engine.answers["DELETE /networks/x"] = (400, {"message": "x has active endpoints"})
    clock.on_sleep = lambda: setattr(plugin, "is_awaited", False)
    plugin.delete("network")
    assert engine.asked.count("DELETE /v1.45/networks/x") == 1
