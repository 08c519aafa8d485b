"""Asks a phone how much memory its tasks use, which the managers do not track."""

from collections.abc import Iterable

from components.remote import logins
from components.remote.scripts import run_script
from components.remote.ssh import Host

SCRIPT = "task_memory.sh"
_TIMEOUT_SECONDS = 15.0


def read(host: Host, containers: Iterable[str]) -> dict[str, int]:
    """Returns the bytes of each container that still runs, and the phone's own figures under the
    names that the script gives them. Raises PhoneError."""
    with logins.connect(host) as session:
        output = run_script(session, SCRIPT, *containers, root=False, seconds=_TIMEOUT_SECONDS)
    # A login script may print other lines.
    lines = (line.partition(" ") for line in output.splitlines())
    return {name: int(size) for name, _, size in lines if size.isdecimal()}
