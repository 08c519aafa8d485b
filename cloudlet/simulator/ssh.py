"""Creates a simulated lab's SSH key, and checks whether a phone's sshd is reachable."""

import socket
from contextlib import suppress
from pathlib import Path

lazy from cryptography.hazmat.primitives import serialization
lazy from cryptography.hazmat.primitives.asymmetric import ed25519

from components.base import atomic_file
from components.base.polling import poll

KEY = "id_ed25519"


def ensure_key(folder: Path, lab: str) -> Path:
    """Creates the lab's SSH key if it is missing, and returns its path."""
    path = folder / KEY
    if path.exists():
        return path
    folder.mkdir(parents=True, exist_ok=True)
    key = ed25519.Ed25519PrivateKey.generate()
    public = key.public_key().public_bytes(
        serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH
    )
    private = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.OpenSSH,
        serialization.NoEncryption(),
    )
    path.with_suffix(".pub").write_bytes(public + f" cloudlet-lab-{lab}\n".encode())
    atomic_file.write(path, private, mode=0o600)
    return path


def answers(host: str, port: int, seconds: float, greeting: float = 2) -> bool:
    """Returns whether an SSH server sends its banner on the port within `seconds`. Each attempt
    waits up to `greeting` seconds, because many short attempts would overload a slow phone."""
    for _ in poll(seconds, every=0.1):
        with suppress(OSError), socket.create_connection((host, port), timeout=2) as connection:
            connection.settimeout(greeting)
            if connection.recv(4) == b"SSH-":
                return True
    return False
