"""The guestbook's migration and worker."""

import os
import sys
import time

from pg8000.native import Connection


def query(sql: str, **values: object) -> list:
    """Runs one statement, and returns its rows."""
    user, host, password = (os.environ[it] for it in ("PGUSER", "PGHOST", "PGPASSWORD"))
    with Connection(user, host, password=password) as database:
        return database.run(sql, **values)


def migrate() -> None:
    """Only adds to the schema, because the old version still serves."""
    query("CREATE TABLE IF NOT EXISTS entries (id serial PRIMARY KEY, text text, words int)")


def work() -> None:
    """Counts the words of new entries."""
    while True:
        for key, text in query("SELECT id, text FROM entries WHERE words IS NULL"):
            query("UPDATE entries SET words = :n WHERE id = :key", n=len(text.split()), key=key)
        time.sleep(5)


if __name__ == "__main__":
    {"migrate": migrate, "work": work}[sys.argv[1]]()
