"""Leaves a new release's setup scripts for a later `up` on a phone that is off.

The phone keeps its older setup, which works. Pulumi's state keeps the older commands, so that the
next preview shows them again.
"""

from typing import Final

import pulumi

from components.dynamic import program_state
from components.project.hints import hint
from components.remote.ssh import Host, HostKeyError, UnreachableError, read_host_key
from components.state.phones import DeployedCommand

# Not `stdin`, which has the wifi's password: a phone that misses a new one would be lost.
_INPUTS_OF_SCRIPT: Final = ["connection", "create", "update"]


def message(error: UnreachableError) -> str:
    """Returns the warning for a phone whose steps wait."""
    return f"{error} It gets this release's setup steps at the next `{hint('up')}`."


class PostponedCommands:
    """Decides for one phone. It contacts the phone at most once, and only in an upgrade's `up`."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._is_off: bool | None = None

    def ignored_inputs(self, name: str, script_path: str) -> list[str] | None:
        """Returns the option ``ignore_changes`` for the command ``name``."""
        # A resource's options cannot wait for an address that is an Output.
        is_known = isinstance(self._host.host, str)  # pyright: ignore[reportUnnecessaryIsInstance]
        if pulumi.runtime.is_dry_run() or not is_known or not _may_be_older(name, script_path):
            return None
        if self._is_off is None:
            self._is_off = self._ask()
        return _INPUTS_OF_SCRIPT if self._is_off else None

    def _ask(self) -> bool:
        try:
            read_host_key(self._host)
        except UnreachableError as error:
            pulumi.warn(message(error))
            return True
        except HostKeyError:
            # The step's own login reports this, with advice.
            return False
        return False


def _may_be_older(name: str, script_path: str) -> bool:
    """Returns whether the state has the command, but does not show it with today's script."""
    return any(
        # The line is encrypted if the phone's address is secret.
        script_path not in (command.update_line or "")
        for command in DeployedCommand.all(program_state.if_readable() or ())
        if command.resource_name == name
    )
