"""Runs short commands on this computer, and checks whether a process exists."""

import os
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path


def capture(
    command: Sequence[str | Path],
    *,
    env: Mapping[str, str] | None = None,
    timeout: float | None = None,
) -> subprocess.CompletedProcess[str]:
    """Runs a command with empty stdin, and captures its output, even if it exits with an error."""
    return subprocess.run(
        command,
        env=env,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        errors="replace",
        timeout=timeout,
        check=False,
    )


def is_alive(pid: int) -> bool:
    """Returns whether a process with this id exists, even if it belongs to another user."""
    try:
        os.kill(pid, 0)
    except OSError as error:
        return not isinstance(error, ProcessLookupError)
    return True
