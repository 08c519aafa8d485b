"""One replica behind a hostname changes, while a client sends uploads all the time.

With -s, it prints the number of requests and the longest wait.
"""

import http.client
import json
import os
import re
import secrets
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from threading import Event
from typing import NamedTuple

import pytest
import yaml

from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from tests.support.lab import built_images
from tests.support.lab.harness import wait_for
from tests.support.lab.https import APP, NAMES, make_authority
from tests.support.lab.own_app import start_without_lock_file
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
# The built application has no data of its own. It passes each upload on to its database.
FORWARDER = """#!/bin/sh
upload=$(head -c "$CONTENT_LENGTH")
wget -q -O /dev/null --post-data "$upload" http://db/ || { printf 'Status: 500\\r\\n\\r\\n'; exit; }
printf 'Content-Length: %s\\r\\n\\r\\n%s' "${#VERSION}" "$VERSION"
"""
DOCKERFILE = """FROM busybox:1
COPY upload /www/cgi-bin/
ENV VERSION={version}
CMD {command}
"""
SERVE = "sleep 3; exec httpd -f -p 80 -h /www"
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
            link.request("POST", "/cgi-bin/upload", text, {"Host": host})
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
    """The stacks `plain`, without data, and `uploads`, whose new image gets a pre-update backup.
    `shop` has a build of the user's own code, and a database."""

    def __init__(self, lab):
        self.lab, self.plain, self.uploads = lab, OwnStack(lab), OwnStack(lab)
        self.shop = OwnStack(lab)
        self.names = {
            "shop": f"{self.shop.name}_web:80",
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
        if not version:
            shop = {"web": {"build": self.shop.name, "init": True, "depends_on": ["db"]}}
            shop["db"] = with_data["services"]["web"] | {"init": True}
            self.shop.write(json.dumps(with_data | {"services": shop}))
        self.write_code(version)

    def write_code(self, version, command=SERVE):
        (code := self.lab.folder / self.shop.name).mkdir(exist_ok=True)
        (code / "upload").write_text(FORWARDER)
        (code / "upload").chmod(0o755)
        (code / "Dockerfile").write_text(DOCKERFILE.format(version=version, command=command))

    def assert_stored_once(self, stack, answers):
        volume = f"/var/lib/docker/volumes/{stack.name}_data/_data"
        sent = [answer.upload for answer in answers]
        stored = self.lab.on("phone-1", f"cat {volume}/uploads").split()
        assert stored[stored.index(sent[0]) :] == sent

    def containers(self, stack):
        return self.lab.on("phone-1", f"docker ps -q -f name={stack.name}_").split()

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
    built_images.ensure_builder()
    made = Site(lab)
    start_without_lock_file(lab)
    change_settings(lab, names=made.names, proxyNetwork="perStack", registry={"phone": "phone-1"})
    lab.lab_up()
    made.write(0)
    make_authority(lab)
    lab.up().ok()
    assert wait_for(lambda: all(upload(name).status == 200 for name in made.names), 30)
    return made


class TestOneReplicaBehindAHostname:
    def test_deployments_lose_no_request_and_repeat_none(self, lab, site):
        with uploading(*site.names) as answers:
            for version in range(1, DEPLOYMENTS + 1):
                site.write(version)
                lab.up().ok()
        for of_name in answers.values():
            assert [answer for answer in of_name if answer.status != 200] == []
            assert {int(answer.version) for answer in of_name} == {*range(DEPLOYMENTS + 1)}
        site.assert_stored_once(site.uploads, answers["uploads"])
        site.assert_stored_once(site.shop, answers["shop"])

    def test_only_the_service_without_data_has_started_first(self, site):
        assert (site.order(site.plain), site.order(site.uploads)) == ("start-first", "stop-first")

    def test_an_undo_loses_no_request_and_needs_no_other_stacks_file(self, lab, site):
        text, others = site.uploads.file.read_text(), site.containers(site.uploads)
        site.uploads.file.write_text("services: {web: {imag: busybox}}")
        with uploading("shop", "plain") as answers:
            lab.operations("update", site.shop.name, "--undo", "--keep-data", "--yes").ok()
            lab.operations("update", site.plain.name, "--undo", "--yes").ok()
        site.uploads.file.write_text(text)
        site.assert_stored_once(site.shop, answers["shop"])
        for name, of_name in answers.items():
            assert [answer for answer in of_name if answer.status != 200] == []
            assert int(upload(name).version) == DEPLOYMENTS - 1
        assert (site.containers(site.uploads), upload("uploads").status) == (others, 200)

    def test_a_build_that_crashes_loses_no_request(self, lab, site):
        with uploading("shop") as answers:
            site.write_code(DEPLOYMENTS + 1, "exit 1")
            assert lab.up().status
        site.write_code(DEPLOYMENTS)
        assert [answer for answer in answers["shop"] if answer.status != 200] == []
        site.assert_stored_once(site.shop, answers["shop"])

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

    def test_start_waits_neither_for_a_new_hostname_nor_for_a_new_routing(self, lab, site):
        settings = yaml.safe_load(lab.config.read_text())["config"]
        routing = settings.get("cloudlet:routing")
        names = settings["cloudlet:names"] | {"later": site.names["plain"]}
        change_settings(lab, names=names, routing="mesh" if routing == "host" else "host")
        started = lab.operations("start", site.uploads.name)
        change_settings(lab, routing=routing)
        assert re.search("The edits of .*routing.* wait", started.ok().output)
        assert wait_for(lambda: upload("uploads").status == 200, 30)
        assert upload("later").status != 200

    def test_stop_needs_no_valid_file_and_the_next_up_obeys_the_files(self, lab, site):
        text, others = site.plain.file.read_text(), site.containers(site.shop)
        site.plain.file.write_text("services: {web: {imag: busybox}}")
        assert "stopped all the same" in lab.operations("stop", site.plain.name).ok().output
        assert wait_for(lambda: not site.containers(site.plain), 15)
        site.plain.write(text)
        lab.up().ok()
        assert (upload("plain").status, site.containers(site.shop)) == (200, others)
