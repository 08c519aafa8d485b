"""Two phones: one runs a tiny service with a volume, and the other keeps its copies."""

from __future__ import annotations

import yaml

from tests.lab.support import small_swarm

# Of the kind nura: it comes without restic and ssh.
HOLDER = "phone-3"
KEEPER = "phone-1"
VOLUME = "notes_data"
BESIDE = f"/var/lib/docker/volumes/{VOLUME}"
COPIES_DIR = "/var/lib/cloudlet/copies"
COPIES = f"sh {COPIES_DIR}/copies.sh"
KEPT = "/var/lib/cloudlet-copies/volumes"
SERVICE = {
    "image": "busybox:1",
    "command": ["sh", "-c", "trap exit TERM; while :; do sleep 1; done"],
    "volumes": ["data:/data"],
    "deploy": {"placement": {"constraints": [f"node.labels.cloudlet.phone == {HOLDER}"]}},
}


def write_stack(lab, services):
    file = lab.folder / "notes.yml"
    file.write_text(yaml.safe_dump({"services": services, "volumes": {"data": {}}}))
    return {"notes": {"file": str(file)}}


def deploy(lab, **backup):
    """The lab with these settings for copies."""
    roles = {HOLDER: "manager", KEEPER: "worker"}
    small_swarm.configure(lab, roles, stacks=write_stack(lab, {"pad": SERVICE}), backup=backup)
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()
    lab.up().ok()


def write(lab, text):
    lab.on(HOLDER, f"printf %s {text} >{BESIDE}/_data/note && chown 70:71 {BESIDE}/_data/note")


def note(lab):
    """The note and its owner as the service sees them, even while it is paused."""
    process = "$(docker inspect -f '{{.State.Pid}}' $(docker ps -q -f name=notes_pad))"
    return lab.on(
        HOLDER, f"cd /proc/{process}/root/data && cat note && stat -c ' %u:%g' note"
    ).strip()


def listed(lab):
    """The rows of `make restore LIST=1`, each as its words."""
    lines = lab.operations("restore", "--list").ok().output.splitlines()
    return [line.split() for line in lines if line[:1].isdigit()]


def restore(lab, *options):
    return lab.operations("restore", "--volumes", "notes", "--yes", *options)
