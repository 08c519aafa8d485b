"""Lists the labs in the project directory, and selects one."""

import os
from pathlib import Path

from cloudlet.lab_file import lab_files
from cloudlet.operations.errors import OperationError
from cloudlet.pulumi_run.environment import PASSPHRASES
from components.project import ignored_folders
from components.project.folder import lab_folder
from components.project.hints import hint
from components.project.layout import current_layout
from components.project.own_program import is_own_program
from components.project.selection import DEFAULT_STACK, lab_variable, selected_lab, selection_file

_EXAMPLE = "lab"


def labs() -> list[str]:
    """Returns the names of the real and simulated labs with a file in the project directory."""
    files = filter(_is_lab, lab_folder().glob("Pulumi.*.yaml"))
    return sorted(file.name.removeprefix("Pulumi.").removesuffix(".yaml") for file in files)


def _is_lab(file: Path) -> bool:
    """Returns whether the file configures a lab. The example counts only if it has secrets."""
    try:
        is_example = file.name == f"Pulumi.{_EXAMPLE}.yaml" and b"secure:" not in file.read_bytes()
        return not is_example and lab_files.is_lab_file(file)
    except OSError:
        return False


def select(name: str) -> str:
    """Selects the default lab, and returns a message. Raises OperationError for an unknown lab."""
    known = labs()
    if name not in (*known, DEFAULT_STACK):
        raise OperationError(
            f"there is no lab {name!r} in this folder, which has {', '.join(known) or 'none'}; "
            f"`{hint('new-lab', name='<lab>')}` creates one"
        )
    file = selection_file()
    try:
        # An own program has no default among its stacks, so there `dev` is a choice like any other.
        if name == DEFAULT_STACK and not (name in known and is_own_program()):
            file.unlink(missing_ok=True)
        else:
            ignored_folders.make_generated(file.parent)
            file.write_text(f"{name}\n", "utf-8")
    except OSError as error:
        raise OperationError(f"cannot write {file}: {error.strerror}") from None
    return f"Commands in this folder now use the lab {name}."


def listing() -> list[str]:
    """Returns a line for each lab. A star marks the selected one."""
    chosen, known = selected_lab() or DEFAULT_STACK, labs()
    lines = [f"{'*' if name == chosen else ' '} {name}" for name in known]
    return lines if chosen in known else [*lines, f"* {chosen} (Pulumi.{chosen}.yaml is missing)"]


def override_warning() -> str:
    """Returns a warning if an environment variable overrides the selected lab; else ""."""
    variable = lab_variable()
    exported = os.environ.get(variable)
    if exported in (None, selected_lab() or DEFAULT_STACK):
        return ""
    # For dev, `env` also sets the public passphrase, which would win over the keyring.
    names = variable
    if os.environ.get(PASSPHRASES[1]) == str(current_layout().passphrase_file):
        names += f" {PASSPHRASES[1]}"
    return f"warning: this shell has {variable}={exported}, which wins; run `unset {names}`"
