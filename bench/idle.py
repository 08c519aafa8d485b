"""Measures the memory and the writes to flash of a lab's phones, while nobody uses it."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cloudlet.operations.labs import DeployedLab
from cloudlet.toolchain.tables import table
from components.remote.scripts import checked
from components.remote.shell import command, parse_facts
from components.remote.ssh import Host, connect

_WRITES = (Path(__file__).parent / "idle.sh").read_text()
_SAMPLE = (Path(__file__).parent.parent / "load_test" / "sample.sh").read_text()
# A busy phone may answer late.
_PATIENCE = 60
_MINUTES_OF_A_DAY = 24 * 60


def measured(lab: DeployedLab, minutes: float) -> str:
    """A table with a line for each phone. Raises PhoneError if a phone does not answer."""
    with ThreadPoolExecutor(len(lab.hosts)) as pool:
        rows = list(pool.map(lambda host: _phone(host, minutes), lab.hosts.values()))
    return "\n".join(table([("phone", "memory", "written", "in a day"), *rows]))


def _phone(host: Host, minutes: float) -> tuple[str, ...]:
    seconds = int(minutes * 60)
    with connect(host) as session:
        line = command(str(seconds), root=True)
        writes = checked(session, session.run(line, _WRITES, seconds + _PATIENCE))
        sample = checked(session, session.run(command(), _SAMPLE, _PATIENCE))
    megabytes = int(parse_facts(writes)["written_kb"]) / 1024
    return (
        host.name,
        f"{parse_facts(sample)['memory_mb']} MB",
        f"{megabytes:.1f} MB",
        f"{megabytes / minutes * _MINUTES_OF_A_DAY:.0f} MB",
    )
