"""Runs small applications twice: with the real ``docker compose up`` on a phone, and on the lab.

Each container appends what it observes to a file of its phone, and the tests compare the lines.
"""

from __future__ import annotations

import json
import os
import subprocess
import urllib.request
import zlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

from cloudlet.simulator.base import ensure_base
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.topology import REGISTRY_PUSH_PORT
from tests.support.lab.deployments import tiny_images
from tests.support.lab.harness import LOOPBACK, NAME, ROOT, Lab, wait_for

# BusyBox with a health check of its own, which allows three seconds for /tmp/ready.
CHECKED = "busybox:checked"
_COMPOSE = ROOT / ".cloudlet" / "cache" / "docker-compose"
_UNPACK = """cd /tmp; { apt-get update -qq && apt-get download -qq docker-compose &&
dpkg -x docker-compose_*.deb .; } >&2 && cat $(find usr -type f -name docker-compose -size +1M)"""
# Without create_host_path, a folder below /run that two services share would become a volume.
_SEEN = {
    "type": "bind",
    "source": "/run/seen/${SIDE:-lab}",
    "target": "/seen",
    "bind": {"create_host_path": False},
}
_HELPERS = """see() { echo "$*" >>/seen/$APP.$(id -u); }
try() { what=$1; shift; if "$@" >/dev/null 2>&1; then see $what yes; else see $what no; fi; }
serve() { mkdir -p /tmp/www; echo hello >/tmp/www/index.html; httpd -p ${1:-80} -h /tmp/www; }
ask() { until wget -T 2 -qO- http://$1/ >/dev/null 2>&1; do sleep 1; done; see reached $2; }
"""


@dataclass(frozen=True)
class App:
    """``sees`` are the lines under Compose. If the lab's differ, ``documented`` are words of
    the manual that say so. ``files`` has a content, ``None`` for a folder, or a
    pair of that and a mode."""

    services: Mapping[str, Mapping[str, Any]]
    sees: list[str]
    files: Mapping[str, Any] = field(default_factory=dict)
    top: Mapping[str, Any] = field(default_factory=dict)
    on_lab: list[str] | None = None
    documented: str = ""


def stays(script: str = ":", **keys: Any) -> dict[str, Any]:
    """A service that runs the script, and then keeps running."""
    return ends(f"{script}\nexec sleep 1d", **{"restart": "always", **keys})


def ends(script: str, **keys: Any) -> dict[str, Any]:
    return {"command": ["sh", "-c", (_HELPERS + script).replace("$", "$$")], **keys}


def write(app: App, folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for name, given in app.files.items():
        content, mode = given if isinstance(given, tuple) else (given, None)
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if content is None:
            path.mkdir(exist_ok=True)
        else:
            path.write_text(content)
        path.chmod(mode or (0o755 if content is None else 0o644))
        if os.geteuid() == 0:
            # Root's files would stay root's, but Compose's copy belongs to the first user.
            os.chown(path, 1000, 1000)
    services = {
        name: {"image": "busybox:1", "init": True, **keys}
        | {
            "volumes": [*keys.get("volumes", ()), _SEEN],
            "environment": {"APP": folder.name, **keys.get("environment", {})},
        }
        for name, keys in app.services.items()
    }
    (folder / "compose.yaml").write_text(yaml.safe_dump({"services": services, **app.top}))


def prepare(lab: Lab, apps: Mapping[str, App]) -> dict[str, Any]:
    """Writes the applications, and returns the lab's ``stacks``."""
    for phone in lab.phones:
        lab.on(phone, "mkdir -p -m 777 /run/seen/lab /run/seen/compose")
    for name, app in apps.items():
        write(app, lab.folder / "apps" / name)
    return {name: {"compose": str(lab.folder / "apps" / name)} for name in apps}


def seen(lab: Lab, side: str = "lab") -> dict[str, list[str]]:
    """The sorted lines of each application."""
    found: dict[str, list[str]] = {}
    for phone in lab.phones:
        for line in lab.on(phone, f"cd /run/seen/{side}; grep -r '' . || true").splitlines():
            file, _, text = line.partition(":")
            found.setdefault(Path(file).stem, []).append(text)
    return {name: sorted(lines) for name, lines in found.items()}


def wait_for_lines(lab: Lab, side: str, apps: Mapping[str, App], seconds: float) -> None:
    def has_all() -> bool:
        lines = seen(lab, side)
        return all(len(lines.get(name, ())) >= len(app.sees) for name, app in apps.items())

    wait_for(has_all, seconds)


def compose_up(lab: Lab, names: Iterable[str]) -> None:
    """On phone-1, whose Docker runs. The files belong to the first user, as on a laptop."""
    phone = f"cloudlet-{NAME}-phone-1"
    for source, target in ((_compose(), "/usr/local/bin/"), (f"{lab.folder}/apps/.", "/apps")):
        subprocess.run(["docker", "cp", "-q", source, f"{phone}:{target}"], check=True)
    lab.on("phone-1", "chown -R 1000:1000 /apps")
    for name in names:
        override = _bridge_names(lab.folder / "apps" / name)
        up = f"SIDE=compose PORT=7001 docker-compose -p c-{name} up -d"
        lab.on("phone-1", f"cd /apps/{name}; echo '{override}' >compose.override.yaml; {up}")


def _bridge_names(app: Path) -> str:
    """postmarketOS's firewall drops the traffic of a bridge with Docker's usual name, br-ID."""
    networks = {}
    for name in yaml.safe_load((app / "compose.yaml").read_text()).get("networks", ["default"]):
        bridge = f"docker{zlib.crc32(bytes(app / name)):x}"
        networks[name] = {"driver_opts": {"com.docker.network.bridge.name": bridge}}
    return json.dumps({"networks": networks})


def _compose() -> Path:
    """Debian's package for the phones' release of Debian."""
    if not _COMPOSE.exists():
        docker = DockerCli()
        proxies = [f"--env={each}" for each in docker.proxies()]
        run = ["docker", "run", "--rm", *proxies, ensure_base(docker, print), "sh", "-c", _UNPACK]
        part = _COMPOSE.with_suffix(f".{NAME}")
        part.write_bytes(subprocess.run(run, stdout=subprocess.PIPE, check=True).stdout)
        part.chmod(0o755)
        part.replace(_COMPOSE)
    return _COMPOSE


def push_checked_image() -> None:
    def get(path: str) -> dict[str, Any]:
        address = f"http://{LOOPBACK}:{REGISTRY_PUSH_PORT}/v2/library/busybox/{path}"
        request = urllib.request.Request(address, headers={"Accept": kinds})
        with urllib.request.urlopen(request, timeout=30) as answer:
            return json.load(answer)

    kinds = ", ".join(
        f"application/vnd.{kind}+json"
        for kind in (
            *("docker.distribution.manifest.v2", "docker.distribution.manifest.list.v2"),
            *("oci.image.manifest.v1", "oci.image.index.v1"),
        )
    )
    manifest = get("manifests/1")
    if "manifests" in manifest:
        manifest = get(f"manifests/{manifest['manifests'][0]['digest']}")
    config = get(f"blobs/{manifest['config']['digest']}")
    test = ["CMD", "test", "-e", "/tmp/ready"]
    config["config"]["Healthcheck"] = {"Test": test, "Interval": 10**9, "Retries": 3}
    images, kind = tiny_images(), manifest["config"]["mediaType"]
    manifest["config"] = images._blob("library/busybox", json.dumps(config).encode(), kind)
    path = "/v2/library/busybox/manifests/checked"
    images._ask("PUT", path, 201, json.dumps(manifest).encode(), manifest["mediaType"])
