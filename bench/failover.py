"""Measures what failover costs the phones in flash writes, processor time, memory and latency."""

import re
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from math import ceil
from statistics import median

import yaml

from bench.cluster import UP, Cluster
from cloudlet.simulator.faults import Faults
from cloudlet.terminal.tables import table
from components.base.polling import poll
from components.storage.failover.program.record import Record

PHONES = ("phone-1", "phone-2", "phone-3", "phone-4")
# Each runs one PostgreSQL. Only the last one has no failover.
BUSY, IDLE, PLAIN = "busy", "idle", "plain"
PROTECTED = (BUSY, IDLE)
COMMITS_A_SECOND = 6
# The limits for each phone. The one for writes applies at rest, to its logs and stores together.
MEMORY_LIMIT_MB = 25
IDLE_WRITES_LIMIT_MB_A_DAY = 200
_TIMED_COMMITS = 300
_START_TIMEOUT_SECONDS = 120
_DAY_SECONDS = 86400
_SECTOR_BYTES = 512
_CLOCK_TICKS_A_SECOND = 100
_DAEMON = "$(cat /run/cloudlet-failover/.daemon.pid)"
# The connections that stay: ssh on this phone, and the sshd processes that serve other phones.
_CONNECTIONS = "$(pgrep -f 'ssh: /run/cloudlet-failove[r]|sshd.*: roo[t]')"
_COMMIT = "insert into numbers default values;"
_DATABASE = {
    "image": "postgres:14-alpine",
    "environment": {"POSTGRES_PASSWORD": "bench"},
    "volumes": ["data:/var/lib/postgresql/data"],
}


@dataclass(frozen=True, kw_only=True)
class Costs:
    """What failover uses on one phone. ``core`` is the share of one core. ``written_mb_a_day`` has
    the logs first, and then the store of each stack."""

    memory_mb: float
    core: float
    written_mb_a_day: tuple[float, ...]


def measure(cluster: Cluster, seconds: float, warm_up: float, echo: Callable[[str], None]) -> None:
    """Deploys three databases on blank phones, and prints their costs at rest and under load. Each
    of the two phases lasts ``seconds``, and the first begins after ``warm_up`` seconds. Raises
    RuntimeError at the end if a phone has exceeded a limit."""
    _deploy(cluster)
    phones = Faults(cluster.name)
    records = {stack: _record(phones, stack) for stack in PROTECTED}
    for stack, record in records.items():
        echo(f"{stack}: {record.home} is its primary, and {record.standby} its standby")
    # A new PostgreSQL analyzes its catalogs, and writes the result with its next checkpoint.
    for stack in (BUSY, IDLE, PLAIN):
        _psql(phones, stack, "create table numbers (n serial primary key); vacuum; checkpoint;")
    time.sleep(warm_up)

    echo("At rest:")
    at_rest = _costs(phones, records, lambda: time.sleep(seconds))
    echo(_table(at_rest))
    echo(f"With {COMMITS_A_SECOND} commits a second in the stack {BUSY}:")
    paced = f"{_COMMIT} select pg_sleep({1 / COMMITS_A_SECOND:.3f});"
    commits = ceil(seconds * COMMITS_A_SECOND)
    under_load = _costs(phones, records, lambda: _psql(phones, BUSY, paced, commits))
    echo(_table(under_load))
    protected, plain = (_commit_milliseconds(phones, stack) for stack in (BUSY, PLAIN))
    echo(f"A commit takes {protected:.1f} ms with failover, and {plain:.1f} ms without.")
    echo(
        f"The limits for each phone are {MEMORY_LIMIT_MB} MB of memory, and "
        f"{IDLE_WRITES_LIMIT_MB_A_DAY} MB of writes a day at rest."
    )
    if exceeded := [*_exceeded_limits(at_rest, under_load)]:
        raise RuntimeError("\n".join(exceeded))


def _exceeded_limits(
    at_rest: Mapping[str, Costs], under_load: Mapping[str, Costs]
) -> Iterator[str]:
    for phone, costs in at_rest.items():
        if (written := sum(costs.written_mb_a_day)) >= IDLE_WRITES_LIMIT_MB_A_DAY:
            yield (
                f"{phone} writes {written:.0f} MB a day at rest; it must stay below "
                f"{IDLE_WRITES_LIMIT_MB_A_DAY} MB"
            )
    for phase, phones in (("at rest", at_rest), ("under load", under_load)):
        for phone, costs in phones.items():
            if costs.memory_mb > MEMORY_LIMIT_MB:
                yield (
                    f"{phone} needs {costs.memory_mb:.1f} MB of memory {phase}; the limit is "
                    f"{MEMORY_LIMIT_MB} MB"
                )


def memory_megabytes(phones: Faults, phone: str) -> float:
    """Returns the memory of the failover daemon and its connections. All pages of the daemon count,
    because only simulated phones share Python's code. The connections share theirs with sshd."""
    lines = phones.run(
        phone,
        f"""grep ^Rss: /proc/{_DAEMON}/smaps_rollup || exit
        for it in {_CONNECTIONS}; do grep -s ^Pss_Anon: /proc/$it/smaps_rollup; done; :""",
    )
    return sum(int(line.split()[1]) for line in lines.splitlines()) * 1024 / 1e6


def _deploy(cluster: Cluster) -> None:
    cluster.bare(len(PHONES))
    file = cluster.folder / "database.yml"
    file.write_text(yaml.safe_dump({"services": {"db": _DATABASE}, "volumes": {"data": {}}}))
    plain = {"file": str(file)}
    protected = {**plain, "failover": True, "failoverSize": "400m"}
    cluster.set_stacks({BUSY: protected, IDLE: protected, PLAIN: plain})
    cluster.run(UP)


def _record(phones: Faults, stack: str) -> Record:
    file = f"/var/lib/cloudlet-failover/stacks/{stack}/record"
    record = max(Record.parse(phones.run(phone, f"cat {file} || echo 0")) for phone in PHONES)
    if not record.has_standby:
        raise RuntimeError(f"the stack {stack} has no standby, so there is nothing to measure")
    return record


def _psql(phones: Faults, stack: str, line: str, times: int = 1) -> str:
    """Sends the line to the stack's database so many times. Returns what psql has printed."""
    in_task = f"docker exec -i $(docker ps -q -f name={stack}_db)"
    # While it creates its database, PostgreSQL does not listen on TCP.
    is_ready = f"{in_task} pg_isready -q -h 127.0.0.1 && echo yes; :"
    psql = f"{in_task} psql -q -U postgres -v ON_ERROR_STOP=1 -c '\\timing' -f -"
    for _ in poll(_START_TIMEOUT_SECONDS, every=1):
        for phone in PHONES:
            if phones.run(phone, is_ready).strip():
                return phones.run(phone, f"yes '{line}' | head -n {times} | {psql}")
    raise RuntimeError(f"{stack}_db does not answer on any phone")


def _commit_milliseconds(phones: Faults, stack: str) -> float:
    printed = _psql(phones, stack, _COMMIT, _TIMED_COMMITS)
    return median(map(float, re.findall(r"Time: ([\d.]+) ms", printed)))


def _costs(
    phones: Faults, records: Mapping[str, Record], work: Callable[[], object]
) -> dict[str, Costs]:
    """Returns what each phone uses while ``work`` runs."""

    def count(phone: str) -> list[float]:
        stores = (
            _store_bytes(phones, phone, stack) if phone in (record.home, record.standby) else 0
            for stack, record in records.items()
        )
        return [_processor_seconds(phones, phone), _log_bytes(phones, phone), *stores]

    before, began = {phone: count(phone) for phone in PHONES}, time.monotonic()
    work()
    seconds = time.monotonic() - began
    costs: dict[str, Costs] = {}
    for phone in PHONES:
        pairs = zip(before[phone], count(phone), strict=True)
        core, *written = ((new - old) / seconds for old, new in pairs)
        costs[phone] = Costs(
            memory_mb=memory_megabytes(phones, phone),
            core=core,
            written_mb_a_day=tuple(rate * _DAY_SECONDS / 1e6 for rate in written),
        )
    return costs


def _table(phones: Mapping[str, Costs]) -> str:
    rows = [
        ["phone", "memory", "core", "logs a day", *(f"store {stack} a day" for stack in PROTECTED)]
    ]
    for phone, costs in phones.items():
        a_day = (f"{megabytes:.0f} MB" for megabytes in costs.written_mb_a_day)
        rows.append([phone, f"{costs.memory_mb:.0f} MB", f"{100 * costs.core:.1f} %", *a_day])
    return "\n".join(table(rows))


def _processor_seconds(phones: Faults, phone: str) -> float:
    """Includes all programs that the daemon and its connections have started."""
    lines = phones.run(phone, f"for it in {_DAEMON} {_CONNECTIONS}; do cat /proc/$it/stat; done; :")
    times = (line.rpartition(")")[2].split()[11:15] for line in lines.splitlines())
    return (
        sum(int(ticks) for process_times in times for ticks in process_times)
        / _CLOCK_TICKS_A_SECOND
    )


def _store_bytes(phones: Faults, phone: str, stack: str) -> int:
    """Returns the bytes written to a btrfs store, without the journal of the phone's own disk."""
    mounted = phones.run(phone, f"findmnt -no SOURCE /run/cloudlet-failover/{stack}/store")
    device = mounted.strip().rpartition("/")[2]
    return int(phones.run(phone, f"cat /sys/block/{device}/stat").split()[6]) * _SECTOR_BYTES


def _log_bytes(phones: Faults, phone: str) -> int:
    """Returns the size of the logs and the swarm's files, into which failover may write."""
    places = "/var/log /var/lib/docker/swarm /var/lib/cloudlet"
    return int(phones.run(phone, f"du -sbc {places} | tail -n 1").split()[0])
