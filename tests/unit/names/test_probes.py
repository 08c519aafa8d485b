"""The proxy tells a phone the HTTP status of a service behind its login, and nothing else."""

import http.client
import re
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from components.names import login, site
from components.names.proxy import Route
from tests.support import loopback
from tests.support.real_caddy import caddy  # noqa: F401  (a fixture)

HOST = "wiki.example.org"
HASH = login._hash("correct horse", HOST)


def caddyfile(password_hash, port=80):
    common = {"name": "wiki", "title": "", "login": True, "addresses": ("127.0.0.1",)}
    routes = [
        Route(service="wiki_api", path="/api", port=1, **common),
        Route(service="wiki_web", port=port, **common),
    ]
    return site.caddyfile("lab.example.org", {HOST: routes}, logins={HOST: password_hash})


def probes(text):
    return re.findall(r"(?m)^# Probe: (\S+) (\S+) (\S+)$", text)


def write_for_loopback(folder, port, service_port):
    """Returns a Caddyfile that serves only HTTP, at ``port``, and the name of its probe."""
    text = re.sub(r"(?ms)^https://.*?^}", "", caddyfile(HASH, service_port))
    text = re.sub(r"\tadmin unix.*", f"admin off\nhttp_port {port}\ndefault_bind 127.0.0.1", text)
    (folder / "Caddyfile").write_text(text.replace("/names/", f"{folder}/"))
    ((name, _, _),) = probes(text)
    return folder / "Caddyfile", name


def test_a_probes_name_depends_on_the_password_and_a_locked_login_has_none():
    ((name, host, service),) = probes(caddyfile(HASH))
    assert (host, service) == (HOST, "wiki_web")
    assert name not in caddyfile(login._hash("another", HOST))
    assert probes(caddyfile(login.LOCKED)) == []


@pytest.mark.integration
def test_status_finds_the_probes_on_a_manager(phone):
    phone.write("var/lib/cloudlet/names/Caddyfile", text := caddyfile(HASH))
    assert [tuple(phone.succeeds("page_probes.sh").split())] == probes(text)


@pytest.mark.slow
@pytest.mark.integration
def test_a_probe_gets_only_the_status_of_the_front_page(caddy, tmp_path):  # noqa: F811
    asked, statuses = [], [200, 500, 302]

    class Wiki(BaseHTTPRequestHandler):
        def do_GET(self):
            asked.append((self.path, self.headers["Host"], self.headers["X-Forwarded-Proto"]))
            self.send_response(statuses.pop(0))
            self.send_header("Set-Cookie", "session=private")
            self.end_headers()
            self.wfile.write(b"private")

    def ask(host):
        with closing(http.client.HTTPConnection("127.0.0.1", port, 20)) as connection:
            connection.request("DELETE", "/api/pages?all=1", headers={"Host": host})
            response = connection.getresponse()
            assert "private" not in f"{response.headers}{response.read()}"
            return response.status

    port = loopback.free_port()
    with loopback.serving(ThreadingHTTPServer(("127.0.0.1", 0), Wiki)) as wiki:
        file, name = write_for_loopback(tmp_path, port, wiki)
        with loopback.program([caddy, "run", "--config", file], port, HOME=str(tmp_path)):
            assert [ask(name) for _ in range(3)] == [200, 500, 302]
            ask(f"{'0' * 32}.invalid")
    assert asked == [("/", HOST, "https")] * 3


@pytest.mark.slow
@pytest.mark.integration
def test_the_proxys_log_of_a_dead_service_lacks_the_probes_name(caddy, tmp_path):  # noqa: F811
    port, log = loopback.free_port(), tmp_path / "log"
    file, name = write_for_loopback(tmp_path, port, loopback.free_port())
    command = ["sh", "-c", 'exec "$0" run --config "$1" 2>"$2"', caddy, file, log]
    with (
        loopback.program(command, port, HOME=str(tmp_path)),
        closing(http.client.HTTPConnection("127.0.0.1", port, 20)) as connection,
    ):
        connection.request("GET", "/", headers={"Host": name})
        assert connection.getresponse().status == 502
    assert '"status":502' in log.read_text()
    assert name not in log.read_text()
