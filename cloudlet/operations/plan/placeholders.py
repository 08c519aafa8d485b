"""Replaces the secrets of a lab config, so that a preview works without the passphrase. No I/O.

https://github.com/pulumi/pulumi/blob/v3.259.0/sdk/go/common/resource/config/crypt.go
"""

import hashlib
import os
from base64 import b64encode
from functools import cache
from typing import Any, Final, cast

import yaml
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from cloudlet.lab_file import lab_writes
from cloudlet.operations.passphrase import key_of
from components.base import user_files
from components.project.plan_data import PLACEHOLDER

# It protects nothing but placeholders.
PHRASE: Final = "placeholders"
_SALT: Final = bytes(8)
_LONGEST_NAME: Final = 32  # of a wifi, and of a user
_ED25519_HEADER: Final = b"\0\0\0\x0bssh-ed25519\0\0\0\x20"
# A preview parses these two, and works without them.
_CERTIFICATES: Final = ("authority", "certificate")


def for_secrets(text: str) -> str:
    """Returns the config with a placeholder for each secret, encrypted with :data:`PHRASE`. Two
    placeholders are equal only if the encrypted values are."""
    secrets = (
        (node, _encrypt(_placeholder(node.value, *key[-2:-1])))
        for key, node in lab_writes.scalars(text).items()
        if key[-1:] == ("secure",)
    )
    text = lab_writes.replaced(text, secrets)
    # Nodes keep the spelling of values, which PyYAML and Pulumi may read differently.
    top = _entries(user_files.compose_yaml(text))
    top[:] = [(key, node) for key, node in top if key.value == "config"]
    for _, config in top:
        entries = _entries(config)
        entries[:] = [
            setting
            for setting in entries
            if setting[0].value.rpartition(":")[2] not in _CERTIFICATES
        ]
    serialize: Any = yaml.serialize  # pyright: ignore[reportUnknownMemberType, reportUnknownVariableType]
    rest = serialize(yaml.MappingNode("tag:yaml.org,2002:map", top)) if top else ""
    return f"encryptionsalt: v1:{b64encode(_SALT).decode()}:{_encrypt('pulumi')}\n{rest}"


def _entries(node: yaml.Node | None) -> list[tuple[Any, Any]]:
    return cast("list[tuple[Any, Any]]", node.value) if isinstance(node, yaml.MappingNode) else []


def _placeholder(encrypted: str, key: object = "") -> str:
    """Returns a value that passes the checks of the setting ``key``."""
    digest = hashlib.sha256(encrypted.encode()).digest()
    if key in ("address", "entryAddress"):
        return f"192.168.{digest[0]}.{digest[1] % 253 + 1}"
    if key == "hostKey":
        return f"ssh-ed25519 {b64encode(_ED25519_HEADER + digest).decode()}"
    return f"{PLACEHOLDER}{digest.hex()}"[:_LONGEST_NAME]


def _encrypt(value: str) -> str:
    nonce = os.urandom(12)
    parts = (nonce, _cipher().encrypt(nonce, value.encode(), None))
    return ":".join(["v1", *(b64encode(part).decode() for part in parts)])


@cache
def _cipher() -> AESGCM:
    return AESGCM(key_of(PHRASE, _SALT))
