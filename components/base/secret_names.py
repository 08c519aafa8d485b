"""Recognizes by its name a file that usually has secrets, though no compose file names it."""

import re
from pathlib import Path
from typing import Final

_SECRET: Final = re.compile(
    r"\.env([-._ ].+)?|.+\.env|env\.(bak|backup|old|orig|save)|\.envrc"
    r"|id_(rsa|ecdsa|ed25519)|\.netrc|\.git-credentials|acme\.json"
)
# A truststore has the same format, but only public certificates.
_KEY_STORE: Final = re.compile(r"(?i)(?!.*(trust|cacerts)).+\.(pfx|p12|jks)")
_COPY: Final = re.compile(r"#(.+)#|(.+?)(?:~|\.(?:~\d+~|bak|old|orig|save(?:\.\d+)?|sw[a-p]))")
_SAMPLE: Final = re.compile(r"(?i)(?<![a-z])(example|sample|template|dist|defaults?)(?![a-z])")


def is_secret_file(name: str) -> bool:
    """Returns whether this is the name of an env file, a key or a copy of one, and not of a
    sample."""
    if (copy := _COPY.fullmatch(name)) and is_secret_file(copy[1] or copy[2]):
        return True
    return bool(_SECRET.fullmatch(name)) and not _SAMPLE.search(name)


def is_key_store(name: str) -> bool:
    """Returns whether this is the name of a PKCS #12 or Java key store or a copy of one."""
    if copy := _COPY.fullmatch(name):
        return is_key_store(copy[1] or copy[2])
    return bool(_KEY_STORE.fullmatch(name))


def is_editor_copy(name: str) -> bool:
    """Returns whether editors give their copies of a file such a name."""
    return bool(_COPY.fullmatch(name))


def editor_copies(file: Path) -> list[Path]:
    """Returns the paths at which editors usually save a copy of the file; none for a copy."""
    if is_editor_copy(name := file.name):
        return []
    names = (f"{name}~", f"#{name}#", f".{name.removeprefix('.')}.swp", f"{name}.bak")
    return [file.parent / copy for copy in names]
