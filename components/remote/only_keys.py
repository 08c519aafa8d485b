"""Explains a login that fails because the phone takes no password on this network."""

from __future__ import annotations

import paramiko

from components.project.hints import hint


def takes_only_keys(transport: paramiko.Transport, user: str) -> bool:
    """Asks sshd for its ways to log in, without a password."""
    try:
        transport.auth_none(user)
    except paramiko.BadAuthenticationType as error:
        return error.allowed_types == ["publickey"]
    except (paramiko.SSHException, OSError, EOFError):
        pass
    return False


def only_keys(phone: str, key_file: str) -> str:
    """The message for the user."""
    return (
        f"{phone} does not accept the key {key_file}, and takes no password over this network. Ask "
        f"an admin to add your key to ssh.admins and to run `{hint('up')}`; or connect the phone's "
        f"USB cable and run `{hint('adopt', phone=phone)}`"
    )
