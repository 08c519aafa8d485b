"""One replica behind a hostname changes, while a client sends uploads all the time.

With -s, it prints the number of requests and the longest wait.
"""

import http.client
import json
import os
import secrets
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from threading import Event
from typing import NamedTuple

import pytest

from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from tests.support.lab.harness import wait_for
from tests.support.lab.https import APP, NAMES, make_authority
from tests.support.lab.shared_lab import OwnStack, change_settings

pytestmark = pytest.mark.slow

DEPLOYMENTS = int(os.environ.get("CLOUDLET_DEPLOYMENTS", "2"))
# It loads slowly, keeps connections open, has no health check, and does not handle SIGTERM.
SERVER = """
import os, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_POST(self):
        with open("/tmp/uploads", "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\\n")
        self.do_GET()
    def do_GET(self):
        time.sleep(0.2)
        self.send_response(200)
        self.send_header("Content-Length", len(os.environ["VERSION"]))
        self.end_headers()
        self.wfile.write(os.environ["VERSION"].encode())
time.sleep(6)
ThreadingHTTPServer(("", 80), Handler).serve_forever()
"""
ANYONE = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
ANYONE.check_hostname, ANYONE.verify_mode = False, ssl.CERT_NONE


class Answer(NamedTuple):
    upload: str
    status: int | str
    version: str
    seconds: float


def upload(name):
    host, text, began = f"{name}-dev.local", secrets.token_hex(8), time.monotonic()
    with closing(http.client.HTTPConnection(NAMES.phone(1).address, 443, timeout=60)) as link:
        try:
            link.connect()
            link.sock = ANYONE.wrap_socket(link.sock, server_hostname=host)
            link.request("POST", "/", text, {"Host": host})
            response = link.getresponse()
            status, version = response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            status, version = type(error).__name__, ""
    return Answer(text, status, version, time.monotonic() - began)


@contextmanager
def uploading(*names):
    """Yields each hostname's answers."""
    answers, stop = {name: [] for name in names}, Event()

    def send(name):
        while not stop.wait(0.02):
            answers[name].append(upload(name))

    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(send, name) for name in names]
        try:
            yield answers
        finally:
            stop.set()
    for name, client in zip(names, clients, strict=True):
        client.result()
        longest = max(answer.seconds for answer in answers[name])
        print(f"\n{name}: {len(answers[name])} requests, the longest took {longest:.1f} s")


class Site:
    """The stacks `plain`, without data, and `uploads`, whose new image gets a pre-update backup."""

    def __init__(self, lab):
        self.lab, self.plain, self.uploads = lab, OwnStack(lab), OwnStack(lab)
        self.names = {
            "plain": f"{self.plain.name}_web:80",
            "uploads": f"{self.uploads.name}_web:80",
        }
        self._docker = LocalDaemon(log=print).ensure()
        self._base = build(print, self._docker, [APP], public=False)[APP.reference]

    def write(self, version):
        web = {"image": self._push(version), "command": ["python3", "-c", SERVER]}
        self.plain.write(json.dumps({"services": {"web": web | {"init": True}}}))
        with_data = {"services": {"web": web | {"volumes": ["data:/tmp"]}}, "volumes": {"data": {}}}
        self.uploads.write(json.dumps(with_data))

    def _push(self, version):
        image, docker = f"{self.plain.name}/web:{version}", self._docker
        container, tag = docker.run("create", self._base).strip(), f"{NAMES.push_host}/{image}"
        docker.run("commit", f"--change=ENV VERSION={version}", container, tag)
        docker.run("rm", container)
        docker.run("push", "--quiet", tag)
        docker.run("rmi", tag)
        return image

    def order(self, stack):
        shown = "docker service inspect -f '{{.Spec.UpdateConfig.Order}}'"
        return self.lab.on("phone-1", f"{shown} {stack.name}_web").strip()


@pytest.fixture(scope="class")
def site(lab):
    made = Site(lab)
    change_settings(lab, names=made.names, proxyNetwork="perStack")
    lab.lab_up()
    made.write(0)
    make_authority(lab)
    lab.up().ok()
    assert wait_for(lambda: all(upload(name).status == 200 for name in made.names), 30)
    return made


class TestOneReplicaBehindAHostname:
    def test_deployments_lose_no_request_and_repeat_none(self, lab, site):
        with uploading("plain", "uploads") as answers:
            for version in range(1, DEPLOYMENTS + 1):
                site.write(version)
                lab.up().ok()
        for of_name in answers.values():
            assert [answer for answer in of_name if answer.status != 200] == []
            assert {int(answer.version) for answer in of_name} == {*range(DEPLOYMENTS + 1)}
        volume = f"/var/lib/docker/volumes/{site.uploads.name}_data/_data"
        sent = [answer.upload for answer in answers["uploads"]]
        stored = lab.on("phone-1", f"cat {volume}/uploads").split()
        assert stored[stored.index(sent[0]) :] == sent

    def test_only_the_service_without_data_has_started_first(self, site):
        assert (site.order(site.plain), site.order(site.uploads)) == ("start-first", "stop-first")

    def test_a_first_hostname_of_another_stack_refuses_no_connection(self, lab, site, own_stack):
        own_stack.write(site.plain.file.read_text())
        new = {"service": f"{own_stack.name}_web:80", "login": True}
        change_settings(lab, names=site.names | {"new": new})
        site.uploads.write(site.uploads.file.read_text(), stopped=True)
        proxy = "docker ps -q -f name=cloudlet-names_proxy"
        before = lab.on("phone-1", proxy)
        with uploading("plain") as answers:
            assert "admits nobody" in lab.up().ok().output
        assert lab.on("phone-1", proxy) != before
        failures = [answer.status for answer in answers["plain"] if answer.status != 200]
        assert "ConnectionRefusedError" not in failures
        # Caddy closes a connection that it has accepted just before its stop.
        assert len(failures) <= 1

    def test_a_login_without_a_password_admits_nobody(self, site):
        assert upload("new").status == 401

    def test_the_stopped_stack_gets_its_error_within_seconds(self, site):
        answer = upload("uploads")
        assert (answer.status, answer.seconds < 10) == (502, True)

    def test_the_chosen_order_is_no_drift(self, lab):
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
