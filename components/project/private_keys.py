"""Recognizes by its content a file with a private key, whose name may be anything."""

import re
import stat
from pathlib import Path
from typing import Final

# A key with its chain of certificates is smaller.
_LARGEST: Final = 32 * 1024
# Source code and manuals may quote a key, but do not begin like a PEM file.
_STARTS: Final = (b"-----BEGIN ", b"Bag Attributes")
_KEY: Final = re.compile(rb"^-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----\r?$", re.MULTILINE)
# These have the files of other projects, whose keys are for their tests.
_OF_OTHERS: Final = frozenset({"node_modules", "site-packages", "vendor"})


def is_key(folder: Path, path: str) -> bool:
    """Returns whether the file ``path`` in ``folder`` has a key in PEM format. Raises OSError."""
    status = (folder / path).lstat()
    is_small_file = stat.S_ISREG(status.st_mode) and status.st_size <= _LARGEST
    if not is_small_file or _OF_OTHERS.intersection(path.split("/")):
        return False
    content = (folder / path).read_bytes().lstrip()
    return content.startswith(_STARTS) and _KEY.search(content) is not None
