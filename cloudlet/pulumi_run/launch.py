"""Prepares a `pulumi` command for a lab: its checks, its environment and its state."""

import os
import shutil
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from cloudlet.toolchain import file_lock, lab_files
from cloudlet.toolchain.environment import pulumi_environment, speed_variables
from cloudlet.toolchain.errors import ToolchainError
from cloudlet.toolchain.layout import current_layout
from cloudlet.toolchain.project import (
    CHANGING,
    file_backend,
    names_a_stack,
    parse_invocation,
    state_file,
    with_stack,
)
from components.project import run_log
from components.project.hints import DEFAULT_STACK, LAB, hint

from . import docker_variables, locks, orphans, read_only, recovery
from .recovery import PulumiCli

# With these arguments, Pulumi configures providers as the state records them.
_FROM_STATE: Final = frozenset({"refresh", "destroy", "--refresh", "-r"})


class Launch:
    """A command that is ready to start in ``folder``, with more environment ``variables``.

    For a `file://` backend, the constructor creates a missing Pulumi stack, and removes a killed
    run's lock and pending operations. It raises ToolchainError if Pulumi must not start.
    """

    def __init__(
        self,
        arguments: Sequence[str],
        folder: Path | None = None,
        variables: Mapping[str, str] | None = None,
    ) -> None:
        self.folder = folder = folder or Path.cwd()
        self.arguments = [*arguments]
        self.about = parse_invocation(arguments, folder)
        self._stack = self.about.stack or DEFAULT_STACK
        environment = self._environment({**os.environ, **(variables or {})})
        program = shutil.which("pulumi", path=environment["PATH"])
        if program is None:
            raise ToolchainError(f"pulumi is not installed yet; run `{hint('ready')}`")
        self.cli = PulumiCli(program, environment, self.about)
        backend = file_backend(environment)
        self._state = backend and folder / backend
        orphans.end(environment)
        lab_files.check_command(self.about, self._state)
        with ExitStack() as turn:
            if self._state:
                self._prepare_state(self._state, turn)
            lab_files.check_size(self.about, self.cli.call)
            self._turn: ExitStack | None = turn.pop_all()

    def state_file(self) -> Path | None:
        return self._state and state_file(self._state, self.about.project, self._stack)

    def admit_others(self) -> None:
        """Lets other commands start, if Pulumi has locked its stack by now."""
        if self._turn and self._state and locks.read(self._state, self.about.project, self._stack):
            self.close()

    def close(self) -> None:
        if self._turn:
            self._turn.close()
            self._turn = None

    def _environment(self, given: Mapping[str, str]) -> dict[str, str]:
        layout = current_layout()
        environment = pulumi_environment(layout, given, stack=self._stack) | {LAB: self._stack}
        environment = docker_variables.filter_environment(environment, recorded=[])
        if self.about.config_file:
            # This variable is how the program and the providers find the lab config and its logs.
            environment[run_log.CONFIG_FILE] = str(self.about.config_file)
        environment |= read_only.variables(layout, self.about, self.arguments, environment)
        return environment | speed_variables(layout, environment)

    def _prepare_state(self, state: Path, turn: ExitStack) -> None:
        about = self.about
        try:
            state.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise ToolchainError(
                f"cannot make the state's folder {state}: {error.strerror}; correct its "
                "permissions, or PULUMI_BACKEND_URL"
            ) from None
        if about.stack is None:
            return
        if about.command in CHANGING:
            # Pulumi takes its own lock some tenths of a second after its start. A second run in
            # that gap would find no lock, and Pulumi would then refuse it with an unhelpful error.
            turn.enter_context(file_lock.exclusive(state / f"{about.project}-{about.stack}.start"))
        half_changed = recovery.prepare(self.cli, state)
        if half_changed or _FROM_STATE.intersection(it.split("=")[0] for it in self.arguments):
            recorded = recovery.latest(self.cli, state).get("resources") or []
            environment = docker_variables.filter_environment(self.cli.environment, recorded)
            self.cli = replace(self.cli, environment=environment)
        if half_changed and about.command == "up":
            names = ", ".join(half_changed)
            print(f"The last run was interrupted in {names}: reading the phones again.", flush=True)
            if "--refresh" not in self.arguments and not recovery.refresh(self.cli):
                self.arguments.append("--refresh")
        if not names_a_stack(self.arguments):
            self.arguments = [*with_stack(self.arguments, DEFAULT_STACK)]


def make_stack(stack: str) -> None:
    """Creates a lab's Pulumi stack if it is missing, so that the user can run `pulumi` directly.

    Errors are ignored: the passphrase may not be set yet, and `pulumi` will print the reason.
    """
    with suppress(ToolchainError):
        Launch(("stack", "--stack", stack)).close()
