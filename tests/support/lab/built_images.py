"""What builders need on this computer, and how many bytes the lab's registries have sent."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from cloudlet.simulator.system import System
from components.images.registry import CONTAINER
from tests.support.lab.harness import NAME, ROOT, LabNames

# GitHub's runner is an ordinary user with sudo.
AS_ROOT = [*(["sudo"] if os.geteuid() else []), "env", "PATH=/usr/sbin:/usr/bin:/sbin:/bin"]
HELLO = ROOT / "stacks" / "hello"
# The one with a firewall.
HOLDER = "phone-4"
REGISTRY = {"phone": HOLDER}
PLACE = f"{LabNames(name=NAME).phone_named(HOLDER).address}:5080"


def ensure_builder() -> None:
    """A machine that builds no images yet is given Debian's builder."""
    buildx = subprocess.run(["docker", "buildx", "version"], capture_output=True, check=False)
    if buildx.returncode != 0 and shutil.which("buildah") is None:
        install("buildah")


def install(*packages: str) -> None:
    System().apt_install(*packages, log=print)


def sent_by_outside() -> int:
    """Bytes that the lab's own registry, which is Docker Hub to its phones, has sent so far."""
    return _sent("docker", "exec", f"cloudlet-{NAME}-registry")


def sent_by_cache(phone: str) -> int:
    """Bytes that the registry on a phone has sent so far."""
    return _sent("docker", "exec", f"cloudlet-{NAME}-{phone}", "docker", "exec", CONTAINER)


def _sent(*where: str) -> int:
    command = [*where, "cat", "/sys/class/net/eth0/statistics/tx_bytes"]
    return int(subprocess.run(command, capture_output=True, text=True, check=True).stdout)


def with_emulation(processor: str = "arm") -> None:
    """This machine runs programs for a processor (qemu's word), with Debian's qemu-user-static."""
    formats = Path("/proc/sys/fs/binfmt_misc")
    if not (formats / "register").exists():
        subprocess.run([*AS_ROOT, "mount", "-t", "binfmt_misc", "binfmt_misc", formats], check=True)
    if not (formats / f"qemu-{processor}").exists():
        install("qemu-user-static", "binfmt-support")
        subprocess.run([*AS_ROOT, "update-binfmts", "--enable", f"qemu-{processor}"], check=False)
    assert (formats / f"qemu-{processor}").exists()
