"""Warns in each `up` of a real lab that is encrypted with the simulated lab's passphrase."""

import os
import re
from pathlib import Path

import pulumi

from components.project import lab_key, public_passphrase
from components.project.folder import lab_folder
from components.project.hints import hint
from components.project.run_log import CONFIG_FILE
from components.project.selection import is_simulated
from components.run import shared


class _Checked(set[str]):
    """The labs that this run has checked."""


def warn() -> None:
    """Warns once in a run. A preview does not, because a pull request may publish it."""
    lab = pulumi.get_stack()
    if lab in shared(_Checked) or pulumi.runtime.is_dry_run():
        return
    shared(_Checked).add(lab)
    # Pulumi has verified the passphrase before it started the program.
    if not public_passphrase.is_in(os.environ) or is_simulated(lab):
        return
    file = Path(os.environ.get(CONFIG_FILE) or lab_folder() / f"Pulumi.{lab}.yaml")
    if (key := lab_key.read(file)).provider == "passphrase":
        names = (re.sub(r"^[\w-]+:(secrets\.|stackSecrets\.)?", "", path) for path in key.secrets)
        pulumi.warn(
            f"{file.name} is encrypted with the simulated lab's public passphrase. Run "
            f"`{hint('passphrase', change=True, stack=lab)}`. If others may have the file, as from "
            f"git, then rotate its secrets: {', '.join(sorted(names)) or 'it has none yet'}. The "
            "Pulumi state also reveals the join tokens and the stacks' secret files"
        )
