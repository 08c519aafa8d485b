"""Finds the programs that tools/test-programs.sh gets for the tests."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import pytest

# The PATH of the fast tests.
NO_PROGRAMS = "/no/programs/without/the/mark/integration"
_UNPACKED = Path(__file__).parents[2] / ".venv" / "programs"


def needed(name: str) -> str:
    """The program's path. Without the program, the test fails."""
    assert NO_PROGRAMS not in os.environ["PATH"], f"{name} needs the mark `integration`"
    found = shutil.which(name, path=_UNPACKED) or shutil.which(name)
    if found is None:
        pytest.fail(f"{name} is missing; run `make ready-tests`", pytrace=False)
    return found
