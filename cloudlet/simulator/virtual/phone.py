"""Starts and stops a lab's virtual phone, and switches its access points."""

import shlex
import shutil
import time
from dataclasses import dataclass
from pathlib import Path

from cloudlet.simulator import ports, ssh
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import Log, System
from cloudlet.simulator.topology import SimulatedLab
from cloudlet.simulator.virtual import disk_image, place, qemu, saved_state, zram

# Long enough for a busy computer.
ANSWER_SECONDS = 300.0
_UNTIL_ON_WIFI = (
    "until nmcli -g name connection show --active | grep -q ut-public; do sleep 2; done"
)


@dataclass(frozen=True, kw_only=True)
class VirtualPhone:
    """The virtual phone of a lab, which is called ``phone-1``."""

    lab: SimulatedLab
    log: Log
    system: System = System()  # noqa: RUF009  it has no state

    @property
    def place(self) -> place.Place:
        return place.Place(lab=self.lab)

    def up(self) -> None:
        """Starts the phone, and waits until it answers on its cable. It is blank if it did not
        exist. Raises LabError."""
        ssh.ensure_key(self.place.folder.parent, self.lab.name)
        disk_image.ensure_tools(self.system, self.log)
        if self._machine(Path()).is_running():
            self.log("the virtual phone is on")
            return
        for port in self.place.ports:
            if not ports.is_free(self.lab.loopback, port):
                raise LabError(
                    f"another program uses port {self.lab.loopback}:{port}: stop it, or give the "
                    "lab another name (--name)"
                )
        image = disk_image.ensure(self.system, self.log)
        machine = self._machine(image)
        booted = saved_state.ensure(self.system, self.log, machine, "phone", _UNTIL_ON_WIFI)
        began = time.monotonic()
        shutil.rmtree(self.place.folder, ignore_errors=True)
        machine.start(self.system, booted / "disk.qcow2", booted / "state")
        # Its clock continues from the moment when its state was saved.
        self.run(f"date -s @{time.time():.0f}")
        self.run(zram.SCRIPT, ANSWER_SECONDS)
        if not ssh.answers(self.lab.loopback, place.CABLE_PORT, ANSWER_SECONDS, ANSWER_SECONDS):
            raise LabError(
                f"the virtual phone does not answer on its cable within {ANSWER_SECONDS:.0f} s; "
                f"see {self.place.folder}/console.log"
            )
        self.log(
            f"the virtual phone answers after {time.monotonic() - began:.1f} s, on its cable at "
            f"{self.lab.loopback}:{place.CABLE_PORT}"
        )

    def down(self) -> None:
        """Removes the phone with all changes. Its original disk stays."""
        if not self.place.folder.exists():
            return
        self._machine(Path()).end()
        shutil.rmtree(self.place.folder)
        self.log("the virtual phone is gone")

    def air(self, ssid: str, *, on: bool) -> None:
        """Switches an access point on or off; raises LabError."""
        self.run(f"/usr/local/sbin/air {'on' if on else 'off'} {shlex.quote(ssid)}")

    def run(self, script: str, seconds: float = 120.0) -> str:
        """Runs a script on the phone as root; returns its output. Raises LabError if it fails."""
        done = self._machine(Path()).run(script, seconds)
        if not done.ok:
            raise LabError(f"the virtual phone: {done.last_line}")
        return done.out

    def _machine(self, image: Path) -> qemu.Machine:
        return qemu.Machine(
            name=self.place.name,
            folder=self.place.folder,
            image=image,
            networks=self.place.networks,
        )
