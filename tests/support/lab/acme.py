"""A certificate authority and a DNS provider on the simulated lab's network, and lego's image."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from cloudlet.simulator import pulling, registry
from cloudlet.simulator.base import ensure_base
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import compiling, naming
from components.names import certificates
from components.remote import shell
from tests.support.lab.harness import LAB_TESTS, NAME
from tests.support.lab.https import ADDRESS, NAMES

FILES = LAB_TESTS / "names" / "acme"
LEGO = re.findall(r"^LEGO=(.+)", shell.text("programs/renew_certificate.sh"), re.MULTILINE)[0]
PEBBLE = "github.com/letsencrypt/pebble/v2@v2.10.3"
# With all of its DNS providers, lego compiles many times as long.
LEGO_TAGS = "-tags=lego_dnslight,lego_dns_httpreq"
AT = f"{ADDRESS.removesuffix('200')}202"
# The two authorities, and how long their certificates last.
LONG, SHORT = 0, 1
SECONDS = {LONG: 90 * 86400, SHORT: 240}
# Prints the serial number of the certificate at ADDRESS for HOST, if /root.crt has signed it.
PEER = """
import socket, ssl, sys
trusting = ssl.create_default_context(cafile="/root.crt")
with socket.create_connection((sys.argv[1], 443), 5) as plain:
    print(trusting.wrap_socket(plain, server_hostname=sys.argv[2]).getpeercert()["serialNumber"])
"""


def image(docker: DockerCli, name: str, module: str, *build: str) -> str:
    """The tag of the folder's image, whose context gets the programs of a Go module."""
    tag = f"cloudlet-lab/{name}:{module.partition('@')[2]}-{naming.content_hash(FILES / name)[:12]}"
    if docker.has_image(tag):
        return tag
    architecture = docker.run("version", "--format={{.Server.Arch}}").strip()
    settings = os.environ | compiling.environment(architecture)

    def go(folder: Path | str, *words: str) -> bytes:
        return subprocess.check_output([compiling.go_command(), *words], cwd=folder, env=settings)

    with tempfile.TemporaryDirectory() as scratch:
        context = shutil.copytree(FILES / name, Path(scratch, "context"))
        downloaded = json.loads(go(scratch, "mod", "download", "-json", module))["Dir"]
        source = shutil.copytree(downloaded, Path(scratch, "go"), copy_function=shutil.copyfile)
        go(source, "mod", "edit", f"-replace=gitlab.com/greyxor/slogor={FILES / 'lego/colors'}")
        go(
            source,
            "build",
            "-mod=readonly",
            "-trimpath",
            "-ldflags=-s -w",
            f"-o={context}/",
            *build,
        )
        docker.build(tag, str(context), print, [f"BASE={ensure_base(docker, print)}"], what=name)
    return tag


def images(docker: DockerCli) -> tuple[str, str]:
    """lego in the version that the phones ask for, and the authority."""
    source = f"github.com/go-acme/lego/v5@{LEGO.rpartition(':')[2]}"
    lego = pulling.pull(docker, LEGO, print) or image(docker, "lego", source, LEGO_TAGS, ".")
    return lego, image(docker, "authority", PEBBLE, "./cmd/pebble", "./cmd/pebble-challtestsrv")


class Internet:
    """The container of names/acme/authority/internet.py."""

    container = f"cloudlet-{NAME}-authority"

    def start(self, token: str, lives: Mapping[int, int] = SECONDS) -> None:
        docker = LocalDaemon(log=print).ensure()
        lego, own = images(docker)
        registry.put(docker, NAMES, {LEGO: lego}, print)
        self.stop()
        now = datetime.now(UTC)
        own_https = certificates.issue(
            certificates.new_authority("a", "test", now), ["a.test"], now
        )
        options = ["--detach", "--init", f"--name={self.container}"]
        options += [f"--network={NAMES.network}", f"--ip={AT}"]
        options += [f"--env=SERVER_PEM={own_https.chain}{own_https.key}"]
        docker.run("run", *options, own, ADDRESS, *map(str, lives.values()))
        self.accept(token)

    def stop(self) -> None:
        subprocess.run(["docker", "rm", "-f", self.container], capture_output=True, check=False)

    def run(self, command: str, given: str = "") -> str:
        words = ["docker", "exec", "-i", self.container, "sh", "-c", command]
        return subprocess.check_output(words, input=given, text=True, timeout=60)

    def accept(self, token: str) -> None:
        self.run("cat >/token", token)

    def orders(self, authority: int) -> int:
        """Also those that failed."""
        return self.run(f"cat /{authority}.log").count("Added order")


def settings(authority: int) -> dict[str, Any]:
    """The value of cloudlet:acme."""
    return {
        "provider": "httpreq",
        "tokenVariable": "HTTPREQ_PASSWORD",
        "server": f"https://{AT}:{14000 + authority}/dir",
        "environment": {
            "HTTPREQ_ENDPOINT": f"http://{AT}:8080",
            "HTTPREQ_USERNAME": "school",
            "LEGO_DNS_RESOLVERS": f"{AT}:53",
            # Pebble's name server has no NS records, and no public authority signs Pebble's HTTPS.
            "LEGO_DNS_PROPAGATION_DISABLE_ANS": "true",
            "LEGO_TLS_SKIP_VERIFY": "true",
        },
    }
