"""A lab with a domain, a floating address, one public name, two private names and an SSH tunnel."""

import subprocess
from datetime import UTC, datetime

import yaml

from components.names import certificates
from tests.support.lab import rented_server
from tests.support.lab.harness import PHONES, ROOT
from tests.support.lab.https import ADDRESS

MANAGERS = PHONES[:3]
DOMAIN = "example.org"
WIKI, NOTES = f"https://wiki.{DOMAIN}/", f"https://notes.{DOMAIN}/"
# The last one does not exist.
PRIVATE = tuple(f"{name}.{DOMAIN}" for name in ("notes", "other", "lab", "unknown"))
PUBLISHED = 8088
PUBLIC = {"service": "wiki_web:80", "paths": {"/api": "https://wiki_api:80"}, "public": True}
# Without `login`, cloudlet refuses a name for a service that expects a login of its old proxy.
HOSTNAMES = {"wiki": PUBLIC | {"login": False}, "notes": "notes_web:80", "other": "other_web:80"}
_OLD_LOGIN = {"traefik.http.routers.wiki.middlewares": "authelia@docker"}


def _on(role):
    return {"deploy": {"placement": {"constraints": [f"node.role == {role}"]}}}


def _app(title):
    """On the worker, so that it outlives every manager."""
    environment = {"TITLE": title}
    return {"image": "named-app:1", "init": True, "environment": environment, **_on("worker")}


_FILES = {
    "wiki": {
        "services": {
            "web": _app("wiki") | {"labels": _OLD_LOGIN},
            "api": _app("api") | {"configs": [{"source": "tls", "target": "/tls.pem"}]},
        },
        "configs": {"tls": {"file": "tls.pem"}},
    },
    "notes": {
        "services": {
            "web": _app("notes"),
            "files": {
                "image": "busybox:1",
                "init": True,
                "command": "httpd -f",
                "ports": [f"{PUBLISHED}:80"],
            },
        }
    },
    "other": {"services": {"web": _app("other")}},
    "managers": {"services": {"ssh": _on("manager")}},
}


def key_file(lab):
    return lab.folder / "tunnel_key"


def write_files(lab):
    for name, content in _FILES.items():
        (lab.folder / f"{name}.yml").write_text(yaml.safe_dump(content))
    now = datetime.now(UTC)
    own = certificates.issue(certificates.new_authority("api", "test", now), ["api.test"], now)
    (lab.folder / "tls.pem").write_text(own.chain + own.key)
    keygen = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key_file(lab)]
    subprocess.run(keygen, check=True)


def stacks(lab, host_key):
    apps = {name: {"file": str(lab.folder / f"{name}.yml")} for name in HOSTNAMES}
    tunnel = {
        "files": [str(rented_server.TUNNEL), str(lab.folder / "managers.yml")],
        "variables": {"TUNNEL_SERVER": rented_server.SERVER, "TUNNEL_HOST_KEY": host_key},
    }
    return apps | {"tunnel": tunnel}


def configure(lab):
    """Writes the lab's whole file, without an authority."""
    lab.configure(
        stacks=stacks(lab, rented_server.host_key()),
        names=HOSTNAMES,
        domain=DOMAIN,
        floatingAddress=ADDRESS,
        entryAddress=None,
    )
    with key_file(lab).open() as key:
        command = lab.command("secret", "set", "tunnel.TUNNEL_KEY")
        subprocess.run(command, stdin=key, cwd=ROOT, env=lab.environment, check=True)


def resolve(visitor, address):
    """Stands in for the one DNS entry of the domain."""
    visitor.run(f"echo {address} wiki.{DOMAIN} {' '.join(PRIVATE)} >>/etc/hosts")


def trust_the_lab(visitor):
    visitor.trust(visitor.run(f"curl -s --noproxy '*' http://{ADDRESS}/root.crt"))


def go_outside(visitor):
    """From now on, the visitor's requests for the domain go to the rented server."""
    resolve(visitor, rented_server.SERVER)
    visitor.trust(rented_server.root_certificate())
