"""``write`` stores two numbers a second in each database, and records those that were acknowledged.
``count`` prints, for each database, how many were acknowledged and how many of them are missing."""
# pyright: reportMissingImports=false, reportMissingModuleSource=false

import json
import os
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from urllib.request import urlopen

import psycopg2
import pymysql
import redis

SECONDS = 3 if sys.argv[1] == "write" else 20
# The client stops writing by itself if a test run was killed.
END = time.monotonic() + 7200


def sql(connection):
    cursor = connection.cursor()
    cursor.execute("create table if not exists numbers (n bigint)")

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


def open_redis():
    client = redis.Redis("redis", socket_timeout=SECONDS, socket_connect_timeout=SECONDS)
    return lambda number: client.sadd("numbers", number), lambda: client.smembers("numbers")


def open_sqlite():
    def ask(number=""):
        with urlopen(f"http://sqlite/{number}", timeout=SECONDS) as answer:
            return json.load(answer)

    return ask, ask


DATABASES = {
    "postgres": open_postgres,
    "mariadb": open_mariadb,
    "redis": open_redis,
    "sqlite": open_sqlite,
}


def record(name):
    return Path(f"/acknowledged/{os.environ['STACK']}_{name}")


def write(name):
    with record(name).open("a", buffering=1) as file:
        while time.monotonic() < END:
            with suppress(Exception):
                store, _ = DATABASES[name]()
                while time.monotonic() < END:
                    number = time.time_ns() // 1_000_000
                    store(number)
                    print(number, file=file)
                    time.sleep(0.5)
            time.sleep(0.5)


def count(name):
    acknowledged = {int(line) for line in record(name).read_text().split()}
    try:
        stored = {int(number) for number in DATABASES[name]()[1]()}
    except Exception as error:  # noqa: BLE001
        return {"acknowledged": len(acknowledged), "error": str(error)}
    missing = acknowledged - stored
    return {
        "acknowledged": len(acknowledged),
        "missing": len(missing),
        "first_missing": min(missing, default=0) / 1000,
        "last_write": max(acknowledged, default=0) / 1000,
    }


if sys.argv[1] == "write":
    for each in DATABASES:
        threading.Thread(target=write, args=(each,)).start()
else:
    print(json.dumps({name: count(name) for name in sys.argv[2:]}))
