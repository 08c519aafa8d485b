"""Real SQLite databases in WAL mode, as a running or killed application leaves them."""

import shutil
import sqlite3
import tempfile
from contextlib import closing
from pathlib import Path

_INSERT = "insert into notes values (zeroblob(500))"


def write_database(file, rows=0, logged=0):
    """``rows`` are in the file itself, and the ``logged`` ones only in its write-ahead log."""
    file.parent.mkdir(parents=True, exist_ok=True)
    with closing(sqlite3.connect(file)) as database:
        database.executescript("pragma synchronous = off; pragma journal_mode = wal")
        database.execute("create table notes (text)")
        database.executemany(_INSERT, [()] * rows)
        database.commit()
    if logged:
        log_rows(file, logged)


def log_rows(file, count):
    """Adds rows without a change of the file itself."""
    with tempfile.TemporaryDirectory() as folder:
        twin = shutil.copy(file, folder)
        with closing(sqlite3.connect(twin)) as database:
            database.execute("pragma synchronous = off")
            database.executemany(_INSERT, [()] * count)
            database.commit()
            shutil.copy(f"{twin}-wal", file.parent)


def count_rows(file):
    """Reads a copy, because SQLite would move the log's rows into the file."""
    with tempfile.TemporaryDirectory() as folder:
        for each in file.parent.glob(f"{file.name}*"):
            shutil.copy(each, folder)
        with closing(sqlite3.connect(Path(folder, file.name))) as database:
            return database.execute("select count(*) from notes").fetchone()[0]
