"""Applications by name in a simulated lab, and a visitor on its wifi."""

from __future__ import annotations

import json
import shlex
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import pairwise
from typing import Any

import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.arguments import closed_dns
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from cloudlet.simulator.images.catalogue import DebianImage
from tests.support.lab.harness import LAB_TESTS, NAME, ROOT, Lab, LabNames

FILES = LAB_TESTS / "names" / "https"
CATALOGUE = LAB_TESTS / "catalogue" / "apps" / "catalogue"
NAMES = LabNames(name=NAME)
ADDRESS = NAMES.phone(1).address.rpartition(".")[0] + ".200"
APP = DebianImage(reference="docker.io/library/named-app:1", folder=FILES / "app")
LAPTOP = DebianImage(reference="docker.io/library/visitor:1", folder=FILES / "visitor")
STACK = """
services:
  web:
    image: named-app:1
    environment: {TITLE: "${TITLE}"}
    ports: ["80:80"]
    stop_grace_period: 1s
    deploy:
      labels: {cloudlet.page.80: "${TITLE} <b>& more</b>"}
      placement: {constraints: ["node.role == ${ROLE}"]}
"""
ASK_BY_MDNS = """
import socket, sys
name = b"".join(bytes([len(part)]) + part.encode() for part in sys.argv[2].split("."))
with socket.socket(type=socket.SOCK_DGRAM) as mdns:
    mdns.settimeout(2)
    mdns.sendto(bytes.fromhex(f"000100000001000000000000{name.hex()}0000010001"), (sys.argv[1], 5353))
    print(socket.inet_ntoa(mdns.recv(512)[-4:]))
"""  # noqa: E501
# `cloudlet up` without its start of the simulated lab dev.
FIRST_UP = """
import sys
from cloudlet.cli import prepare
prepare.authority(prepare.stack(sys.argv[1]))
"""


def make_authority(lab: Lab) -> None:
    environment = lab.environment | {"PULUMI_OPTION_CONFIG_FILE": str(lab.config)}
    subprocess.run(
        [sys.executable, "-c", FIRST_UP, lab.stack], cwd=ROOT, env=environment, check=True
    )


def configure(lab: Lab, stacks: list[str], **changes: Any) -> None:
    """One application for each of ``stacks``. The file keeps what `up` has written into it."""
    before = yaml.safe_load(lab.config.read_text())["config"]
    file = lab.folder / "app.yml"
    file.write_text(STACK)
    # Behind the proxy, they outlive a manager. Without it, only managers publish ports.
    role = "worker" if "names" in changes else "manager"
    lab.configure(
        stacks={
            name: {"file": str(file), "variables": {"TITLE": name, "ROLE": role}} for name in stacks
        },
        floatingAddress=ADDRESS,
        entryAddress=None,
        **{"authority": before.get("cloudlet:authority"), **changes},
    )


def phones_of(lab: Lab, service: str) -> list[str]:
    """Where the service has a container."""
    return [phone for phone in lab.phones if lab.on(phone, f"docker ps -q -f name={service}")]


def container(service: str) -> str:
    """For a shell on its phone."""
    return f"$(docker ps -q -f name={service} | head -n 1)"


def reaches(lab: Lab, source: str, target: str, port: int) -> list[str]:
    """The addresses of a container of ``target`` to which one of ``source`` can connect."""
    every = "{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}"
    here, there = phones_of(lab, source)[0], phones_of(lab, target)[0]
    addresses = lab.on(there, f"docker inspect -f '{every}' {container(target)}").split()
    assert {each[:6] for each in addresses} == {"10.20."}
    process = lab.on(here, f"docker inspect -f '{{{{.State.Pid}}}}' {container(source)}").strip()
    connect = f"import socket, sys; socket.create_connection((sys.argv[1], {port}), 2); print(1)"
    inside = f"nsenter -t {process} -n python3 -c '{connect}'"
    return [each for each in addresses if lab.on(here, f"{inside} {each} || true")]


def provide_app() -> None:
    """Gives the lab's registry the application's image."""
    docker = LocalDaemon(log=print).ensure()
    registry.put(docker, NAMES, build(print, docker, [APP], public=False), print)


class Visitor:
    """A container in the phones' network, which knows nothing of the lab."""

    container = f"cloudlet-{NAME}-visitor"

    def arrive(self) -> None:
        """Also gives the lab's registry the application's image."""
        provide_app()
        docker = LocalDaemon(log=print).ensure()
        tags = build(print, docker, [LAPTOP], public=False)
        self.leave()
        place = [f"--network={NAMES.network}", f"--ip={ADDRESS.removesuffix('200')}201"]
        options = ["--detach", "--init", "--shm-size=512m", f"--name={self.container}", *place]
        # The resolver asks the name server before each .local name.
        docker.run("run", *options, closed_dns(NAMES), tags[LAPTOP.reference])

    def leave(self) -> None:
        subprocess.run(["docker", "rm", "-f", self.container], capture_output=True, check=False)

    def run(self, command: str, given: str = "") -> str:
        """What the command prints, even if it fails."""
        return subprocess.run(
            ["docker", "exec", "-i", self.container, "sh", "-c", command],
            input=given,
            stdout=subprocess.PIPE,
            text=True,
            timeout=240,
            check=False,
        ).stdout

    def finds(self, host: str) -> str:
        """The address, as every program of the laptop gets it; empty if there is none."""
        return self.run(f"getent -s mdns4_minimal ahostsv4 {host}").partition(" ")[0]

    def asks(self, phone: str, host: str) -> str:
        """The answer of the one phone with this address; empty if it gives none."""
        return self.run(f"python3 - {phone} {host} 2>/dev/null", ASK_BY_MDNS).strip()

    def get(self, url: str, options: str = "") -> str:
        return self.run(f"curl -s --noproxy '*' --max-time 5 --cacert /root.crt {options} {url}")

    def trust(self, root: str) -> None:
        """As a person does in the browser's settings."""
        store = "-d sql:$HOME/.pki/nssdb"
        self.run(
            f"cat >/root.crt; rm -rf ~/.pki; mkdir -p ~/.pki/nssdb; certutil {store} -N "
            f"--empty-password; certutil {store} -A -t C,, -n lab -i /root.crt",
            root,
        )

    def browse(self, *urls: str) -> list[dict[str, Any]]:
        printed = self.run(f"python3 - {' '.join(urls)}", (FILES / "browse.py").read_text())
        return [json.loads(line) for line in printed.splitlines()]

    def steps(self, *steps: dict[str, Any]) -> dict[str, Any]:
        """The last page, in a browser without cookies. ``browse.py`` describes a step."""
        pages = self.browse("--steps", *(shlex.quote(json.dumps(each)) for each in steps))
        assert len(pages) == len(steps), pages
        return pages[-1]

    @contextmanager
    def watching(self, url: str, what: str) -> Iterator[list[bool]]:
        """Whether each of a series of requests was answered. Prints the longest gap."""
        answered: list[bool] = []
        times, stop = [time.monotonic()], threading.Event()

        def watch() -> None:
            while not stop.wait(0.1):
                answered.append("<form" in self.get(url, "--connect-timeout 1"))
                times.extend([time.monotonic()] if answered[-1] else [])

        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            yield answered
        finally:
            stop.set()
            watcher.join()
        gap = max(after - before for before, after in pairwise([*times, time.monotonic()]))
        failed = f"{answered.count(False)} of {len(answered)} requests failed"
        print(f"\n{what}: longest gap {gap:.1f} s, {failed}")
