"""`cp` replaces a file of a service that keeps its data in memory, and saves it when it stops."""

import os
import struct

import pytest

from components.storage.files.entries import ACCESS_ACL
from tests.support.lab.deployments import tasks_of

pytestmark = pytest.mark.slow
STACK = """
services:
  memo:
    image: busybox:1
    command:
      - sh
      - -c
      - cat /data/rows >/loaded; trap 'cat /loaded >/data/rows; exit' TERM; sleep 1d & wait
    volumes: [memo:/data]
volumes: {memo: {}}
"""
ROWS = ((1, 6, -1), (2, 6, 1001), (4, 0, -1), (16, 6, -1), (32, 0, -1))
ACL = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *row) for row in ROWS)


def test_the_service_stops_only_for_a_replaced_file_and_then_has_it(lab, own_stack, tmp_path):
    own_stack.write(STACK)
    lab.up().ok()
    name, here, back = f"{own_stack.name}_memo", tmp_path / "here", tmp_path / "back"
    (here / "closed").mkdir(parents=True, mode=0o555)
    (here / "keys").symlink_to("/data/closed")
    (rows := here / "rows").write_text("one")
    os.setxattr(rows, ACCESS_ACL, ACL)
    before = tasks_of(lab, name)
    assert f"write {name}:/" in lab.operations("cp", str(here), f"{name}:/data/").output
    lab.operations("cp", str(here), f"{name}:/").ok()
    assert tasks_of(lab, name) == before

    rows.unlink()
    rows.write_text("three")
    lab.operations("cp", str(here), f"{name}:/", "--yes").ok()
    assert lab.operations("exec", name, "cat", "/loaded").ok().output == "three"

    lab.operations("cp", f"{name}:/", str(back)).ok()
    assert os.getxattr(back / "rows", ACCESS_ACL) == ACL
    assert str((back / "keys").readlink()) == "/data/closed"
    assert (back / "closed").stat().st_mode & 0o777 == 0o555
