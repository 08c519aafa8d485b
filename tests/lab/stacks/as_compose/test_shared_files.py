"""A folder below /run, and a SQLite file, work as with `docker compose up`."""

import sqlite3
from contextlib import closing

import pytest

from tests.lab.support.https import container

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

FILE = """
services:
  db:
    image: busybox:1
    init: true
    command: sh -c 'touch /s/ready; sleep 1d'
    volumes: ["/run/notes:/s"]
  web:
    image: busybox:1
    init: true
    command: sleep 1d
    volumes: ["/run/notes:/s", "./notes.db:/data/notes.db"]
"""


def test_services_share_the_folder_and_a_write_into_the_database_outlives_an_update(lab):
    def in_web(line):
        return lab.on("phone-1", f"docker exec {container('notes_web')} sh -c '{line}'")

    (folder := lab.folder / "notes").mkdir()
    (folder / "compose.yaml").write_text(FILE)
    with closing(sqlite3.connect(folder / "notes.db")) as database:
        database.execute("create table t(x)")
    lab.configure(stacks={"notes": {"compose": str(folder)}})
    lab.up().ok()
    assert in_web("ls /s; head -c 6 /data/notes.db") == "ready\nSQLite"
    in_web("printf mine >>/data/notes.db")
    before = lab.tasks()
    (folder / "compose.yaml").write_text(FILE.replace("command: sleep 1d", "command: sleep 2d"))
    lab.up().ok()
    assert lab.tasks() != before
    assert in_web("tail -c 4 /data/notes.db") == "mine"
