"""``write`` stores a number in each database every 2 s, and records each acknowledged one with the
time of its answer. The number is the time of the request. ``read`` prints what the databases have,
and ``time`` the median microseconds of 300 commits.
"""
# pyright: reportMissingImports=false, reportMissingModuleSource=false

import json
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from statistics import median
from timeit import repeat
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
                    number = time.time_ns() // 1000
                    store(number)
                    print(number, time.time(), file=file)
                    time.sleep(2)
            time.sleep(2)


def microseconds(store):
    return 1e6 * median(repeat(lambda: store(time.time_ns() // 1000), number=1, repeat=300))


if sys.argv[1] == "time":
    print(json.dumps({name: microseconds(connect()[0]) for name, connect in DATABASES.items()}))
elif sys.argv[1] == "write":
    for each in DATABASES:
        threading.Thread(target=write, args=(each,)).start()
else:
    print(json.dumps({name: connect()[1]() for name, connect in DATABASES.items()}))
