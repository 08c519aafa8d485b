"""The paths of files on a phone or in a container. Does no I/O."""

import posixpath


def normalized(path: str) -> str:
    """Returns the absolute path in its shortest form."""
    return posixpath.normpath(f"/{path.lstrip('/')}")
