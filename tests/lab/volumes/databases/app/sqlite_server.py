"""Keeps rows in SQLite: ``/NUMBER`` stores one, and ``/`` lists all."""

import json
import sqlite3
from http.server import BaseHTTPRequestHandler, HTTPServer

database = sqlite3.connect("/data/rows.db", isolation_level=None)
database.execute("create table if not exists numbers (n integer)")


class Rows(BaseHTTPRequestHandler):
    timeout = 3

    def do_GET(self):
        if number := self.path[1:]:
            rows = database.execute("insert into numbers values (?)", [int(number)])
        else:
            rows = database.execute("select n from numbers")
        body = json.dumps([row[0] for row in rows]).encode()
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(body)


HTTPServer(("", 80), Rows).serve_forever()
