"""Recognizes a file with a private key: by its content, or an encrypted key store by its name."""

import re
import stat
from pathlib import Path
from typing import Final

from .secret_names import is_key_store

# A key with its chain of certificates is smaller.
LARGEST: Final = 32 * 1024
# Source code and manuals may quote a key, but do not begin like a PEM file.
_STARTS: Final = (b"-----BEGIN ", b"Bag Attributes")
_KEY: Final = re.compile(rb"^-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----\r?$", re.MULTILINE)
_DER_KEY: Final = re.compile(
    rb"\x30(?:[\x00-\x7f]|\x81.|\x82..)(?:"
    rb"\x02\x01[\x00\x01]\x30.\x06"  # PKCS #8
    rb"|\x30.\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d"  # encrypted PKCS #8
    rb"|\x02\x01\x00\x02[\x81\x82]"  # RSA
    rb"|\x02\x01\x01\x04[\x20\x30\x42])",  # elliptic curves
    re.DOTALL,
)
# These have the files of other projects, whose keys are for their tests.
_OF_OTHERS: Final = frozenset({"node_modules", "site-packages", "vendor"})


def is_key(folder: Path, path: str) -> bool:
    """Returns whether the file ``path`` in ``folder`` has a private key. Raises OSError."""
    status = (folder / path).lstat()
    if not stat.S_ISREG(status.st_mode) or _OF_OTHERS.intersection(path.split("/")):
        return False
    if is_key_store(Path(path).name):
        return True
    return status.st_size <= LARGEST and has_key((folder / path).read_bytes())


def has_key(content: bytes) -> bool:
    """Returns whether a file with this content is a private key in PEM or DER format."""
    if _DER_KEY.match(content):
        return True
    content = content.lstrip()
    return content.startswith(_STARTS) and _KEY.search(content) is not None
