"""Parses SSH keys: the private key for a login, and the expected host key."""

import base64
import io
import os
import socket
from collections.abc import Generator
from contextlib import contextmanager
from typing import Final

import paramiko
from paramiko.agent import AgentSSH

_TYPES: Final = (paramiko.Ed25519Key, paramiko.ECDSAKey, paramiko.RSAKey)
_AGENT: Final = "SSH_AUTH_SOCK"


class _Agent(AgentSSH):
    """paramiko's own client reads the agent's socket only from the environment."""

    def __init__(self, connection: socket.socket) -> None:
        super().__init__()
        self._connect(connection)  # pyright: ignore[reportUnknownMemberType, reportAttributeAccessIssue]


class UnusableKeyError(Exception):
    """An SSH key could not be parsed, decrypted or fetched. The message has no key material."""


def private_key(text: str, password: str | None) -> paramiko.PKey:
    """Parses a private key; raises `UnusableKeyError`."""
    for kind in _TYPES:
        try:
            return kind.from_private_key(io.StringIO(text), password=password)
        except paramiko.PasswordRequiredException:
            raise UnusableKeyError(
                "the private key is encrypted: give privateKeyPassword too"
            ) from None
        except Exception:  # noqa: BLE001, S112  paramiko lets many kinds through for another type
            continue
    raise UnusableKeyError("the private key cannot be read (or its password is wrong)")


def host_key(line: str) -> paramiko.PKey:
    """Parses a host key in the format of authorized_keys; raises `UnusableKeyError`."""
    for kind, encoded in zip(line.split(), line.split()[1:], strict=False):
        if kind.startswith(("ssh-", "ecdsa-")):
            try:
                return paramiko.PKey.from_type_string(kind, base64.b64decode(encoded))
            except Exception:  # noqa: BLE001  paramiko lets many kinds through for a broken key
                break
    raise UnusableKeyError("failed to parse host key: it must look like `ssh-ed25519 AAAA...`")


def signatures(key: paramiko.PKey) -> tuple[str, ...]:
    """Returns the signature algorithms that an SSH server may use with its host key `key`."""
    if key.get_name() == "ssh-rsa":
        # The name ssh-rsa means SHA-1, which current sshd refuses.
        return ("rsa-sha2-512", "rsa-sha2-256")
    return (key.get_name(),)


@contextmanager
def agent_keys(path: str | None) -> Generator[tuple[paramiko.AgentKey, ...]]:
    """Yields the keys of the SSH agent at `path` or SSH_AUTH_SOCK; none if neither is set. Like the
    official plugin, it raises `UnusableKeyError` if that agent does not run."""
    path = os.environ.get(_AGENT) or None if path is None else path
    if path is None:
        yield ()
        return
    with socket.socket(socket.AF_UNIX) as connection:
        try:
            connection.connect(path)
            agent = _Agent(connection)
        except (OSError, paramiko.SSHException) as error:
            reason = str(getattr(error, "strerror", None) or error).lower()
            raise UnusableKeyError(f"dial unix {path}: connect: {reason}") from None
        yield agent.get_keys()
