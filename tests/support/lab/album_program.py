"""Runs in a container: `write` adds and deletes photos for ever, and `check` reads the result.

A photo's file exists before its row in PostgreSQL, and goes after it. The mapped file's first page
has a number, and so has one further page, chosen by that number.
"""

import hashlib
import itertools
import json
import mmap
import socket
import sqlite3
import struct
import sys
import time
from pathlib import Path

PHOTOS, INDEX = Path("/photos"), Path("/index")
KEPT, PAGES, PAGE = 30, 256, 4096


def content(number):
    return hashlib.sha256(str(number).encode()).digest() * 2000


class Postgres:
    def __init__(self):
        self._socket = socket.create_connection(("db", 5432))
        self._answers = self._socket.makefile("rb")
        self._send(b"", struct.pack("!I", 196608) + b"user\0postgres\0\0")

    def run(self, statement):
        self._send(b"Q", statement.encode() + b"\0")

    def _send(self, kind, body):
        self._socket.sendall(kind + struct.pack("!I", len(body) + 4) + body)
        while True:
            kind, size = struct.unpack("!cI", self._answers.read(5))
            answer = self._answers.read(size - 4)
            if kind == b"E":
                raise ConnectionError(answer)
            if kind == b"Z":
                return


def connect():
    while True:
        try:
            return Postgres()
        except OSError:
            time.sleep(0.5)


def write():
    rows = connect()
    rows.run("CREATE TABLE IF NOT EXISTS photos (number int PRIMARY KEY)")
    index = sqlite3.connect(INDEX / "index.db", isolation_level=None)
    index.execute("pragma journal_mode = wal")
    index.execute("create table if not exists photos (number integer primary key, hash blob)")
    with (INDEX / "mapped").open("a+b") as file:
        file.truncate(PAGES * PAGE)
        mapped = mmap.mmap(file.fileno(), 0)
    first = (index.execute("select max(number) from photos").fetchone()[0] or 0) + 1
    for number in itertools.count(first):
        (PHOTOS / str(number)).write_bytes(content(number))
        rows.run(f"INSERT INTO photos VALUES ({number}) ON CONFLICT DO NOTHING")
        struct.pack_into("q", mapped, (1 + number % (PAGES - 1)) * PAGE, number)
        struct.pack_into("q", mapped, 0, number)
        index.execute("insert into photos values (?, ?)", (number, content(number)[:500]))
        (INDEX / "next").write_text(str(number))
        (INDEX / "next").replace(INDEX / "acknowledged")
        rows.run(f"DELETE FROM photos WHERE number <= {number - KEPT}")
        (PHOTOS / str(number - KEPT)).unlink(missing_ok=True)
        time.sleep(0.02)


def check():
    index = sqlite3.connect(INDEX / "index.db")
    assert index.execute("pragma integrity_check").fetchall() == [("ok",)]
    count, last = index.execute("select count(*), max(number) from photos").fetchone()
    assert count == last
    mapped = (INDEX / "mapped").read_bytes()
    newest, *pages = (struct.unpack_from("q", mapped, at * PAGE)[0] for at in range(PAGES))
    assert {*range(max(1, newest - PAGES + 3), newest + 1)} <= {*pages}
    photos = [int(it.name) for it in PHOTOS.iterdir() if it.read_bytes() == content(int(it.name))]
    print(json.dumps({"sqlite": last, "mapped": newest, "photos": photos}))


if __name__ == "__main__":
    {"write": write, "check": check}[sys.argv[1]]()
