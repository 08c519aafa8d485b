"""Supports SSH keys that have a passphrase, by letting ssh-agent sign the login."""

import base64
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

import paramiko
from cryptography.exceptions import UnsupportedAlgorithm

from components.base.errors import CloudletError
from components.project.program_terms import setting_name

_OPENSSH = b"openssh-key-v1\0"


class AgentError(CloudletError):
    """The key is not available through ssh-agent. The message is complete for the user."""


class _Key(paramiko.AgentKey):
    """An agent key that opens a new agent connection for each signature. Many threads log in
    concurrently, and on one connection they would read each other's responses."""

    def sign_ssh_data(self, data: Any, algorithm: str | None = None) -> Any:
        with closing(paramiko.Agent()) as agent:
            # paramiko raises nothing if the agent has ended.
            if not agent.get_keys():
                raise paramiko.SSHException("ssh-agent no longer has the key")
            return paramiko.AgentKey(agent, self.blob).sign_ssh_data(data, algorithm)


def has_passphrase(path: str) -> bool:
    """Returns whether the SSH key at ``path`` is encrypted; false if it is missing or invalid."""
    try:
        paramiko.PKey.from_path(Path(path).expanduser())
    except paramiko.PasswordRequiredException, TypeError:
        return True
    except paramiko.SSHException, UnsupportedAlgorithm, ValueError, OSError:
        pass
    return False


def key_for(path: str) -> paramiko.PKey:
    """Returns ssh-agent's key for the private key file at ``path``. Raises AgentError."""
    blob = _public_blob(path)
    with suppress(paramiko.SSHException, OSError, ValueError), closing(paramiko.Agent()) as agent:
        for key in agent.get_keys():
            if key.blob == blob:
                return _Key(agent, blob)
    raise AgentError(
        f"{setting_name('ssh.privateKeyFile')}: {path} has a passphrase, and ssh-agent does "
        "not have this key; run "
        f'`ssh-add {path}`. If no agent runs, first run `eval "$(ssh-agent)"`'
    )


def _public_blob(path: str) -> bytes:
    """Reads the public key: from an OpenSSH key file, where it is unencrypted, or from ``.pub``."""
    file = Path(path).expanduser()
    try:
        lines = file.read_text(encoding="ascii").strip().splitlines()
        if "OPENSSH" not in lines[0]:
            return base64.b64decode(Path(f"{file}.pub").read_bytes().split()[1])
        message = paramiko.Message(base64.b64decode("".join(lines[1:-1])).removeprefix(_OPENSSH))
    except OSError, ValueError, IndexError:
        raise AgentError(
            f"{setting_name('ssh.privateKeyFile')}: {path} has a passphrase, so cloudlet needs "
            f"its public key; run `ssh-keygen -y -f {path} >{path}.pub`"
        ) from None
    for _field in ("cipher", "key derivation", "its options"):
        message.get_binary()
    message.get_int()
    return message.get_binary()
