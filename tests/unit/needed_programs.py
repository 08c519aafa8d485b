"""Finds the programs that toolchain/test-programs.sh gets for the tests."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

_UNPACKED = Path(__file__).parents[2] / ".venv" / "programs"


def needed(name: str) -> str:
    """The program's path. Without the program, the test fails."""
    found = shutil.which(name, path=_UNPACKED) or shutil.which(name)
    if found is None:
        pytest.fail(f"{name} is missing; run `make ready-tests`", pytrace=False)
    return found
