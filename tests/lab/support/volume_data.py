"""Services that write into volumes, and what the phones have of their data."""

from __future__ import annotations

import copy
from itertools import groupby

import yaml

from tests.lab.support import small_swarm
from tests.lab.support.harness import PHONES, wait_for

ROLES = dict.fromkeys(PHONES, "worker") | {"phone-1": "manager"}
VOLUMES = "/var/lib/docker/volumes"
COPIES = "/var/lib/cloudlet/copies/copies.sh"
# As process 1 the shell ignores its stop signal, so it writes until the grace period is over.
WRITE = "while :; do echo $$TASK >>/data/log; sleep 0.5; done"


def writer(volume, **keys):
    """A service that appends its task's id to the file ``log``."""
    return {
        "image": "busybox:1",
        "command": ["sh", "-c", WRITE],
        "environment": {"TASK": "{{.Task.ID}}"},
        "stop_grace_period": "6s",
        "volumes": [f"{volume}:/data"],
        **keys,
    }


def configure(lab, services, roles=ROLES, networks=None, **changes):
    """A lab with the one stack ``app``."""
    sources = {
        mount.partition(":")[0] for each in services.values() for mount in each.get("volumes", ())
    }
    stack = {
        "services": copy.deepcopy(services),
        "volumes": {name: {} for name in sources if not name.startswith("/")},
        "networks": networks or {},
    }
    file = lab.folder / "app.yml"
    file.write_text(yaml.safe_dump(stack))
    small_swarm.configure(lab, roles, stacks={"app": {"file": str(file)}}, **changes)


def edit_phone(lab, phone, **keys):
    config = yaml.safe_load(lab.config.read_text())
    config["config"]["cloudlet:phones"][phone].update(keys)
    lab.config.write_text(yaml.safe_dump(config, sort_keys=False))


def holders(lab, volume, phones=PHONES):
    """The phones that have the volume."""
    return [one for one in phones if lab.on(one, f"ls -d {VOLUMES}/{volume} || true")]


def writers(lab, phone, volume):
    """Who wrote, in order. An id that comes twice shows two writers at one time."""
    folder = volume if volume.startswith("/") else f"{VOLUMES}/{volume}/_data"
    return [name for name, _ in groupby(lab.on(phone, f"cat {folder}/log || true").split())]


def drop_wifi(lab, phone, meanwhile=lambda: None):
    """Until the managers have given up the phone's tasks."""

    def is_down():
        return " down " in small_swarm.members(lab)[phone]

    lab.lab("wifi", phone, "off").ok()
    try:
        assert wait_for(is_down, small_swarm.MISSED_SECONDS)
        meanwhile()
    finally:
        lab.lab("wifi", phone, "on").ok()
