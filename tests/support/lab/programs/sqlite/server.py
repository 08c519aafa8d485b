"""Keeps rows in SQLite in WAL mode. ``/add/TEXT`` stores one, and each answer has all rows.

It never closes the database, so new rows are only in the write-ahead log, also after a stop. It
migrates the data to its ``SCHEMA``, and refuses data of a later one.
"""

import json
import os
import signal
import sqlite3
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

VERSION, SCHEMA = os.environ["VERSION"], int(os.environ["SCHEMA"])


def open_database():
    opened = sqlite3.connect("/data/app.db", isolation_level=None)
    opened.execute("pragma journal_mode = wal")
    (found,) = opened.execute("pragma user_version").fetchone()
    if found > SCHEMA:
        if Path("/seen").is_dir():
            with Path("/seen/refused").open("a") as file:
                print(VERSION, file=file)
        sys.exit("error: the database is from a later version")
    opened.execute("create table if not exists notes (text)")
    opened.execute(f"pragma user_version = {SCHEMA}")
    return opened


class Rows(BaseHTTPRequestHandler):
    timeout = 3

    def do_GET(self):
        if self.path.startswith("/add/"):
            database.execute("insert into notes values (?)", [self.path.removeprefix("/add/")])
        rows = [text for (text,) in database.execute("select text from notes order by rowid")]
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(json.dumps({"version": VERSION, "rows": rows}).encode())


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
signal.signal(signal.SIGALRM, lambda *_: os._exit(1))
signal.alarm(int(os.environ.get("DIES_AFTER", "0")))
database = open_database()
HTTPServer(("", 8080), Rows).serve_forever()
