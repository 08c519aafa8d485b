"""Fits the commands to a project without ``deploy()``, which plain `pulumi` has deployed."""

import json
import os
from contextlib import suppress
from pathlib import Path
from typing import Final

import click

from cloudlet.lab_file.lab_location import used_state_files
from cloudlet.operations.errors import OperationError
from components.base import user_files
from components.project.folder import PROJECT_FILE, lab_folder
from components.project.layout import current_layout
from components.project.own_program import Form, has_run, record_form

# What to do instead of each command that edits the lab's file or its lock file.
INSTEAD: Final = {
    "add": 'write Stack("NAME", swarm=swarm, compose="FOLDER")',
    "remove": "delete the Stack, whose volumes stay",
    "stop": "write deploy: {replicas: 0} for the Stack's services",
    "start": "remove deploy: {replicas: 0} from the Stack's services",
    "secret": "use `pulumi config set --secret`, pass the value in Stack(secrets=…)",
    "lock": "write each image as NAME:TAG@DIGEST in the Stack's files",
    "update": "write the new tags into the Stack's files",
    "adopt": "add a Phone to the Swarm (remove a flashed one first, with an `up` of its own)",
    "new-lab": "run `pulumi stack init`, set your program's config",
}


def _running_command() -> str | None:
    context = click.get_current_context(silent=True)
    return context.find_root().invoked_subcommand if context else None


def expect_first_lab() -> None:
    """Lets `new-lab` treat a project that has never run as one that uses ``deploy()``. Before that
    command, such a project has no lab's settings that could tell."""
    if _running_command() == "new-lab" and not has_run(lab_folder()):
        record_form(Form.LAB_FILE, on_disk=False)


def refuse_edit() -> None:
    """Raises OperationError if the running command would edit the lab's file."""
    name, context = _running_command(), click.get_current_context(silent=True)
    # `update --undo` rolls a Stack back on the phones, and needs no file.
    if name in INSTEAD and not (context and context.params.get("undo")):
        raise OperationError(
            f"`{name}` edits a file that only deploy() reads. If your program calls deploy(), "
            "first write cloudlet:ssh into each Pulumi.<lab>.yaml. "
            f"Otherwise, {INSTEAD[name]}, and run `pulumi up`"
        )


def backend_variables() -> dict[str, str]:
    """Returns the environment variables with which a command finds the state of plain `pulumi`;
    none if `cloudlet up` has deployed the project into its own state folder."""
    layout = current_layout()
    if used_state_files(layout.state):
        return {}
    home = Path(os.environ.get("PULUMI_HOME") or Path.home() / ".pulumi")
    logins = Path(os.environ.get("PULUMI_CREDENTIALS_PATH") or home) / "credentials.json"
    url = os.environ.get("PULUMI_BACKEND_URL")
    with suppress(OSError, ValueError, KeyError, TypeError):
        url = url or user_files.read_yaml(layout.root / PROJECT_FILE)["backend"]["url"]
    with suppress(OSError, ValueError, KeyError, TypeError):
        url = url or json.loads(logins.read_bytes())["current"]
    variables = {"PULUMI_BACKEND_URL": str(url)} if url else {}
    # That folder has the backend's token, and the plugins.
    return variables | ({"PULUMI_HOME": str(home)} if url and logins.is_file() else {})
