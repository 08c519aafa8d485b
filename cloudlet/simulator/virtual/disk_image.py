"""Builds the virtual phone's disk, kernel and initrd from Debian's packages, once."""

import shutil
from pathlib import Path

from cloudlet.simulator.base import KEYRING, debian_mirror
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.machine_images import fingerprint
from cloudlet.simulator.system import STATE, Log, System

HERE = Path(__file__).parent / "disk"
CACHE = STATE / "cache" / "virtual"
# Programs, and the packages that contain them.
TOOLS = {
    "mmdebstrap": "mmdebstrap",
    "mkfs.ext4": "e2fsprogs",
    "qemu-img": "qemu-utils",
    "qemu-system-x86_64": "qemu-system-x86",
}


def ensure_tools(system: System, log: Log) -> None:
    """Installs missing programs; raises LabError if that is impossible."""
    missing = sorted({package for tool, package in TOOLS.items() if system.which(tool) is None})
    if not system.exists(KEYRING):
        missing.append("debian-archive-keyring")
    if not missing:
        return
    if system.which("apt-get") is None:
        raise LabError(
            f"the virtual phone needs {', '.join(missing)}; install this on your computer"
        )
    log(f"installing {', '.join(missing)}, which the virtual phone needs")
    system.apt_install(*missing, log=log)


def ensure(system: System, log: Log) -> Path:
    """Builds the disk if needed. Returns the folder with ``disk.img``, ``vmlinuz`` and ``initrd``;
    raises LabError."""
    folder = CACHE / fingerprint(HERE)
    if folder.exists():
        return folder
    log("virtual phone: building its disk from Debian's packages (about two minutes)")
    part = CACHE / "part"
    part.mkdir(parents=True, exist_ok=True)
    for older in CACHE.iterdir():
        if older != part:  # root owns the old files; the build deletes them
            shutil.rmtree(older)
    # This computer may reach only its own mirror.
    fields = "$(ORIGIN) $(SUITE) $(REPO_URI)"
    targets = system.run(["apt-get", "indextargets", "--format", fields, "Created-By: Packages"])
    # With separate mounts: after any end, no folder of this computer stays mounted.
    build = [*_root(system), "unshare", "--mount", "sh", str(HERE / "build.sh")]
    made = system.run([*build, str(part), debian_mirror(targets.out) or ""])
    if not made.ok:
        raise LabError(f"cannot build the virtual phone's disk: {made.last_line}")
    part.rename(folder)
    return folder


def _root(system: System) -> list[str]:
    return [] if system.is_root() else ["sudo"]
