"""A sticky hostname with the Caddy that phones get."""

import http.client
import socket
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from socketserver import UDPServer

import pytest

from components.names.proxy import Route
from tests.support import loopback, real_caddy
from tests.support.real_caddy import caddy  # noqa: F401  (a fixture)

pytestmark = [pytest.mark.slow, pytest.mark.integration]

REPLICAS = ["127.0.0.2", "127.0.0.3"]


def answer_as_docker(request, client, _server):
    query, server = request
    question = query[12 : query.index(0, 12) + 5]
    REPLICAS.reverse()
    found = REPLICAS if question == b"\5tasks\7app_web\0\0\1\0\1" else []
    records = (bytes.fromhex("c00c00010001000002580004") + socket.inet_aton(it) for it in found)
    head = query[:2] + bytes.fromhex(f"81800001{len(found):04x}00000000")
    server.sendto(head + question + b"".join(records), client)


class Replica(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Replica", self.server.server_address[0])
        self.end_headers()


@contextmanager
def proxy(program, folder, upstream, *, is_public):
    routes = [Route(name="app", service="app_web", port=upstream, title="", sticky=True)]
    with (
        loopback.serving(UDPServer(("127.0.0.1", 0), answer_as_docker)) as dns,
        real_caddy.proxy(program, folder, routes, dns, is_public=is_public) as port,
    ):
        yield port


@pytest.mark.parametrize("is_public", [False, True])
def test_a_client_keeps_its_replica_by_cookie_or_else_by_address(caddy, tmp_path, is_public):  # noqa: F811
    def ask(client, cookie=""):
        address = f"127.0.1.{client}"
        source = ("127.0.0.1" if is_public else address, 0)
        with closing(http.client.HTTPConnection("127.0.0.1", port, 30, source)) as connection:
            connection.request("GET", "/", headers={"X-Forwarded-For": address, "Cookie": cookie})
            return connection.getresponse().headers

    with (
        loopback.serving(HTTPServer((REPLICAS[0], 0), Replica)) as upstream,
        loopback.serving(HTTPServer((REPLICAS[1], upstream), Replica)),
        proxy(caddy, tmp_path, upstream, is_public=is_public) as port,
    ):
        first = {client: ask(client) for client in range(1, 30)}
        assert {it["Replica"] for it in first.values()} == {*REPLICAS}
        for client, it in first.items():
            assert ask(client)["Replica"] == it["Replica"]
            assert ask(99, it["Set-Cookie"].partition(";")[0])["Replica"] == it["Replica"]


@pytest.mark.parametrize("is_public", [False, True])
def test_a_client_leaves_a_dead_replica_that_is_still_in_dns(caddy, tmp_path, is_public):  # noqa: F811
    def ask(cookie=""):
        with closing(http.client.HTTPConnection("127.0.0.1", port, 30)) as connection:
            headers = {"X-Forwarded-For": "127.0.1.1", "Cookie": cookie}
            connection.request("GET", "/", headers=headers)
            return connection.getresponse().headers

    one = HTTPServer((REPLICAS[0], 0), Replica)
    other = HTTPServer((REPLICAS[1], one.server_port), Replica)
    servers = {server.server_address[0]: server for server in (one, other)}
    with (
        loopback.serving(one) as upstream,
        loopback.serving(other),
        proxy(caddy, tmp_path, upstream, is_public=is_public) as port,
    ):
        first = ask()
        dead = servers.pop(first["Replica"])
        dead.shutdown()
        dead.server_close()
        assert ask(first["Set-Cookie"].partition(";")[0])["Replica"] in servers
        assert ask()["Replica"] in servers
