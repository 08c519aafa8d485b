"""Packs the phones' failover program, the package ``program``, for ``failover_setup.sh``."""

import base64
import functools
import io
import tarfile
from pathlib import Path

from components.remote import shell

from . import program
from .standby import SETUP

LAUNCHER = "failover.sh"


@functools.cache
def archive() -> str:
    """Returns the failover program's source as a reproducible tar archive in base64."""
    folder = Path(program.__file__).parent
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for file in sorted(folder.rglob("*.py")):
            data = file.read_text(encoding="utf-8").encode()
            member = tarfile.TarInfo(file.relative_to(folder).as_posix())
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return base64.b64encode(packed.getvalue()).decode()


def digest() -> str:
    """Returns a digest of the phones' failover daemon, so `up` reinstalls it after a change."""
    return shell.digest(shell.script(SETUP) + shell.program(LAUNCHER) + archive())
