"""Runs Debian's BusyBox and Python for 32-bit ARM, with QEMU's user-mode emulation.

The kernel is still this computer's. tests/lab/simulator/arm has a 32-bit kernel.
"""

import shlex
import shutil
from pathlib import Path

from cloudlet.simulator.base import SUITE
from cloudlet.simulator.system import STATE, System
from tests.support import arm_packages
from tests.support.fake_phone import FakePhone

_ROOT = STATE / "cache" / f"armhf-{SUITE}"
_QEMU = "qemu-arm-static"


def command(program):
    """Returns the command that runs an ARM program. The first call downloads the packages."""
    if not _ROOT.exists():
        arm_packages.unpack(["busybox", "python3"], _ROOT)
    if not shutil.which(_QEMU):
        System().apt_install("qemu-user-static", log=print)
    # Not `-L`: QEMU would then look for each absolute path in that folder first.
    libraries = _ROOT / "usr/lib/arm-linux-gnueabihf"
    loader = [libraries / "ld-linux-armhf.so.3", "--library-path", libraries]
    return [shutil.which(_QEMU), *map(str, loader), str(_ROOT / "usr/bin" / program)]


class ArmPhone(FakePhone):
    """A fake phone whose shell and tools are the ARM BusyBox. Only ``flock`` is this computer's."""

    def __init__(self, folder):
        super().__init__(folder, "busybox")
        busybox = shlex.join(command("busybox"))
        launcher = folder / "busybox"
        launcher.write_text(
            f'#!/bin/sh\n[ "${{0##*/}}" = busybox ] || set -- "${{0##*/}}" "$@"\n'
            f'exec {busybox} "$@"\n'
        )
        launcher.chmod(0o755)
        self.applets = Path(self._path)
        for applet in self.applets.iterdir():
            if applet.name != "flock":
                applet.unlink()
                applet.symlink_to(launcher)
        self._shell = [str(launcher), "sh"]
        self.place_of("df").unlink()

    def set_clock(self, epoch):
        """Makes ``date`` format this time, unless it gets another one with ``-d``."""
        real = self.applets / "date"
        self.program(
            "date", f'case " $* " in *" -d "*) ;; *) set -- -d @{epoch} "$@" ;; esac\n{real} "$@"'
        )
