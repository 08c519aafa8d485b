"""Boots a virtual machine once and saves it, so that later starts take seconds."""

import hashlib
import shutil
from dataclasses import replace
from pathlib import Path

from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import Log, System
from cloudlet.simulator.virtual.qemu import Machine

# Long enough for a busy computer.
BOOT_SECONDS = 1800.0


def ensure(system: System, log: Log, machine: Machine, kind: str, script: str) -> Path:
    """The folder with ``disk.qcow2`` and ``state`` of a machine like ``machine``, after its first
    boot and ``script``. It replaces an older state of this ``kind``. Raises LabError."""
    # A different version of QEMU, or different devices, could not continue from this state.
    version = system.run(["qemu-system-x86_64", "--version"]).out
    cards = [f"user,id=card{number},restrict=on" for number, _ in enumerate(machine.networks)]
    anywhere = replace(machine, name=f"cloudlet-{kind}", folder=Path(), networks=cards)
    made_by = "\0".join([version, script, *replace(anywhere, image=Path()).command()])
    saved = machine.image / f"{kind}-{hashlib.sha256(made_by.encode()).hexdigest()[:12]}"
    if saved.exists():
        return saved
    log("virtual phone: its first boot (some minutes, more on a busy computer)")
    first = replace(anywhere, folder=machine.image / f"{kind}-part")
    first.end()
    for older in machine.image.glob(f"{kind}-*"):
        shutil.rmtree(older)
    try:
        first.start(system, machine.image / "disk.img")
        done = first.run(f"systemctl is-system-running --wait\n({script}) && sync", BOOT_SECONDS)
        if not done.ok:
            raise LabError(f"the virtual phone did not boot: {done.last_line}")
        first.save(first.folder / "state")
    finally:
        first.end()
    return first.folder.rename(saved)
