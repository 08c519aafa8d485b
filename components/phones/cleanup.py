"""Decides what the setting ``cleanup`` removes from a phone that leaves the lab.

Pulumi deletes a resource with the inputs of the last `up`, and a destroy does not run the program.
Even a provider's configuration is that of the last `up`, so only the file shows a removed setting.
An own program has no such file, so the run itself must name the phones that lose their volumes.
"""

import json
from collections.abc import Iterable
from contextlib import suppress

from components.project import run_options, stack_settings
from components.project.folder import lab_folder
from components.project.own_program import is_own_program
from components.project.program_terms import setting_name


def in_force(recorded: Iterable[str], lab: str, phone: str) -> list[str]:
    """Returns the ``recorded`` words of the phone's last `up` that the user still asks for. An
    unreadable file asks for no removal."""
    if not (words := [*recorded]):
        return words
    if is_own_program():
        return [word for word in words if word != "volumes" or phone in run_options.cleaned()]
    written = _written(lab)
    return [word for word in words if word in written]


def describe_kept(words: Iterable[str], lab: str) -> str:
    """Returns why a removal leaves something that the last `up` had under ``cleanup``."""
    if is_own_program():
        return (
            "The phones keep their volumes. A Phone's cleanup deletes them only if `cloudlet down` "
            f"finds it in the program, or if {run_options.CLEANUP} names the phone"
        )
    file = stack_settings.file_of(lab_folder(), lab)
    return (
        f"The phones keep their {' and '.join(words)}, because {file.name} does not list them "
        f"under {setting_name('cloudlet:cleanup')}"
    )


def _written(lab: str) -> list[object]:
    value = stack_settings.setting(stack_settings.file_of(lab_folder(), lab), "cleanup")
    # `pulumi config set` without `--path` writes the list as a text.
    with suppress(TypeError, ValueError):
        value = json.loads(value or "")
    match value:
        case [*words]:
            return words
        case _:
            return []
