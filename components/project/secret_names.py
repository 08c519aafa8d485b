"""Recognizes by its name a file that usually has secrets, though no compose file names it."""

import re
from pathlib import Path
from typing import Final

_SECRET: Final = re.compile(
    r"\.env(\..+)?|.+\.env|\.envrc|id_(rsa|ecdsa|ed25519)|\.netrc|\.git-credentials"
)
_COPY: Final = re.compile(r"#(.+)#|(.+?)(?:~|\.(?:~\d+~|bak|old|orig|save(?:\.\d+)?|sw[a-p]))")
_SAMPLE: Final = re.compile(r"(?i)(?<![a-z])(example|sample|template|dist|defaults?)(?![a-z])")


def is_secret_file(name: str) -> bool:
    """Returns whether this is the name of an env file, a key or a copy of one, and not of a
    sample."""
    if (copy := _COPY.fullmatch(name)) and is_secret_file(copy[1] or copy[2]):
        return True
    return bool(_SECRET.fullmatch(name)) and not _SAMPLE.search(name)


def is_editor_copy(name: str) -> bool:
    """Returns whether editors give their copies of a file such a name."""
    return bool(_COPY.fullmatch(name))


def editor_copies(file: Path) -> list[Path]:
    """Returns the paths at which editors usually save a copy of the file; none for a copy."""
    if is_editor_copy(name := file.name):
        return []
    names = (f"{name}~", f"#{name}#", f".{name.removeprefix('.')}.swp", f"{name}.bak")
    return [file.parent / copy for copy in names]
