"""Reads the locks in Pulumi's state, and checks whether their processes still run."""

import json
import re
import socket
from dataclasses import dataclass
from enum import Enum, auto
from pathlib import Path

from components.base.processes import is_alive


@dataclass(frozen=True, kw_only=True)
class Lock:
    """A lock on a Pulumi stack, with the process that holds it."""

    path: Path | None = None
    pid: int
    user: str
    host: str
    since: str


class LockStatus(Enum):
    """Whether a lock's process has exited, still runs, or is on another computer."""

    STALE = auto()
    HELD = auto()
    ELSEWHERE = auto()


def read(state: Path, project: str, stack: str) -> list[Lock]:
    """Returns a Pulumi stack's locks, from the `file://` backend in the folder `state`.

    A lock file may disappear during the read, or be incomplete after a kill. An incomplete file
    counts as a lock with an unknown holder.
    """
    directory = state / ".pulumi" / "locks" / "organization" / project / stack
    locks: list[Lock] = []
    for path in sorted(directory.glob("*.json")):
        try:
            content = json.loads(path.read_text(encoding="utf-8") or "{}")
        except FileNotFoundError:
            continue
        except ValueError:
            content = {}
        locks.append(
            Lock(
                path=path,
                pid=int(content.get("pid", 0)),
                user=str(content.get("username", "someone")),
                host=str(content.get("hostname", socket.gethostname())),
                since=str(content.get("timestamp", "an unknown time")),
            )
        )
    return locks


def parse(errors: str) -> list[Lock]:
    """Returns the locks that Pulumi lists when it refuses a command."""
    holders = re.findall(r"created by (.*)@(\S+) \(pid (\d+)\) at (\S+)", errors)
    return [Lock(user=user, host=host, pid=int(pid), since=at) for user, host, pid, at in holders]


def lock_status(lock: Lock) -> LockStatus:
    """Returns whether a Pulumi lock's process still runs. A reused process id counts as exited."""
    if lock.host != socket.gethostname():
        return LockStatus.ELSEWHERE
    if is_pulumi(lock.pid):
        return LockStatus.HELD
    return LockStatus.STALE


def is_pulumi(pid: int) -> bool:
    """Returns whether a `pulumi` runs with this process id."""
    if pid <= 0 or not is_alive(pid):
        return False
    try:
        name = Path(f"/proc/{pid}/comm").read_text(encoding="utf-8").strip()
        state = Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()[0]
    except OSError:
        # Without /proc, assume that it is still the same process.
        return not Path("/proc/self").exists()
    return name == "pulumi" and state != "Z"
