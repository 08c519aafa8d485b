"""Checks, before any change, that the user's SSH key is usable and will remain authorized."""

from dataclasses import dataclass
from pathlib import Path

import pulumi

from components.project.program_terms import by_form, setting_name

from . import ssh_key
from .admission import Admission


@dataclass(frozen=True, kw_only=True)
class SshCredentials:
    """The SSH fields of ``PhoneArgs`` that are the same for every phone."""

    private_key: pulumi.Output[str] | None
    key_in_agent: bool
    admission: Admission


def read(key_file: Path | None, admission: Admission) -> SshCredentials:
    """Reads the SSH key. Raises pulumi.RunError if it is unusable, or `up` would revoke it."""
    key = ssh_key.SshKey()
    if key_file:
        key = ssh_key.read(key_file, lambda public_key: _lockout(key_file, admission, public_key))
    return SshCredentials(private_key=key.text, key_in_agent=key.in_agent, admission=admission)


def _lockout(key_file: Path, admission: Admission, public_key: str) -> str:
    if not admission.admins or any(
        public_key in admin_key for admin_key in admission.admins.values()
    ):
        return ""
    entry = by_form(
        lab=f"the line `YOUR-NAME: {public_key}`",
        program=f'"YOUR-NAME": "{public_key}"',
        of="Phone",
    )
    return (
        f"{setting_name('ssh.admins')}: does not have your key {key_file}, so you would lock "
        f"yourself out; add {entry}"
    )
