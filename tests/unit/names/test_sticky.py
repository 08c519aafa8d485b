"""A sticky hostname with the Caddy that phones get. The simulator has an older one."""

import http.client
import re
import shutil
import socket
import subprocess
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from socketserver import UDPServer

import pytest

from components.names import site
from components.names.proxy import Route
from tests.support import loopback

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


@pytest.fixture(scope="module")
def caddy(tmp_path_factory):
    folder = tmp_path_factory.mktemp("caddy") / "env"
    micromamba = shutil.which("micromamba") or pytest.skip("micromamba is not installed")
    subprocess.run(
        [micromamba, "create", "-yqp", folder, "-cconda-forge", "caddy=2.11"], check=True
    )
    return folder / "bin/caddy"


@contextmanager
def proxy(caddy, folder, upstream, *, is_public):
    """Yields the port of one of the two proxies, without TLS."""
    route = Route(name="app", service="app_web", port=upstream, title="", sticky=True)
    sites, port = {"127.0.0.1": [route]}, loopback.free_port()
    text = site.public_caddyfile(sites, "127.0.0.0/8", {})
    if not is_public:
        text = site.caddyfile("lab", sites, logins={}).replace("import certificate", "")
        text = re.sub(r"(?ms)^http://.*?^}", "", text).replace("https://", "http://")
    text = re.sub(r"\tadmin .*", f"admin off\nhttp_port {port}\ndefault_bind 127.0.0.1", text)
    with loopback.serving(UDPServer(("127.0.0.1", 0), answer_as_docker)) as dns:
        file = folder / "Caddyfile"
        file.write_text(text.replace("refresh ", f"resolvers 127.0.0.1:{dns}\nrefresh "))
        with loopback.program([caddy, "run", "--config", file], port, HOME=str(folder)):
            yield port


@pytest.mark.parametrize("is_public", [False, True])
def test_a_client_keeps_its_replica_by_cookie_or_else_by_address(caddy, tmp_path, is_public):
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
def test_a_client_leaves_a_dead_replica_that_is_still_in_dns(caddy, tmp_path, is_public):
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
