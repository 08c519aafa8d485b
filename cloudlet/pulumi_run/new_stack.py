"""Creates a lab's Pulumi stack on any backend, with the key that the lab's file has."""

import sys
from contextlib import suppress
from dataclasses import replace

from cloudlet.errors import SetupError
from cloudlet.lab_file import lab_writes
from components.project import lab_key, public_passphrase
from components.project.hints import hint
from components.project.layout import current_layout
from components.project.selection import is_simulated
from components.state.saved_state import UnreadableStateError, resources_in

from . import exports
from .short_commands import PulumiCli


def create(cli: PulumiCli) -> None:
    """Creates the Pulumi stack, unless it exists by now. Only a file without a key gets a new one.

    Raises:
        SetupError: the lab's file is missing, or its key is unusable.
    """
    file = cli.about.lab_file
    if not file.is_file():
        file = replace(cli.about, config_file=None).lab_file
    if not file.is_file():
        raise SetupError(
            f"there is no stack {cli.stack} and no {file.name}: make one with "
            f"`{hint('new-lab', name=cli.stack)}`, or name a different lab, as in "
            f"`{hint('up', stack='school')}`"
        )
    with lab_writes.changing_only(file, lambda _: False) as draft:
        exports.forget()
        if cli.has_stack():
            return
        key = lab_key.read(draft)
        if not key.value:
            _check_new_key(cli, key, file.name)
        with cli.on_copy(draft) as copy:
            provider = f"--secrets-provider={key.provider or 'default'}"
            copy.call("stack", "init", cli.stack, "--no-select", provider)
            if not key.value:
                draft.write_bytes(copy.about.lab_file.read_bytes())


def _check_new_key(cli: PulumiCli, key: lab_key.LabKey, name: str) -> None:
    if key.secrets:
        raise SetupError(
            f"{name} has secrets, but neither encryptionsalt nor encryptedkey, and a new key would "
            "not open them; restore that line. If Pulumi Cloud has the key, set PULUMI_BACKEND_URL"
        )
    is_public = not key.is_service and public_passphrase.is_in(cli.environment)
    if is_public and not is_simulated(cli.stack):
        raise SetupError(
            f"the lab {cli.stack} must not get the simulated lab's public passphrase; set your own "
            "in PULUMI_CONFIG_PASSPHRASE"
        )


def warn_of_local_state(cli: PulumiCli) -> None:
    """Warns if the project's own backend has the deployed lab that this backend lacks."""
    local_cli = cli.with_variables(PULUMI_BACKEND_URL=current_layout().state.as_uri())
    with suppress(UnreadableStateError):
        state = not is_simulated(cli.stack) and local_cli.read_state()
        if state and resources_in(state):
            print(
                f"warning: PULUMI_BACKEND_URL has no state of the lab {cli.stack}, so `up` builds "
                'one from the running lab. To move yours there instead, see "Share the state" in '
                "docs/guides/lab.md",
                file=sys.stderr,
            )
