"""What differs between the virtual phone's processor architectures."""

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, kw_only=True)
class Architecture:
    """One variant of the virtual phone. ``name`` is Debian's name of the architecture.

    ``disk_sources`` are the folders from which the disk is built; the first has ``build.sh``.
    ``build_tools`` maps programs to their Debian packages. ``wait_for_boot`` is a shell command
    that returns when the init system has started all services.
    """

    name: str
    disk_sources: tuple[str, ...]
    build_tools: tuple[tuple[str, str], ...] = ()
    qemu: str
    qemu_package: str
    qemu_options: tuple[str, ...]
    console: str
    wait_for_boot: str
    has_wifi: bool


AMD64: Final = Architecture(
    name="amd64",
    disk_sources=("disk",),
    qemu="qemu-system-x86_64",
    qemu_package="qemu-system-x86",
    qemu_options=(
        *("-machine", "q35,sata=off,smbus=off"),
        # QEMU emulates these features slowly; for example, `erms` copies memory byte by byte.
        *("-cpu", "max,la57=off,svm=off,erms=off,fsrm=off,smap=off"),
        # Reseeds the kernel's random numbers in each machine that resumes from one saved state.
        *("-device", "vmgenid"),
    ),
    console="ttyS0",
    wait_for_boot="systemctl is-system-running --wait",
    has_wifi=True,
)
ARMHF: Final = Architecture(
    name="armhf",
    disk_sources=("armhf_disk", "disk"),
    build_tools=(("cpio", "cpio"), ("depmod", "kmod")),
    qemu="qemu-system-arm",
    qemu_package="qemu-system-arm",
    qemu_options=(
        *("-machine", "virt", "-cpu", "cortex-a15"),
        # Debian's package has no boot ROM for the network cards.
        *("-global", "virtio-net-pci.romfile="),
    ),
    console="ttyAMA0",
    # Its init starts the command channel last.
    wait_for_boot="true",
    has_wifi=False,
)
BY_NAME: Final = {architecture.name: architecture for architecture in (AMD64, ARMHF)}
