"""Three replicas write into a mounted folder of settings."""

import pytest
import yaml

from tests.support.file_trees import write
from tests.support.lab import copies, nas
from tests.support.lab.harness import ROOT, Lab

pytestmark = [pytest.mark.slow, pytest.mark.phones(1), pytest.mark.promise("written-folders")]

PHONE, VOLUME, REPLICAS, ROWS_EACH = "phone-1", "club_dir-config", 3, 33
WEB = {
    "image": "busybox:1",
    "init": True,
    "command": "sleep 1d",
    "volumes": ["./config:/config"],
    "deploy": {"replicas": REPLICAS},
}
FILES = {
    "compose.yaml": yaml.safe_dump({"services": {"web": WEB}}).encode(),
    "config/users.json": b"first\n",
}


def in_each_replica(lab, command):
    containers = lab.on(PHONE, "docker ps -q -f name=club_web").split()
    return [lab.on(PHONE, f"docker exec {it} sh -ec '{command}'") for it in containers]


def rows_by_replica(lab):
    return [it.split() for it in in_each_replica(lab, "cat /config/users.json")]


def add_rows(lab):
    in_each_replica(lab, f'seq {ROWS_EACH} | sed "s/^/$(hostname)-/" >>/config/users.json')
    return rows_by_replica(lab)[0]


def check_out(lab):
    """Writes what a git clone of the project has."""
    write(lab.folder / "club", FILES)
    stacks = {"club": {"compose": str(lab.folder / "club")}}
    lab.configure(stacks=stacks, secrets=None, backup={"every": "6h", "to": [nas.SFTP]})
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", copies.PASSWORD).ok()
    nas.authorize(lab.operations("backup", "--keys").ok().output)


@pytest.fixture(scope="module")
def club(lab):
    with nas.running():
        check_out(lab)
        lab.up().ok()
        yield lab


def test_every_row_is_there_after_down_and_up(club):
    rows = add_rows(club)
    assert len({*rows}) == 1 + REPLICAS * ROWS_EACH
    club.destroy().ok()
    club.up().ok()
    assert rows_by_replica(club) == [rows] * REPLICAS


def test_the_nas_alone_brings_every_row_to_a_new_phone_and_computer(club, tmp_path):
    rows = add_rows(club)
    copies.copy(club, [(PHONE, VOLUME)])
    club.lab("replace", PHONE).ok()
    for receipt in ROOT.glob(f".cloudlet/mirrors/*/{VOLUME}@*"):
        receipt.unlink()
    clone = Lab(tmp_path, phones=1)
    check_out(clone)
    clone.up().ok()
    assert rows_by_replica(clone) == [rows] * REPLICAS
