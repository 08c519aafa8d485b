"""What happens to a request while its service restarts, with the Caddy that phones get."""

import http.client
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import UDPServer

import pytest

from cloudlet.operations.monitoring.page_problems import fault_of
from components.names.proxy import Route
from components.names.site import NO_WAIT_HEADER
from tests.support import loopback, real_caddy
from tests.support.real_caddy import caddy  # noqa: F401  (a fixture)

pytestmark = [pytest.mark.slow, pytest.mark.integration]

# A request for a stopped service waits for 5 s.
LONGER_SECONDS = 7


class Service:
    """Its name resolves only while it has a task, as in Swarm."""

    def __init__(self):
        self.port, self.address, self.received = loopback.free_port(), "", []

    def answer_as_docker(self, request, client, _server):
        query, server = request
        question = query[12 : query.index(0, 12) + 5]
        found = bool(self.address) and b"\7app_web\0\0\1" in question
        record = found and bytes.fromhex("c00c00010001000002580004") + socket.inet_aton(
            self.address
        )
        head = query[:2] + bytes.fromhex(f"81800001{found:04x}00000000")
        server.sendto(head + question + (record or b""), client)

    @contextmanager
    def task(self, address):
        received = self.received

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):
                received.append(self.headers.get_all("Connection"))
                self.send_response(101)
                self.send_header("Connection", "Upgrade")
                self.send_header("Upgrade", "websocket")
                self.end_headers()
                self.wfile.write(self.rfile.readline())

            def do_POST(self):
                received.append(self.rfile.read(int(self.headers["Content-Length"])))
                if self.path == "/crash" or NO_WAIT_HEADER in self.headers:
                    self.close_connection = True
                    return
                self.send_response(200)
                self.send_header("Task", address)
                self.send_header("Content-Length", "0")
                self.end_headers()

        with loopback.serving(ThreadingHTTPServer((address, self.port), Handler)):
            self.address = address
            yield


@pytest.fixture
def service():
    return Service()


@pytest.fixture
def proxy(caddy, tmp_path, service):  # noqa: F811
    @contextmanager
    def run(*, is_public=False, sticky=False):
        common = {"name": "app", "port": service.port, "title": "", "sticky": sticky}
        routes = [
            Route(service="app_api", path="/api", **common),
            Route(service="app_web", **common),
        ]
        with (
            loopback.serving(UDPServer(("127.0.0.1", 0), service.answer_as_docker)) as dns,
            real_caddy.proxy(caddy, tmp_path, routes, dns, is_public=is_public) as port,
        ):
            yield port

    return run


def post(port, path="/", headers=()):
    with closing(http.client.HTTPConnection("127.0.0.1", port, 20)) as connection:
        connection.request(
            "POST", path, b"order", {"X-Forwarded-For": "127.0.1.1", **dict(headers)}
        )
        response = connection.getresponse()
        return response.status, response.headers["Task"]


@pytest.mark.parametrize("kind", [{}, {"is_public": True}, {"sticky": True}], ids=str)
def test_an_upload_waits_for_a_service_without_a_name_and_arrives_once(proxy, service, kind):
    with proxy(**kind) as port, ThreadPoolExecutor() as pool:
        answer = pool.submit(post, port)
        time.sleep(LONGER_SECONDS)
        with service.task("127.0.0.2"):
            assert answer.result() == (200, "127.0.0.2")
    assert service.received == [b"order"]


@pytest.mark.parametrize("is_public", [False, True])
def test_a_task_that_is_about_to_stop_gets_no_more_requests(proxy, service, is_public):
    with proxy(is_public=is_public) as port, service.task("127.0.0.2"):
        assert post(port) == (200, "127.0.0.2")
        with service.task("127.0.0.3"):
            assert post(port) == (200, "127.0.0.3")


def test_a_websocket_stays_open(proxy, service):
    request = b"GET / HTTP/1.1\nHost: 127.0.0.1\nConnection: Upgrade\nUpgrade: websocket\n\n"
    with (
        proxy() as port,
        service.task("127.0.0.2"),
        socket.create_connection(("127.0.0.1", port), 20) as client,
        client.makefile("rb") as answer,
    ):
        client.sendall(request)
        assert b" 101 " in answer.readline()
        http.client.parse_headers(answer)
        client.sendall(b"hello\n")
        assert answer.readline() == b"hello\n"
    assert service.received == [["Upgrade"]]


def test_an_upload_that_a_task_has_received_is_not_repeated(proxy, service):
    with proxy() as port, service.task("127.0.0.2"):
        assert post(port, "/crash") == (502, None)
    assert service.received == [b"order"]


def test_a_stopped_service_gets_its_error_soon_and_the_other_paths_still_wait(
    proxy, service, tmp_path
):
    with proxy() as port, ThreadPoolExecutor() as pool:
        (tmp_path / "stopped").mkdir()
        (tmp_path / "stopped/app_api").touch()
        other = pool.submit(post, port)
        assert post(port, "/api/orders") == (502, None)
        time.sleep(LONGER_SECONDS - 5)
        with service.task("127.0.0.2"):
            assert other.result() == (200, "127.0.0.2")


def test_status_gets_the_error_of_a_dead_service_in_time(proxy, service):
    with proxy() as port:
        fault = fault_of(
            f"http://127.0.0.1:{port}", lambda at: socket.create_connection(("127.0.0.1", at), 15)
        )
        assert fault == "it reports the error 502"
        with service.task("127.0.0.2"):
            assert post(port, headers={NO_WAIT_HEADER: "1"}) == (200, "127.0.0.2")
