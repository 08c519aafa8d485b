"""Measures the resource usage of idle phones: memory, flash writes, processor and wifi."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cloudlet.operations.labs import DeployedLab
from cloudlet.terminal.tables import table
from components.remote.scripts import checked
from components.remote.shell import command, parse_facts
from components.remote.ssh import Host, connect

_COUNTERS = (Path(__file__).parent / "idle.sh").read_text()
_SAMPLE = (Path(__file__).parent.parent / "load_test" / "sample.sh").read_text()
# A busy phone may answer late.
_TIMEOUT_SECONDS = 60
_MINUTES_OF_A_DAY = 24 * 60
# Linux counts a hundred ticks in a second, so ticks for each second are per cent of a core.
_HEAD = (
    *("phone", "memory", "written", "in a day", "core: cloudlet", "core: all"),
    *("processes/min", "packets/min", "pings/min"),
)


def measured(lab: DeployedLab, minutes: float) -> str:
    """Returns a table of idle phones' resource usage. Raises PhoneError if one is unreachable."""
    with ThreadPoolExecutor(len(lab.hosts)) as pool:
        rows = list(pool.map(lambda host: _phone(host, minutes), lab.hosts.values()))
    return "\n".join(table([_HEAD, *rows]))


def _phone(host: Host, minutes: float) -> tuple[str, ...]:
    seconds = int(minutes * 60)
    with connect(host) as session:
        line = command(str(seconds), root=True)
        counted = checked(session, session.run(line, _COUNTERS, seconds + _TIMEOUT_SECONDS))
        sample = checked(session, session.run(command(), _SAMPLE, _TIMEOUT_SECONDS))
    used = {name: float(value) for name, value in parse_facts(counted).items()}
    megabytes = used["written"] / 2**20
    return (
        host.name,
        f"{parse_facts(sample)['memory_mb']} MB",
        f"{megabytes:.1f} MB",
        f"{megabytes / minutes * _MINUTES_OF_A_DAY:.0f} MB",
        *(f"{used[name] / seconds:.2f} %" for name in ("own_ticks", "all_ticks")),
        *(f"{used[name] / minutes:.0f}" for name in ("processes", "packets", "pings")),
    )
