"""Decides on which lab a command acts if its command line names none."""

import os
from pathlib import Path
from typing import Final

from . import stack_settings
from .folder import lab_folder
from .own_program import is_own_program

DEFAULT_STACK: Final = "dev"
# The environment variable that overrides the path of the selection's file, for tests.
SELECTION_FILE: Final = "CLOUDLET_SELECTION_FILE"
# Pulumi's own environment variables that name a stack, the stronger one first.
PULUMI_VARIABLES: Final = ("PULUMI_OPTION_STACK", "PULUMI_STACK")
# The simulator's network for the lab dev, and the one that its replaced router has. Not those of
# all simulated labs: a lab in these is removed without a question, so the rule must be narrow.
SIMULATED_NETWORKS: Final = ("10.213.1.", "10.214.1.")


def selection_file() -> Path:
    """Returns the path of the file that stores the selected lab's name."""
    return lab_folder() / (os.environ.get(SELECTION_FILE) or ".cloudlet/selected-lab")


def selected_lab() -> str:
    """Returns the name of the selected lab; empty if none is selected."""
    try:
        return selection_file().read_text("utf-8", "replace").strip()
    except FileNotFoundError, NotADirectoryError:
        return ""


def lab_variable() -> str:
    """Returns the name of the environment variable that names the lab; empty if none does."""
    if "STACK" in os.environ:
        # Also if it is empty, which commands refuse: a script's `STACK=$LAB` means some lab.
        return "STACK"
    return next(filter(os.environ.get, PULUMI_VARIABLES), "")


def is_named() -> bool:
    """Returns whether the user has named a lab, in the environment or with `use`."""
    return bool(lab_variable() or selected_lab())


def default_lab() -> str:
    """Returns the lab that a command uses without `--stack`, unless :func:`undecided` has some.
    The Makefile has the same order."""
    if variable := lab_variable():
        return os.environ[variable]
    if selected := selected_lab():
        return selected
    stacks = _stacks_of_own_program()
    return stacks[0] if len(stacks) == 1 else DEFAULT_STACK


def undecided() -> list[str]:
    """Returns the Pulumi stacks of an own program, if it has several and the user has named none.
    Any of them may be Pulumi's selected stack, so `dev` would be a guess."""
    stacks = [] if is_named() else _stacks_of_own_program()
    return stacks if len(stacks) > 1 else []


def _stacks_of_own_program() -> list[str]:
    files = stack_settings.files_in(lab_folder()) if is_own_program() else []
    return [file.stem.removeprefix("Pulumi.") for file in files]


def is_simulated(lab: str) -> bool:
    """Returns whether the simulator makes the lab's phones. The name `dev` alone does not say so,
    because it is also Pulumi's usual name for a first stack."""
    if lab != DEFAULT_STACK or is_own_program():
        return False
    if addresses := stack_settings.phone_addresses(stack_settings.file_of(lab_folder(), lab)):
        return any(address.startswith(SIMULATED_NETWORKS) for address in addresses)
    # The file is missing or has a mistake. The simulator keeps this folder while the lab exists.
    return (lab_folder() / ".cloudlet" / "labs" / lab).is_dir()
