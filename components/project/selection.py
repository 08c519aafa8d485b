"""The lab that `cloudlet use` has selected for the project directory."""

import os
from pathlib import Path
from typing import Final

from . import stack_settings
from .folder import lab_folder
from .own_program import is_own_program

DEFAULT_STACK: Final = "dev"
# The environment variable that overrides the path of the selection's file, for tests.
SELECTION_FILE: Final = "CLOUDLET_SELECTION_FILE"
# The simulator's network for the lab dev, and the one that its replaced router has.
SIMULATED_NETWORKS: Final = ("10.213.1.", "10.214.1.")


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
    files = stack_settings.files_in(lab_folder())
    return files[0].stem.removeprefix("Pulumi.") if len(files) == 1 and is_own_program() else ""


def is_simulated(lab: str) -> bool:
    """Returns whether the simulator makes the lab's phones. The name `dev` alone does not say so,
    because it is also Pulumi's usual name for a first stack."""
    if lab != DEFAULT_STACK or is_own_program():
        return False
    if addresses := stack_settings.phone_addresses(stack_settings.file_of(lab_folder(), lab)):
        return any(address.startswith(SIMULATED_NETWORKS) for address in addresses)
    # The file is missing or has a mistake. The simulator keeps this folder while the lab exists.
    return (lab_folder() / ".cloudlet" / "labs" / lab).is_dir()


def default_lab_if_selected() -> str:
    """Returns the default lab for `cloudlet pulumi` and ``python -m operations``. If no lab is
    selected, this is `dev` even if the environment variable STACK is set, for compatibility."""
    return default_lab() if selected_lab() else DEFAULT_STACK
