"""Checks, before any change, that the user's SSH key is usable and will remain authorized."""

from pathlib import Path

from components.phones.admission import Admission
from components.project.program_terms import by_form, setting_name

from . import ssh_key


def check(key_file: Path | None, admission: Admission) -> None:
    """Raises pulumi.RunError if the SSH key is unusable, or `up` would revoke it."""
    if key_file:
        ssh_key.check(key_file, lambda public_key: _lockout(key_file, admission, public_key))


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
