"""Runs cloudlet's shell scripts on a phone. Does not import Pulumi, so the CLI starts quickly."""

from collections.abc import Mapping

from components.project.program_terms import with_setting_names

from . import pace, shell
from .ssh import COMMAND_TIMEOUT_SECONDS, LOST, CommandResult, PhoneError, Session


def run_script(
    session: Session,
    name: str,
    *arguments: str,
    settings: Mapping[str, str] | None = None,
    root: bool = True,
    seconds: float = COMMAND_TIMEOUT_SECONDS,
) -> str:
    """Runs ``scripts/<name>`` on a phone, and returns its stdout. ``settings`` become shell
    variables, and may be secret because they go to stdin. A slow phone gets a longer timeout.
    Raises PhoneError with the script's stderr if it fails."""
    line = shell.command(*arguments, root=root)
    seconds += pace.for_job(session.host.name)
    return checked(session, session.run(line, shell.script(name, settings), seconds), name)


def checked(session: Session, result: CommandResult, step: str = "a command") -> str:
    """Returns a command's stdout, or raises PhoneError with its error output if it failed."""
    if result.status != 0:
        silent = f"{step} failed without a message (exit code {result.status})"
        message = result.stderr.strip() or result.stdout.strip() or silent
        if result.status == LOST and not result.stderr.strip():
            message = "the connection broke; check that the phone is on, and try again"
        raise PhoneError(f"{session.host.name}: {with_setting_names(message)}")
    return result.stdout
