"""Provides the source files of an image that the simulator builds.

The shop's are in ``lab_template/``. In a clone they are links, which Go cannot embed, and which
lead to files that the user may have edited.
"""

import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from cloudlet import shipped_programs
from cloudlet.shipped_files import TEMPLATE
from cloudlet.shipped_programs import ShippedProgram
from cloudlet.simulator.errors import LabError


@contextmanager
def shipped_source(folder: Path) -> Generator[Path]:
    """Yields an image's folder as cloudlet ships it, without links. Raises LabError."""
    if not folder.is_relative_to(TEMPLATE):
        yield folder
        return
    programs = shipped_programs.listed()
    with tempfile.TemporaryDirectory(prefix="cloudlet-go-") as scratch:
        for file in folder.rglob("*"):
            if file.is_dir():
                continue
            program = programs.get(file.relative_to(TEMPLATE).as_posix())
            copy = Path(scratch, file.relative_to(folder.parent))
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(_content(program) if program else file.read_bytes())
        yield Path(scratch, folder.name)


def _content(program: ShippedProgram) -> bytes:
    try:
        return program.read(TEMPLATE)
    except FileNotFoundError as error:
        # A downloaded archive has no history. The user's version will do for the user's own lab.
        edited = TEMPLATE / program.path
        if edited.exists():
            return edited.read_bytes()
        raise LabError(f"cannot build the example's images: {error}") from None
