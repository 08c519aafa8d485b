"""Tells a project whose program declares its phones from one whose lab's file does.

The answer comes from the project's configuration, and from what its program has recorded. Pulumi's
state cannot give it, because the answer decides in which backend commands look for that state.
"""

import os
import re
import sys
from collections.abc import Iterable
from contextlib import suppress
from enum import StrEnum
from pathlib import Path
from typing import Final

from components.base import atomic_file
from components.run import shared

from . import ignored_folders, stack_settings
from .dial_file import DIAL
from .folder import PROJECT_FILE, is_clone, lab_folder
from .stack_settings import LAB, text_or_empty

_RECORD: Final = ".cloudlet/form"
# The JSON Schema for editors. The first line of a lab's config file refers to this path.
SCHEMA: Final = "docs/Pulumi.schema.json"
# cloudlet by its name or by its wheel, in a list of dependencies.
_REQUIREMENT: Final = re.compile(r"""(?m)^[ \t"']*cloudlet(?![\w.-])|^[^#\s]*/cloudlet[-.@]""")


class Form(StrEnum):
    """Where a project declares its phones. The project's folder stores these values."""

    LAB_FILE = "lab-file"
    OWN_PROGRAM = "own-program"


class _Known:
    def __init__(self) -> None:
        self.of_running_program: Form | None = None
        self.answers: dict[tuple[Path, str], bool] = {}


def is_own_program() -> bool:
    """Returns whether the current project uses ``Phone`` and ``Swarm`` without ``deploy()``."""
    folder, lab = lab_folder(), os.environ.get(LAB, "")
    if not (folder / PROJECT_FILE).is_file():
        return False
    answers = shared(_Known).answers
    if (folder, lab) not in answers:
        answers[folder, lab] = _is_own_program(folder, lab)
    return answers[folder, lab]


def _is_own_program(folder: Path, lab: str) -> bool:
    if _has_only_labs(folder):
        return False
    if form := shared(_Known).of_running_program or _recorded_form(folder):
        return form is Form.OWN_PROGRAM
    # A fresh clone has no record, and neither has a project that an older release deployed.
    if _is_configured_as_lab(folder, lab):
        return False
    # Commands such as `down` must not act on a Pulumi project that has nothing to do with phones.
    return _uses_cloudlet(folder)


def _has_only_labs(folder: Path) -> bool:
    files = stack_settings.files_in(folder)
    return bool(files) and all(map(stack_settings.has_ssh_setting, files))


def _recorded_form(folder: Path) -> Form | None:
    try:
        return Form(text_or_empty(folder / _RECORD).strip())
    except ValueError:
        return None


def _is_configured_as_lab(folder: Path, lab: str) -> bool:
    if _requires_lab_settings(folder):
        return True
    # An own program in a folder from `cloudlet init` may still have that folder's Pulumi.dev.yaml.
    # So the file of the command's own lab comes first.
    own_file = stack_settings.file_of(folder, lab)
    if stack_settings.own_entries(own_file):
        return stack_settings.describes_lab(own_file)
    files = stack_settings.files_in(folder)
    if any(map(stack_settings.describes_lab, files)):
        return True
    if any(map(stack_settings.own_entries, files)):
        return False
    # No lab has settings yet. cloudlet writes the schema only for projects that use deploy().
    return is_clone(folder) or (folder / SCHEMA).is_file()


def _requires_lab_settings(folder: Path) -> bool:
    """Returns whether Pulumi.yaml declares a lab's keys, as it does in a clone of cloudlet."""
    match stack_settings.yaml_or_none(folder / PROJECT_FILE):
        case {"name": "cloudlet", "config": {"phones": _, "ssh": _}}:
            return True
        case _:
            return False


def has_run(folder: Path) -> bool:
    """Returns whether cloudlet has worked in this project. Each run of a Swarm writes dial.py."""
    return (folder / _RECORD).is_file() or (folder / DIAL).is_file()


def _uses_cloudlet(folder: Path) -> bool:
    if has_run(folder) or _runs_in_environment_of(folder):
        return True
    dependencies = (text_or_empty(folder / name) for name in ("requirements.txt", "pyproject.toml"))
    return any(map(_REQUIREMENT.search, dependencies))


def _runs_in_environment_of(folder: Path) -> bool:
    """Returns whether this cloudlet is installed in the project's virtual environment."""
    environment = Path(sys.prefix).resolve()
    match stack_settings.yaml_or_none(folder / PROJECT_FILE):
        case {"runtime": {"options": {"virtualenv": str(path)}}}:
            return environment == Path(os.path.realpath(folder / path))
        case _:
            return environment.parent == folder


def record_form(form: Form, *, on_disk: bool) -> None:
    """Records the running program's form; ``on_disk`` also for its providers and for commands."""
    known, folder = shared(_Known), lab_folder()
    # deploy() creates Phones, too.
    if known.of_running_program in (form, Form.LAB_FILE):
        return
    known.of_running_program = form
    known.answers.clear()
    if not on_disk or not (folder / PROJECT_FILE).is_file():
        return
    if _has_only_labs(folder) or _recorded_form(folder) is form:
        return
    # In a read-only folder, the configuration decides.
    with suppress(OSError):
        ignored_folders.make_generated((folder / _RECORD).parent)
        atomic_file.write(folder / _RECORD, f"{form}\n")


def forget_form() -> None:
    """Makes :func:`is_own_program` read the project again, after its files were restored."""
    shared(_Known).answers.clear()


class _StacksInCode(set[str]):
    """The names of the Stacks that a program declares beside ``deploy()``."""


def record_in_code(stacks: Iterable[str]) -> None:
    """Records stacks for :func:`is_in_code`, from the program or from its state."""
    shared(_StacksInCode).update(stacks)


def is_in_code(stack: str) -> bool:
    """Returns whether the program declares the stack, which then has no lock file or `update`."""
    return stack in shared(_StacksInCode) or is_own_program()
