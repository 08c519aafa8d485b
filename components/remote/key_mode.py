"""Checks early that OpenSSH will accept the private key's file permissions.

paramiko accepts any permissions, so the error would otherwise appear only when the docker provider
runs ssh, after `up` has already modified the phones.
"""

import os
import shlex
import stat
from pathlib import Path

from components.project.program_terms import setting_name

lazy from . import agent


def problem(file: Path) -> str:
    """Returns an error message if the key file is open to other users; otherwise empty."""
    # If a .pub file exists, ssh uses the agent and does not open the private key.
    if not file.is_file() or (Path(f"{file}.pub").exists() and agent.has_passphrase(str(file))):
        return ""
    status = file.stat()
    if status.st_uid != os.getuid() or not status.st_mode & 0o077:
        return ""
    return (
        f"{setting_name('ssh.privateKeyFile')}: {file} has the mode "
        f"{stat.S_IMODE(status.st_mode):o}, but ssh refuses a key that is open to other users; run "
        f"`chmod 600 {shlex.quote(str(file))}`. In WSL, chmod has no effect on Windows' drives "
        "such as /mnt/c, so keep the key and the lab's folder below ~"
    )
