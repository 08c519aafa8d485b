"""Checks, before any change, that the user's SSH key is usable and will remain authorized."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import pulumi

from components.run import shared

from . import ssh_key
from .admission import Admission

OPEN_TO_PASSWORDS = (
    "ssh.allowPasswords: is missing, so everybody on the wifi who knows the phones' password can "
    "become root. Write `allowPasswords: cable` under cloudlet:ssh to allow passwords over the USB "
    "cable only, or `allowPasswords: anywhere` to end this warning"
)


@dataclass(frozen=True, kw_only=True)
class SshCredentials:
    """The SSH fields of ``PhoneArgs`` that are the same for every phone."""

    private_key: pulumi.Output[str] | None
    key_in_agent: bool
    admission: Admission


class _Warned(set[str]):
    """The warnings that this run has printed. A program reads the key once for each phone."""


def read(
    key_file: Path | None,
    admission: Admission,
    *,
    is_chosen: bool,
    reword: Callable[[str], str] = str,
) -> SshCredentials:
    """Reads the SSH key. Raises pulumi.RunError if it is unusable, or `up` would revoke it.
    ``is_chosen`` is whether the user has said where passwords are allowed. ``reword`` puts a
    message into the terms of the caller's form."""
    key = ssh_key.SshKey()
    if key_file:
        key = ssh_key.read(
            key_file,
            reword("ssh.privateKeyFile"),
            lambda own: reword(_lockout(key_file, admission, own)),
        )
    if not is_chosen and OPEN_TO_PASSWORDS not in shared(_Warned):
        shared(_Warned).add(OPEN_TO_PASSWORDS)
        pulumi.warn(reword(OPEN_TO_PASSWORDS))
    return SshCredentials(private_key=key.text, key_in_agent=key.in_agent, admission=admission)


def _lockout(key_file: Path, admission: Admission, own: str) -> str:
    if not admission.admins or any(own in it for it in admission.admins.values()):
        return ""
    return (
        f"ssh.admins: does not have your key {key_file}, so you would lock yourself "
        f"out; add the line `YOUR-NAME: {own}`"
    )
