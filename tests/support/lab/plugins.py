"""Ends the plugins that a test's killed `pulumi` has left running."""

import os
import signal
from contextlib import suppress
from pathlib import Path


def end_those_of(folder: Path) -> None:
    """Kills each plugin whose working folder, or one of whose variables, is inside `folder`."""
    marks = (os.fsencode(f"{folder}/"), f"{folder.as_uri()}/".encode())
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if (process / "comm").read_bytes().startswith((b"pulumi-resource", b"pulumi-language")):
                places = (process / "environ").read_bytes() + bytes((process / "cwd").readlink())
                if any(mark in places for mark in marks):
                    os.killpg(int(process.name), signal.SIGKILL)
