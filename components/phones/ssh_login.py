"""Checks, before any change, that the user's SSH key is usable and will remain authorized."""

from pathlib import Path

import pulumi

from components.project.program_terms import by_form, setting_name
from components.run import shared

from . import ssh_key
from .admission import Admission


class _Warned(set[str]):
    """The warnings that this run has printed. A program reads the key once for each phone."""


def check(key_file: Path | None, admission: Admission, *, is_chosen: bool) -> None:
    """Raises pulumi.RunError if the SSH key is unusable, or `up` would revoke it.
    ``is_chosen`` is whether the user has said where passwords are allowed."""
    if key_file:
        ssh_key.check(key_file, lambda public_key: _lockout(key_file, admission, public_key))
    if not is_chosen and (warning := open_to_passwords()) not in shared(_Warned):
        shared(_Warned).add(warning)
        pulumi.warn(warning)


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


def open_to_passwords() -> str:
    """Returns the warning for a user who has not said where passwords are allowed."""
    cable = by_form(
        lab="`allowPasswords: cable` under cloudlet:ssh",
        program='Phone(allow_passwords="cable")',
        of="Phone",
    )
    anywhere = by_form(
        lab="`allowPasswords: anywhere`", program='Phone(allow_passwords="anywhere")', of="Phone"
    )
    return (
        f"{setting_name('ssh.allowPasswords')}: is missing, so everybody on the wifi who knows "
        f"the phones' password can become root. Write {cable} to allow passwords over the USB "
        f"cable only, or {anywhere} to end this warning"
    )
