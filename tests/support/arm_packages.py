"""Downloads Debian's packages for 32-bit ARM."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from cloudlet.simulator.base import KEYRING, SUITE, debian_mirror
from cloudlet.simulator.system import System


def unpack(packages, target, *, only=""):
    """Unpacks the packages and their dependencies into the folder ``target``, or only one of their
    files as the file ``target``. An interrupted download leaves no ``target``."""
    system = System()
    if not shutil.which("mmdebstrap") or not system.exists(KEYRING):
        system.apt_install("mmdebstrap", "debian-archive-keyring", log=print)
    fields = "$(ORIGIN) $(SUITE) $(REPO_URI)"
    targets = system.run(["apt-get", "indextargets", "--format", fields, "Created-By: Packages"])
    mirror = debian_mirror(targets.out)
    target.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        command = [
            *("mmdebstrap", "--variant=extract", "--mode=chrootless", "--quiet"),
            *("--architectures=armhf", "--skip=check/qemu", f"--include={','.join(packages)}"),
            *(SUITE, f"{scratch}/root", *([f"deb {mirror} {SUITE} main"] if mirror else [])),
        ]
        subprocess.run(command, check=True)
        Path(scratch, "root", only).rename(target)
