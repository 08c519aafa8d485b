"""The paths of files below a folder or a volume. Does no I/O."""


def parents(path: str) -> list[str]:
    """Returns a path's parent folders: ``a`` and ``a/b`` for ``a/b/c``."""
    parts = path.split("/")
    return ["/".join(parts[:end]) for end in range(1, len(parts))]
