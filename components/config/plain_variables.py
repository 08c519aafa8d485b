"""Finds out which variables of the stacks are not encrypted.

Pulumi tells a program only that ``cloudlet:stacks`` has a secret somewhere. A variable then counts
as plain only if the lab's config file has its value in plain text.
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from components.base import user_files
from components.project.run_log import CONFIG_FILE

from .model import WrittenStack


def find(stacks: Mapping[str, WrittenStack], root: Path, lab: str) -> dict[str, frozenset[str]]:
    """Returns the names of each stack's variables that anybody can read in the config file."""
    file = Path(os.environ.get(CONFIG_FILE) or root / f"Pulumi.{lab}.yaml")
    names_by_stack: dict[str, frozenset[str]] = {}
    with suppress(OSError, ValueError, LookupError, TypeError, AttributeError):
        written: Any = user_files.read_yaml(file)["config"]["cloudlet:stacks"]
        for name, stack in stacks.items():
            plain: dict[str, Any] = written.get(name, {}).get("variables") or {}
            names_by_stack[name] = frozenset(
                key for key, value in stack.variables.items() if _is_written(plain, key, value)
            )
    return names_by_stack


def _is_written(plain: Mapping[str, Any], key: str, value: str) -> bool:
    # The values must be equal, because plain `pulumi` may have read a different file.
    if isinstance(written := plain.get(key, {}), str | dict):
        return written == value
    # PyYAML reads `yes` and `12:30` as a boolean and a number, but Pulumi as text.
    return written == user_files.load_yaml(value)
