"""`status` has no password, and still learns how a service answers behind its login."""

import json
import socket
from contextlib import nullcontext
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from cloudlet.operations.monitoring import page_problems
from components import config
from components.remote.ssh import PhoneError
from tests.support import loopback, operations_samples

PROBES = "other.invalid blog.example.org blog_web\nsecret.invalid wiki.example.org wiki_web\n"


@pytest.mark.parametrize(
    ("probes", "status", "fault"),
    [
        (PROBES, 302, ""),
        (PROBES, 500, "it reports the error 500"),
        ("", 500, ""),
        (PhoneError("phone-1 is off"), 200, "no manager answers"),
    ],
    ids=["healthy", "broken", "not deployed", "unreadable"],
)
def test_the_service_counts_and_not_the_login(tmp_path, monkeypatch, probes, status, fault):
    class Proxy(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(status if self.headers["Host"] == "secret.invalid" else 401)
            self.end_headers()

    def read(*_, **__):
        if isinstance(probes, PhoneError):
            raise probes
        return probes

    values = {
        "phones": json.dumps({"phone-1": {"address": "192.168.8.11", "role": "manager"}}),
        "ssh": json.dumps({"user": "cloudlet", "privateKeyFile": str(tmp_path / "key")}),
        "names": json.dumps({"wiki": {"service": "wiki_web:80", "login": True}}),
        "domain": "example.org",
    }
    lab = replace(
        operations_samples.lab(tmp_path, {"phone-1": "manager"}),
        configured=config.load(values, root=tmp_path),
        pages={"wiki": "https://wiki.example.org"},
    )
    with loopback.serving(ThreadingHTTPServer(("127.0.0.1", 0), Proxy)) as port:
        for way in ("_connect_directly", "_connect_via_manager"):
            monkeypatch.setattr(
                page_problems, way, lambda *_: socket.create_connection(("127.0.0.1", port))
            )
        monkeypatch.setattr(page_problems, "_wrap_tls", lambda plain, _: plain)
        monkeypatch.setattr(page_problems.logins, "connect", nullcontext)
        monkeypatch.setattr(page_problems, "run_script", read)
        assert page_problems.probe_pages(lab) == {"wiki": fault}
