"""Provides a temporary folder for one image build."""

import os
import shutil
import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from components.base.processes import is_alive

_PREFIX = "cloudlet-build-"


@contextmanager
def scratch() -> Generator[Path]:
    """Yields a temporary folder. First deletes the folders that killed cloudlet processes left
    behind, because each may hold a whole image."""
    for left in Path(tempfile.gettempdir()).glob(f"{_PREFIX}*"):
        owner = left.name.removeprefix(_PREFIX).split("-")[0]
        if owner.isdigit() and not is_alive(int(owner)):
            shutil.rmtree(left, ignore_errors=True)
    with tempfile.TemporaryDirectory(prefix=f"{_PREFIX}{os.getpid()}-") as folder:
        yield Path(folder)
