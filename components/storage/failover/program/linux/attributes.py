"""Gives a copy of a folder its extended attributes, which BusyBox's cp drops.

It runs as a script, because only a subprocess counts as progress while it walks a large volume.
"""

import errno
import os
import re
import sys
from pathlib import Path

# As in scripts/include/changes.sh. Other names, such as SELinux's labels, belong to the phone.
_CARRIED = re.compile(r"user\.|trusted\.|system\.posix_acl_|security\.(capability|NTACL)$")


def carry(source: Path, copy: Path) -> None:
    """Copies the attributes of ``source`` and all below it. Follows no link. Raises OSError."""
    waiting = [(source, copy)]
    while waiting:
        old, new = waiting.pop()
        for name in filter(_CARRIED.match, _names(old)):
            value = os.getxattr(old, name, follow_symlinks=False)
            os.setxattr(new, name, value, follow_symlinks=False)
        if not old.is_symlink() and old.is_dir():
            waiting += ((inner, new / inner.name) for inner in old.iterdir())


def _names(path: Path) -> list[str]:
    try:
        return os.listxattr(path, follow_symlinks=False)
    except OSError as error:
        # A FUSE file system may know no attributes at all.
        if error.errno != errno.ENOTSUP:
            raise
        return []


if __name__ == "__main__":
    try:
        carry(*map(Path, sys.argv[1:]))
    except OSError as failure:
        sys.exit(f"the files' extended attributes cannot be copied: {failure}")
