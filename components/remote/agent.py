"""Logs in with a key that has a passphrase: ssh-agent signs, and cloudlet never sees the key."""

from __future__ import annotations

import base64
import contextlib
from collections.abc import Generator
from pathlib import Path
from typing import Any

import paramiko
from cryptography.exceptions import UnsupportedAlgorithm

_OPENSSH = b"openssh-key-v1\0"


class AgentError(Exception):
    """The key cannot be used now; the text is the whole message."""


class _Key(paramiko.AgentKey):
    """Connects to the agent for each signature. Many threads log in at the same time, and on one
    connection they would read each other's answers."""

    def sign_ssh_data(self, data: Any, algorithm: str | None = None) -> Any:
        with _agent() as agent:
            return paramiko.AgentKey(agent, self.blob).sign_ssh_data(data, algorithm)


def has_passphrase(path: str) -> bool:
    """Whether the key is encrypted; false if the file is missing, or is no key."""
    try:
        paramiko.PKey.from_path(Path(path).expanduser())
    except (paramiko.PasswordRequiredException, TypeError):
        return True
    except (paramiko.SSHException, UnsupportedAlgorithm, ValueError, OSError):
        pass
    return False


def key_for(path: str) -> paramiko.PKey:
    """The agent's key for the private key at ``path``; raises AgentError."""
    return _find(path)[1]


def keys_before(path: str) -> int:
    """How many other keys the agent offers before this one; raises AgentError."""
    return _find(path)[0]


def _find(path: str) -> tuple[int, paramiko.PKey]:
    blob = _public_blob(path)
    with contextlib.suppress(paramiko.SSHException, OSError, ValueError), _agent() as agent:
        for number, key in enumerate(agent.get_keys()):
            if key.blob == blob:
                return number, _Key(agent, blob)
    raise AgentError(
        f"ssh.privateKeyFile: {path} has a passphrase, and ssh-agent does not have this key; run "
        f'`ssh-add {path}`. If no agent runs, first run `eval "$(ssh-agent)"`'
    )


@contextlib.contextmanager
def _agent() -> Generator[paramiko.Agent]:
    agent = paramiko.Agent()
    try:
        yield agent
    finally:
        agent.close()


def _public_blob(path: str) -> bytes:
    """OpenSSH's own format has the public key unencrypted. For PEM, ssh reads the file .pub."""
    file = Path(path).expanduser()
    try:
        lines = file.read_text(encoding="ascii").strip().splitlines()
        if "OPENSSH" not in lines[0]:
            return base64.b64decode(Path(f"{file}.pub").read_bytes().split()[1])
        message = paramiko.Message(base64.b64decode("".join(lines[1:-1])).removeprefix(_OPENSSH))
    except (OSError, ValueError, IndexError):
        raise AgentError(
            f"ssh.privateKeyFile: {path} has a passphrase, so cloudlet needs its public key; run "
            f"`ssh-keygen -y -f {path} >{path}.pub`"
        ) from None
    for _field in ("cipher", "key derivation", "its options"):
        message.get_binary()
    message.get_int()
    return message.get_binary()
