"""PostgreSQL, MariaDB, Redis and SQLite on the lab, and a client that records its writes."""

from __future__ import annotations

import json
import time

import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.base import ensure_base
from cloudlet.simulator.docker import DockerCli
from tests.support.lab import small_swarm, volume_data
from tests.support.lab.harness import LAB_TESTS, NAME, LabNames, wait_for

FOLDER = LAB_TESTS / "volumes" / "databases" / "app"
DATABASES = ("postgres", "mariadb", "redis", "sqlite")
# PostgreSQL notices a second server on its files only after a minute.
COUNT_AFTER_SECONDS = 90


def push_image():
    docker, tag = DockerCli(), "cloudlet-lab/databases:1"
    docker.build(tag, str(FOLDER), print, [f"BASE={ensure_base(docker, print)}"], what="databases")
    registry.put(docker, LabNames(name=NAME), {"docker.io/tests/databases:1": tag}, print)


def configure(lab, stacks, roles=volume_data.ROLES, files=("client.yml",), release="1", **changes):
    """Keeps the backup's password, and the host keys of replaced phones."""
    before = yaml.safe_load(lab.config.read_text())["config"]
    paths = [str(FOLDER / file) for file in ("stack.yml", *files)]
    own = {one: {"files": paths, "variables": {"NAME": one, "RELEASE": release}} for one in stacks}
    password = before.get("cloudlet:backupPassword")
    small_swarm.configure(lab, roles, stacks=own, backupPassword=password, **changes)
    for name, phone in before["cloudlet:phones"].items():
        if "hostKey" in phone:
            volume_data.edit_phone(lab, name, hostKey=phone["hostKey"])


def deploy(lab, stacks, roles=volume_data.ROLES, **changes):
    """The databases run on other phones than their client, which is on phone-1."""
    push_image()
    configure(lab, stacks, roles, files=(), **changes)
    volume_data.edit_phone(lab, "phone-1", availability="pause")
    lab.up().ok()
    configure(lab, stacks, roles, **changes)
    lab.up().ok()
    await_writes(lab, [f"{stack}_{name}" for stack in stacks for name in DATABASES])


def await_writes(lab, services):
    begun = time.time()

    def all_write():
        return all(each.get("last_write", 0) > begun for each in count(lab, services).values())

    assert wait_for(all_write, 180), count(lab, services)


def count(lab, services):
    """What client.py counts, by service."""
    found = {}
    for stack in sorted({service.partition("_")[0] for service in services}):
        names = " ".join(name for name in DATABASES if f"{stack}_{name}" in services)
        client = f"$(docker ps -q -f name={stack}_client | head -n 1)"
        counted = lab.on("phone-1", f"docker exec {client} python3 /client.py count {names}")
        found |= {f"{stack}_{name}": each for name, each in json.loads(counted).items()}
    return found


def harmed(lab, services, seconds=COUNT_AFTER_SECONDS):
    """Waits, and counts. Returns the databases that lack a write or accept no new one."""
    begun = time.time()
    time.sleep(seconds)
    found = count(lab, services)
    print({name: (each["acknowledged"], each.get("missing")) for name, each in found.items()})
    return {
        name: each
        for name, each in found.items()
        if each.get("missing") != 0 or each["last_write"] < begun
    }


def on(lab, phone):
    """The databases that run on a phone."""
    names = lab.on(phone, "docker ps --format {{.Names}}").split()
    return sorted({name.partition(".")[0] for name in names if "_client" not in name})
