"""Applies OpenSSH's rule for the mode of a private key.

Our own SSH client takes any key, and the docker provider starts ssh only after the phones have
changed.
"""

import os
import shlex
import stat
from pathlib import Path

from . import agent


def problem(file: Path) -> str:
    """Why ssh would refuse the key, and what to do; empty if it would not, or there is no key."""
    # With a file .pub, ssh asks the agent and does not open the private key.
    if not file.is_file() or (Path(f"{file}.pub").exists() and agent.has_passphrase(str(file))):
        return ""
    found = file.stat()
    if found.st_uid != os.getuid() or not found.st_mode & 0o077:
        return ""
    return (
        f"ssh.privateKeyFile: {file} has the mode {stat.S_IMODE(found.st_mode):o}, but ssh refuses "
        f"a key that is open to other users; run `chmod 600 {shlex.quote(str(file))}`. In WSL, "
        "chmod has no effect on Windows' drives such as /mnt/c, so keep the key and the lab's "
        "folder below ~"
    )
