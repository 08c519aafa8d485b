"""The lab that `cloudlet use` has selected for the project directory."""

import os
from pathlib import Path
from typing import Final

from .folder import lab_folder
from .own_program import is_own_program

DEFAULT_STACK: Final = "dev"
# The environment variable that overrides the path of the selection's file, for tests.
SELECTION_FILE: Final = "CLOUDLET_SELECTION_FILE"


def selection_file() -> Path:
    """Returns the path of the file that stores the selected lab's name."""
    return lab_folder() / (os.environ.get(SELECTION_FILE) or ".cloudlet/selected-lab")


def selected_lab() -> str:
    """Returns the name of the selected lab; empty if none is selected."""
    try:
        return selection_file().read_text("utf-8", "replace").strip()
    except (FileNotFoundError, NotADirectoryError):
        return ""


def default_lab() -> str:
    """Returns the lab that a command uses without `--stack`."""
    return os.environ.get("STACK", selected_lab() or _only_stack() or DEFAULT_STACK)


def _only_stack() -> str:
    """Returns the Pulumi stack of an own program that has just one."""
    files = [*lab_folder().glob("Pulumi.*.yaml")]
    return files[0].stem.removeprefix("Pulumi.") if len(files) == 1 and is_own_program() else ""


def is_simulated(lab: str) -> bool:
    """Returns whether the lab has simulated phones. To an own program, `dev` is just a name."""
    return lab == DEFAULT_STACK and not is_own_program()


def default_lab_if_selected() -> str:
    """Returns the default lab for `cloudlet pulumi` and ``python -m operations``. If no lab is
    selected, this is `dev` even if the environment variable STACK is set, for compatibility."""
    return default_lab() if selected_lab() else DEFAULT_STACK
