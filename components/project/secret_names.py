"""Recognizes by its name a file that usually has secrets, though no compose file names it."""

import re
from typing import Final

_SECRET: Final = re.compile(
    r"\.env(\..+)?|.+\.env|\.envrc|id_(rsa|ecdsa|ed25519)|\.netrc|\.git-credentials"
)
_SAMPLE: Final = re.compile(r"(?i)(?<![a-z])(example|sample|template|dist|defaults?)(?![a-z])")


def is_secret_file(name: str) -> bool:
    """Returns whether this is the name of an env file or a key, and not of a sample of one."""
    return bool(_SECRET.fullmatch(name)) and not _SAMPLE.search(name)
