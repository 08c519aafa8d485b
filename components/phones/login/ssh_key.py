"""Checks before any change that the user's SSH key is usable."""

from collections.abc import Callable
from pathlib import Path

import pulumi

from components.phones.admission import public_key
from components.pulumi_compat import is_mocked
from components.remote import key_mode
from components.remote.ssh import PhoneError
lazy from components.remote import agent


def check(file: Path, problem_of: Callable[[str], str] = lambda _: "") -> None:
    """Raises pulumi.RunError if the private key in ``file`` is unusable, or if ``problem_of``
    returns a message for its public key."""
    if is_mocked() and not file.exists():
        return
    preview = pulumi.runtime.is_dry_run()
    # A preview may run on a computer without the key or its agent.
    if preview and (not file.exists() or agent.has_passphrase(str(file))):
        return
    try:
        for problem in filter(None, (problem_of(public_key(str(file))), key_mode.problem(file))):
            _warn_or_fail(problem, preview=preview)
    except PhoneError as error:
        raise pulumi.RunError(str(error)) from None


def _warn_or_fail(problem: str, *, preview: bool) -> None:
    """Only warns in a preview, so that someone without a usable SSH key can review a change."""
    if not preview:
        raise pulumi.RunError(problem)
    pulumi.warn(problem)
