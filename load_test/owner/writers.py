# pyright: reportMissingTypeStubs=false, reportUnknownMemberType=false
"""Writes to one database through each phone, and records what the database acknowledges."""

import threading
import time
from collections.abc import Generator, Sequence
from contextlib import closing, contextmanager, suppress
from typing import Any, cast

from pg8000.native import Connection, Error

from components.remote.parallel import in_background

from ..client import SECONDS  # noqa: TID252  pip installs the package under a different name
from .ledger import NANO, Write

PAUSE_SECONDS = 2.5
_IDENTITY = "select pg_postmaster_start_time()::text, system_identifier from pg_control_system()"
_TABLE = "create table if not exists writes (number bigint)"
# The journal file shows which writes a copy has, without starting a server on the copy. It is
# written after the commit, so it has no write that the copy's table lacks.
_WRITE = (
    "begin; insert into writes values ({0}); commit; copy (select {0}) to program 'cat >>journal'"
)


class WritingClients:
    """The clients that write to one database. They keep their connections open, as an application
    does, so after a failover they may still send writes to the former primary phone."""

    def __init__(self, addresses: Sequence[str], port: int, writes: list[Write]) -> None:
        self._addresses, self._port, self._writes = addresses, port, writes
        self._last = dict.fromkeys(addresses, 0.0)

    def answered_since(self, moment: float, *, everywhere: bool = False) -> bool:
        """Whether a write sent after the Unix time ``moment`` has succeeded through any phone, or,
        with ``everywhere``, through every phone."""
        return (min if everywhere else max)(self._last.values()) > moment

    def served(self) -> set[int] | None:
        """Returns the ids of the test writes now in the database; None if it is unreachable."""
        address = max(self._last, key=self._last.__getitem__)
        with suppress(OSError, Error), closing(self._connect(address)) as login:
            return {row[0] for row in cast("list[Any]", login.run("table writes"))}

    @contextmanager
    def running(self) -> Generator[None]:
        stop = threading.Event()
        joins = [
            in_background(lambda address=address: self._repeat(address, stop))
            for address in self._addresses
        ]
        try:
            yield
        finally:
            stop.set()
            for join in joins:
                join()

    def _repeat(self, address: str, stop: threading.Event) -> None:
        # Evenly spread, so that a short time with two writers has writes of both.
        pause = PAUSE_SECONDS * self._addresses.index(address) / len(self._addresses)
        while not stop.wait(pause):
            pause = PAUSE_SECONDS
            with suppress(OSError, Error), closing(self._connect(address)) as login:
                server, database = cast("list[Any]", login.run(_IDENTITY))[0]
                login.run(_TABLE)
                while not stop.is_set():
                    number = time.time_ns()
                    login.run(_WRITE.format(number))
                    self._writes.append(Write(number, time.time_ns(), server, str(database)))
                    self._last[address] = number / NANO
                    stop.wait(pause)

    def _connect(self, address: str) -> Connection:
        place = address, None, self._port, "campaign"
        return Connection("postgres", *place, ssl_context=False, timeout=SECONDS)
