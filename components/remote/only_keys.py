"""Detects and explains a failed login to a phone whose sshd accepts no passwords."""

lazy import paramiko

from components.project.hints import hint
from components.project.program_terms import by_form, setting_name


def takes_only_keys(transport: paramiko.Transport, user: str) -> bool:
    """Returns whether sshd offers only public key authentication to this user."""
    try:
        transport.auth_none(user)
    except paramiko.BadAuthenticationType as error:
        return error.allowed_types == ["publickey"]
    except paramiko.SSHException, OSError, EOFError:
        pass
    return False


def only_keys(phone: str, key_file: str) -> str:
    """Returns the error message for a phone that rejects the key and accepts no password."""
    use_cable = by_form(
        lab=f"run `{hint('adopt', phone=phone)}`", program="write that address as ssh_host"
    )
    return (
        f"{phone} does not accept the key {key_file}, and takes no password over this network. "
        f"Ask an admin to add your key to {setting_name('ssh.admins')} and to run `{hint('up')}`; "
        f"or connect the phone's USB cable and {use_cable}. On a machine without such a cable, "
        "add your key to ~/.ssh/authorized_keys at its keyboard"
    )
