"""``write`` stores a number a second in each database, and records each acknowledged one with the
time of its answer. The number is the time of the request. ``read`` prints what the databases have.
"""
# pyright: reportMissingImports=false, reportMissingModuleSource=false

import json
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from urllib.request import urlopen

import psycopg2
import pymysql

SECONDS = 5 if sys.argv[1] == "write" else 20
FOLDER = Path("/acknowledged")
# The client stops by itself if a test run was killed.
END = time.monotonic() + 7200


def sql(connection):
    cursor = connection.cursor()
    cursor.execute("create table if not exists numbers (n bigint primary key)")

    def read():
        cursor.execute("select n from numbers")
        return [row[0] for row in cursor.fetchall()]

    return lambda number: cursor.execute("insert into numbers values (%s)", [number]), read


def open_postgres():
    connection = psycopg2.connect(
        "host=postgres user=postgres password=x keepalives_idle=3 keepalives_interval=1",
        connect_timeout=SECONDS,
        tcp_user_timeout=SECONDS * 1000,
    )
    connection.autocommit = True
    return sql(connection)


def open_mariadb():
    limits = dict.fromkeys(("connect_timeout", "read_timeout", "write_timeout"), SECONDS)
    return sql(pymysql.connect(host="mariadb", database="mysql", autocommit=True, **limits))


def open_sqlite():
    def ask(number=""):
        with urlopen(f"http://sqlite/{number}", timeout=SECONDS) as answer:
            return json.load(answer)

    return ask, ask


DATABASES = {"postgres": open_postgres, "mariadb": open_mariadb, "sqlite": open_sqlite}


def write(name):
    with (FOLDER / name).open("a", buffering=1) as file:
        while time.monotonic() < END:
            with suppress(Exception):
                store, _ = DATABASES[name]()
                while time.monotonic() < END:
                    if not (FOLDER / "idle").exists():
                        number = time.time_ns() // 1000
                        store(number)
                        print(number, time.time(), file=file)
                    time.sleep(1)
            time.sleep(1)


if sys.argv[1] == "write":
    for each in DATABASES:
        threading.Thread(target=write, args=(each,)).start()
else:
    print(json.dumps({name: connect()[1]() for name, connect in DATABASES.items()}))
