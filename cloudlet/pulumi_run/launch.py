"""Prepares a `pulumi` command for a lab: its checks, its environment and its state."""

import os
import shutil
import sys
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from cloudlet.errors import SetupError
from cloudlet.lab_file import lab_files
from cloudlet.lab_file.lab_location import CHANGING, names_a_stack, parse_invocation
from components.project import file_lock, run_log
from components.project.hints import DEFAULT_STACK, LAB, hint
from components.project.layout import current_layout
from components.state.saved_state import UnreadableStateError, resources_in

from . import docker_variables, locks, new_stack, orphans, read_only, recovery
from .environment import pulumi_environment, speed_variables
from .short_commands import PulumiCli

# With these arguments, Pulumi configures providers as the state records them.
_FROM_STATE: Final = frozenset({"refresh", "destroy", "--refresh", "-r"})


class Launch:
    """A command that is ready to start in ``folder``, with more environment ``variables``.

    The constructor creates a missing Pulumi stack without selecting it, and removes a killed run's
    lock and pending operations. It raises SetupError if Pulumi must not start.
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
        if self.about.stack and not names_a_stack(arguments):
            raise ValueError("without --stack, Pulumi would act on its selected stack")
        self._stack = self.about.stack or DEFAULT_STACK
        environment = self._environment({**os.environ, **(variables or {})})
        program = shutil.which("pulumi", path=environment["PATH"])
        if program is None:
            raise SetupError(f"pulumi is not installed yet; run `{hint('ready')}`")
        self.cli = PulumiCli(program, environment, self.about)
        orphans.end(environment)
        lab_files.check_command(self.about, self.cli.state_folder)
        with ExitStack() as turn:
            self._prepare_stack(turn)
            lab_files.check_size(self.about, self.cli.call)
            self._turn: ExitStack | None = turn.pop_all()

    def note_orderly_end(self) -> None:
        """Records that Pulumi has exited by itself, and so has released its lock."""
        if self.about.command in CHANGING:
            recovery.run_marker(self.cli).unlink(missing_ok=True)

    def admit_others(self) -> None:
        """Lets other commands start, if Pulumi has locked its stack by now."""
        state = self.cli.state_folder
        if self._turn and state and locks.read(state, self.about.project, self._stack):
            self.close()

    def close(self) -> None:
        if self._turn:
            self._turn.close()
            self._turn = None

    def _environment(self, given: Mapping[str, str]) -> dict[str, str]:
        layout = current_layout()
        environment = pulumi_environment(layout, given, stack=self._stack) | {LAB: self._stack}
        environment = docker_variables.filter_environment(environment, recorded=[])
        # It stands for --stack, which Pulumi refuses beside a name, as in `stack init NAME`.
        environment.pop("PULUMI_OPTION_STACK", None)
        if self.about.config_file:
            # This variable is how the program and the providers find the lab config and its logs.
            environment[run_log.CONFIG_FILE] = str(self.about.config_file)
        return environment | speed_variables(layout, environment)

    def _prepare_stack(self, turn: ExitStack) -> None:
        about, state = self.about, self.cli.state_folder
        if not state and about.words[:2] in (("stack", "ls"), ("stack", "export")):
            # These only read, so they must not create a stack in a backend that others share.
            return
        if about.stack:
            recovery.repair_file(self.cli)
            if not self.cli.has_stack():
                self._create_stack()
            self._recover(turn)
        elif state:
            _make_folder(state)

    def _create_stack(self) -> None:
        if self.about.command in ("preview", "up"):
            new_stack.warn_of_local_state(self.cli)
        self.cli = read_only.substitute(self.cli) or self.cli
        if self.cli.state_folder:
            _make_folder(self.cli.state_folder)
        new_stack.create(self.cli)

    def _recover(self, turn: ExitStack) -> None:
        about, state = self.about, self.cli.state_folder
        refresh_reasons: list[str] = []
        if about.words[:2] == ("stack", "import"):
            recovery.unlock(self.cli)
        elif about.command in CHANGING:
            if state:
                # Pulumi takes its lock some tenths of a second after its start. A second run in
                # that gap would find no lock, and Pulumi would refuse it with an unhelpful error.
                gate = state / f"{about.project}-{about.stack}.start"
                turn.enter_context(file_lock.exclusive(gate))
            refresh_reasons = recovery.prepare(self.cli)
            if not state:
                current_layout().cache.mkdir(parents=True, exist_ok=True)
                recovery.run_marker(self.cli).touch()
        words = (word.split("=")[0] for word in self.arguments)
        if refresh_reasons or _FROM_STATE.intersection(words):
            recorded = resources_in(self.cli.read_state() or {})
            environment = docker_variables.filter_environment(self.cli.environment, recorded)
            self.cli = replace(self.cli, environment=environment)
        if refresh_reasons and about.command == "up":
            print(f"{'. '.join(refresh_reasons)}: reading the phones again.", flush=True)
            if "--refresh" not in self.arguments and not recovery.refresh(self.cli):
                self.arguments.append("--refresh")


def _make_folder(state: Path) -> None:
    try:
        state.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise SetupError(
            f"cannot make the state's folder {state}: {error.strerror}; correct its "
            "permissions, or PULUMI_BACKEND_URL"
        ) from None


def select_stack(stack: str) -> bool:
    """Creates a lab's Pulumi stack if it is missing, and selects it for plain `pulumi`.

    If that fails, as it does without the passphrase, no stack stays selected, because `pulumi`
    would act on a different lab. Returns whether the stack is selected.
    """
    try:
        launch = Launch(("stack", "--stack", stack))
        launch.close()
        launch.cli.call("stack", "select", stack)
    except (SetupError, UnreadableStateError) as error:
        # Without Pulumi, there is neither a selection nor a command that could follow it.
        with suppress(SetupError, UnreadableStateError):
            cli = Launch(("stack", "unselect")).cli
            print(f"warning: plain `pulumi` has no selected stack: {error}", file=sys.stderr)
            cli.call("stack", "unselect")
        return False
    return True
