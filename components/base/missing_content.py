"""Recognises what a git clone may have in place of a file's content. Does no I/O.

Each result follows the file's name in a message, and is empty for an ordinary file.
"""

import re

# A Git LFS pointer is smaller than this.
START_BYTES = 1024
_LFS_POINTER = re.compile(
    rb"version https://(git-lfs|hawser)\.github\.com/spec/v1\r?\n(ext-.*\n)*oid sha256:[0-9a-f]{64}"
)
_GIT_CRYPT = b"\0GITCRYPT\0"
# In each of its formats, SOPS stores an encrypted checksum under this name.
_SOPS = re.compile(rb"""(?m)^[ \t]*"?(sops_)?mac"?[ \t]*[:=][ \t]*["']?ENC\[AES256_GCM,""")


def why_missing(start: bytes) -> str:
    """Says why a file that begins with these bytes is of no use to any service."""
    if _LFS_POINTER.match(start):
        return (
            "is only a Git LFS pointer; install git-lfs, and run `git lfs install && git lfs pull`"
        )
    if start.startswith(_GIT_CRYPT):
        return "is encrypted with git-crypt; run `git-crypt unlock`"
    return ""


def why_encrypted(data: bytes) -> str:
    """Says why a file is of use only to a service that decrypts it."""
    if b"ENC[AES256_GCM," in data and _SOPS.search(data):
        return (
            "is encrypted with SOPS; decrypt it with `sops --decrypt` into a file that git "
            "ignores, and use that one"
        )
    return ""


def why_unusable(data: bytes) -> str:
    """Says why cloudlet cannot take values from a file."""
    return why_missing(data) or why_encrypted(data)
