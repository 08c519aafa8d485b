"""Builds a BusyBox with musl and Alpine's options, for simulated phones of the kind `alpine`."""

import hashlib
from pathlib import Path

from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import STATE, Log, System

SCRIPT = Path(__file__).with_name("alpine-busybox.sh")
CACHE = STATE / "cache" / "alpine-busybox"


def ensure(system: System, log: Log) -> Path:
    """Builds BusyBox unless it is cached, and returns its path. Raises LabError."""
    made = CACHE / hashlib.sha256(SCRIPT.read_bytes()).hexdigest()[:12] / "busybox"
    if not made.exists():
        log("BusyBox: building it with musl and Alpine's options (some minutes, once)")
        done = system.run(["sh", str(SCRIPT), str(made)])
        if not done.ok:
            raise LabError(
                f"BusyBox could not be built: {done.last_line}; that needs Debian or Ubuntu, with "
                "the package build-essential"
            )
    return made
