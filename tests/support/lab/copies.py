"""A tiny service with a volume, and the scheduled copies that the phones make."""

from __future__ import annotations

import yaml

from components.storage.backups import backup_keys
from tests.support.backup_phone import key_of
from tests.support.lab import phones
from tests.support.lab.harness import wait_for
from tests.support.lab.orders import DATABASE, STORAGE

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
# A volume that a restore has set aside. No backup may include it.
MOVED = f"{VOLUME}.moved-20261201"
PASSWORD = "a-second-drawer"
COPY_SECONDS = 300
# The notes and the database, each with its phone.
BOTH = ((HOLDER, VOLUME), (STORAGE, DATABASE))


def write_stack(lab, services):
    file = lab.folder / "notes.yml"
    file.write_text(yaml.safe_dump({"services": services, "volumes": {"data": {}}}))
    return {"notes": {"file": str(file)}}


def make_due(lab, phone=HOLDER, volume=VOLUME, *, touch=True):
    """Without a restart, the phone would look for due copies only every five minutes."""
    phones.switch(lab, phone, "stop", "cloudlet-copies")
    lab.on(phone, f"rm -f {COPIES_DIR}/status/{volume} {COPIES_DIR}/resting/{volume}")
    # A volume without a container gets a copy only after a change.
    if touch:
        lab.on(phone, f"chmod u+r /var/lib/docker/volumes/{volume}/_data")
    phones.switch(lab, phone, "start", "cloudlet-copies")


def failure(lab, phone=HOLDER, volume=VOLUME):
    """Waits for the end of the scheduled copy; empty if it went well."""
    status = f"{COPIES_DIR}/status/{volume}"
    assert wait_for(lambda: lab.on(phone, f"cat {status} || true"), COPY_SECONDS, pause=1)
    return lab.on(phone, f"sed -n 's/^failed=//p' {status}").strip()


def copy(lab, volumes=((HOLDER, VOLUME),)):
    """Each phone makes a scheduled copy of its volume, all at the same time."""
    for phone, volume in volumes:
        make_due(lab, phone, volume)
    for phone, volume in volumes:
        reason = failure(lab, phone, volume)
        assert not reason, reason


def knowing(lab, volume, password=PASSWORD):
    """The phones that store something which yields the key of the volume's backups."""
    secrets = (password, backup_keys.seed(password), key_of(volume, password))
    patterns = " ".join(f"-e {secret}" for secret in secrets)
    folders = "/var/lib/cloudlet* /run/cloudlet* /tmp"
    search = f"grep -rlsF -D skip {patterns} {folders} || true"
    return [phone for phone in sorted(lab.value("phones")) if lab.on(phone, search)]


def opens(lab, phone, volume, password):
    """Whether restic opens the backups that the phone stores of this volume."""
    keys = f"restic --no-cache --no-lock -r {KEPT}/{volume} list keys 2>/dev/null || true"
    return bool(lab.on(phone, f"RESTIC_PASSWORD={password} {keys}").strip())


def empty(lab):
    lab.on(HOLDER, f"find {BESIDE}/_data -mindepth 1 -delete")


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
    lines = lab.operations("restore", "--list", "--volumes", "notes").ok().output.splitlines()
    return [line.split() for line in lines if line[:1].isdigit()]


def restore(lab, *options):
    return lab.operations("restore", "--volumes", "notes", "--yes", *options)
