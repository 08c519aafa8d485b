"""Reads the user's SSH key, and checks before any change that it is usable."""

from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pulumi

from components.project.program_terms import setting_name
from components.pulumi_compat import is_mocked
from components.remote import agent, key_mode
from components.remote.ssh import PhoneError

from .admission import public_key

# Pulumi's command plugin offers every key of the agent, and sshd hangs up after so many wrong ones.
MAX_AUTH_TRIES = 6


class SshKey(NamedTuple):
    """A private key. ``text`` is ``None`` if ssh-agent has the key, or a preview lacks it."""

    text: pulumi.Output[str] | None = None
    in_agent: bool = False


def read(file: Path, problem_of: Callable[[str], str] = lambda _: "") -> SshKey:
    """Reads the private key in ``file``. Raises pulumi.RunError if it is unusable, or if
    ``problem_of`` returns a message for its public key."""
    if is_mocked() and not file.exists():
        return SshKey()
    preview, in_agent = pulumi.runtime.is_dry_run(), agent.has_passphrase(str(file))
    # A preview may run on a computer without the key or its agent.
    if preview and (in_agent or not file.exists()):
        return SshKey(in_agent=in_agent)
    try:
        for problem in filter(None, (problem_of(public_key(str(file))), key_mode.problem(file))):
            _warn_or_fail(problem, preview=preview)
        if in_agent:
            _check_place_in_agent(str(file))
            return SshKey(in_agent=True)
    except PhoneError as error:
        raise pulumi.RunError(str(error)) from None
    return SshKey(pulumi.Output.secret(file.read_text(encoding="ascii")))


def _warn_or_fail(problem: str, *, preview: bool) -> None:
    """Only warns in a preview, so that someone without a usable SSH key can review a change."""
    if not preview:
        raise pulumi.RunError(problem)
    pulumi.warn(problem)


def _check_place_in_agent(path: str) -> None:
    if (others := agent.keys_before(path)) >= MAX_AUTH_TRIES:
        raise pulumi.RunError(
            f"{setting_name('ssh.privateKeyFile')}: ssh-agent offers {others} other keys before "
            f"{path}, and a phone allows only {MAX_AUTH_TRIES} tries. Start an agent for this key "
            f'alone: `eval "$(ssh-agent)" && ssh-add {path}`'
        )
