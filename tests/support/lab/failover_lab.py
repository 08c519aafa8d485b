"""The shared lab for failover: three managers and a worker. Its stack `app` is protected, and may
run on each phone. Its stack `plain` has no failover, and stays on the managers."""

import hashlib
from contextlib import contextmanager
from unittest.mock import patch

import yaml

from tests.support.lab import marker_stack, protected_stack, small_swarm
from tests.support.lab.marker_stack import WORKER, await_standby, service
from tests.support.lab.protected_stack import VOLUMES, read
from tests.support.lab.shared_lab import change_settings

MANAGERS = [phone for phone in small_swarm.USUAL if phone != WORKER]
ON_MANAGERS = "node.role == manager"
PROTECTED = {"failover": True, "failoverSize": "200m"}
STORES = "/var/lib/docker/cloudlet-failover"
# As on a kernel before Linux 5.4.
_OLD_NFT = """#!/bin/sh
case "$*" in *"meta time"*) echo "Error: Could not process rule: Not supported" >&2; exit 1 ;; esac
exec "$0.real" "$@"
"""


def configure(lab):
    small_swarm.configure(lab, stacks={})
    set_protected(lab, "app", service())
    set_stack(lab, "plain", service(ON_MANAGERS))


def set_stack(lab, stack, db, **settings):
    """Adds or changes a stack with the one service `db`. Each version gets its own compose file,
    so the cleanup undoes the change when it restores the lab's file."""
    version = hashlib.sha256(yaml.safe_dump(db).encode()).hexdigest()[:8]
    entry = marker_stack.write_stack(lab, f"{stack}-{version}", db) | settings
    change_settings(lab, stacks=lab.value("stacks") | {stack: entry})


def set_protected(lab, stack, db, **settings):
    set_stack(lab, stack, db, **PROTECTED | settings)


def only_on(*phones):
    """Returns the placement constraints that exclude all other phones."""
    return [f"node.labels.cloudlet.phone != {it}" for it in small_swarm.USUAL if it not in phones]


def make_primary(lab, phone, stack="app"):
    """Moves the stack unless it runs on the phone. Returns its record with an armed standby."""
    if await_standby(lab, stack).home != phone:
        lab.operations("move", f"{stack}_data", phone).ok()
    return await_standby(lab, stack)


def set_aside(lab, phone, volume):
    return [it for it in protected_stack.set_aside(lab, phone) if it.startswith(f"{volume}.")]


def drop_volumes(lab, keys, *constraints):
    """Gives `app` these volumes with a file in each, and takes them out of its compose file."""
    set_protected(lab, "app", service(*constraints, volumes=("data", *keys)))
    lab.up().ok()
    marker_stack.in_service(lab, " && ".join(f"echo dropped >/{key}/file" for key in keys))
    set_protected(lab, "app", service(*constraints))
    with patch.dict(lab.environment, CLOUDLET_FORCE="app"):
        lab.up().ok()


def remove_with_docker(lab, phone, volume):
    """Docker deletes the files, and may then fail at the folder, which is a mount point."""
    file = f"cat {VOLUMES}/{volume}/_data/file"
    assert read(lab, phone, file)
    lab.on(phone, f"docker ps -aq -f volume={volume} | xargs -r docker rm")
    lab.on(phone, f"docker volume rm {volume} || true")
    assert not read(lab, phone, file)


def assert_unprotected(lab, phone, marker):
    """The phone has the marker of `app` in an ordinary volume, and no phone has a store."""
    assert read(lab, phone, f"cat {VOLUMES}/app_data/_data/{marker}") == "precious\n"
    assert [it for it in lab.phones if read(lab, it, f"ls {STORES}/app.btrfs")] == []


@contextmanager
def without_fence(lab, *phones):
    """The phones' nft refuses the rule that ends a lease."""
    paths = {phone: lab.on(phone, "command -v nft").strip() for phone in phones}
    for phone, nft in paths.items():
        lab.on(phone, f"mv {nft} {nft}.real && cat >{nft} <<'END' && chmod +x {nft}\n{_OLD_NFT}END")
    try:
        yield
    finally:
        for phone, nft in paths.items():
            lab.on(phone, f"mv {nft}.real {nft}")
