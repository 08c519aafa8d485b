"""Runs one QEMU process, and talks to it through two sockets in its folder."""

import base64
import contextlib
import json
import os
import secrets
import shlex
import signal
import socket
import time
from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from io import BufferedRWPair
from pathlib import Path
from typing import Any

from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import Completed, System

# Without virtualization by the processor, each character on the console costs time. So does
# protection against foreign programs, which this phone does not need. On a busy computer, the
# kernel would distrust its fast clock, and change to a slow one.
KERNEL = (
    "root=/dev/vda rw console=ttyS0 quiet systemd.show_status=no net.ifnames=0 "
    "apparmor=0 selinux=0 mitigations=off tsc=reliable init_on_alloc=0 preempt=none "
    # With random addresses, QEMU would translate each program anew at each start.
    "norandmaps"
)
# QEMU emulates these features slowly; for example, `erms` copies memory byte by byte.
PROCESSOR = "max,la57=off,svm=off,erms=off,fsrm=off,smap=off"
_CONTROL, _DOOR = "control", "door"
_ANSWER_SECONDS = 30.0


def user_network(name: str, network: str, loopback: str, ports: Mapping[int, str]) -> str:
    """A network that reaches nothing. ``ports`` maps ports of the address ``loopback`` to an
    address and port in it."""
    forwarded = (f"hostfwd=tcp:{loopback}:{port}-{inside}" for port, inside in ports.items())
    return ",".join([f"user,id={name},net={network},restrict=on", *forwarded])


@dataclass(frozen=True, kw_only=True)
class Machine:
    """The machine ``name``, with its files in ``folder``.

    ``image`` is the folder with the kernel, and ``boot_options`` are added to its command line.
    ``networks`` has a value of QEMU's ``-netdev`` for each network card.
    """

    name: str
    folder: Path
    image: Path
    networks: Sequence[str] = ()
    processors: int = 2
    memory_mb: int = 2048
    boot_options: str = ""

    def start(self, system: System, backing: Path, state: Path | None = None) -> None:
        """Switches the machine on, with a new disk based on ``backing``. It boots, or continues
        from ``state``."""
        self.folder.mkdir(parents=True, exist_ok=True)
        kind = "raw" if backing.suffix == ".img" else "qcow2"
        # A relative path, so that a checkout can be moved.
        below = os.path.relpath(backing, self.folder)
        made = system.run(
            [
                *("qemu-img", "create", "-q", "-f", "qcow2", "-b", below, "-F", kind),
                str(self.folder / "disk.qcow2"),
            ]
        )
        if not made.ok:
            raise LabError(f"{self.name}: cannot make its disk: {made.last_line}")
        incoming = ["-incoming", "defer"] if state else []
        system.spawn([*self.command(), *incoming], self.folder / "qemu.log")
        if not _within(10, self.is_running):
            words = system.read(str(self.folder / "qemu.log")).strip().splitlines()
            raise LabError(
                f"{self.name}: QEMU did not start: {words[-1] if words else 'no message'}"
            )
        if state:
            uri = f"exec:cat {shlex.quote(str(state))}"
            self.control("migrate-incoming", uri=uri)
            self._wait_moved()
            self.control("cont")

    def command(self) -> list[str]:
        """QEMU's command line. It runs in the folder, because the path of a socket must be
        short."""
        cards: list[str] = []
        for number, network in enumerate(self.networks, 1):
            name = network.partition("id=")[2].partition(",")[0]
            card = f"virtio-net-pci,netdev={name},mac=52:54:00:00:00:{number:02}"
            cards += ["-netdev", network, "-device", card]
        return [
            *("env", f"--chdir={self.folder}", "qemu-system-x86_64"),
            *("-name", self.name, "-nodefaults", "-vga", "none"),
            *("-machine", "q35,sata=off,smbus=off", "-cpu", PROCESSOR),
            *("-accel", "tcg,thread=multi", "-smp", str(self.processors)),
            *("-m", str(self.memory_mb)),
            *("-kernel", str(self.image / "vmlinuz"), "-initrd", str(self.image / "initrd")),
            *("-append", f"{KERNEL} {self.boot_options}"),
            *("-drive", "file=disk.qcow2,if=virtio,cache=unsafe,discard=unmap"),
            *cards,
            # Without it, machines that continue from one state would make the same random numbers.
            *("-device", "vmgenid"),
            *("-device", "virtio-serial", "-device", "virtserialport,chardev=door,name=door"),
            *("-chardev", f"socket,id=door,path={_DOOR},server=on,wait=off"),
            *("-device", "virtio-rng-pci", "-display", "none", "-serial", "file:console.log"),
            *("-qmp", f"unix:{_CONTROL},server=on,wait=off", "-pidfile", "pid"),
        ]

    def is_running(self) -> bool:
        try:
            with self._connected(_CONTROL):
                return True
        except OSError:
            return False

    def save(self, state: Path) -> None:
        """Writes memory and devices to ``state``, and switches the machine off. The disk then
        belongs to this state."""
        self.control("stop")
        self.control("migrate-set-parameters", **{"max-bandwidth": 10**10})
        self.control("migrate", uri=f"exec:cat >{shlex.quote(str(state))}")
        self._wait_moved()
        self.end()

    def end(self) -> None:
        """Switches the machine off at once, like removing its battery."""
        with contextlib.suppress(OSError, LabError):
            self.control("quit")
        if not _within(10, lambda: not self.is_running()):
            self._kill()

    def control(self, command: str, **arguments: Any) -> Any:
        """Sends one command in QEMU's machine protocol; returns the result."""
        with self._connected(_CONTROL) as stream:
            for name, given in (("qmp_capabilities", {}), (command, arguments)):
                stream.write(json.dumps({"execute": name, "arguments": given}).encode() + b"\n")
                stream.flush()
                answer: dict[str, Any] = {}
                while "return" not in answer and "error" not in answer:
                    answer = json.loads(stream.readline() or b'{"return": {}}')
                if "error" in answer:
                    raise LabError(f"{self.name}: QEMU says: {answer['error']['desc']}")
        return answer["return"]

    def run(self, script: str, seconds: float = 60.0) -> Completed:
        """Runs a script as root inside the machine, through a channel that real phones do not have.
        Returns 124 if no answer came."""
        mark = secrets.token_hex(4)
        try:
            with self._connected(_DOOR, seconds) as stream:
                stream.write(f"{mark} {base64.b64encode(script.encode()).decode()}\n".encode())
                stream.flush()
                # This may be the late answer to an earlier question.
                while not (line := stream.readline().decode()).startswith(mark):
                    if not line:
                        return Completed(code=124, error=f"{self.name} closed the connection")
        except TimeoutError:
            return Completed(code=124, error=f"{self.name}: no answer in {seconds:.0f} s")
        except OSError as error:
            return Completed(code=124, error=f"{self.name} does not run: {error}")
        _, code, *printed = line.split()
        text = base64.b64decode(printed[0]).decode(errors="replace") if printed else ""
        return Completed(code=int(code), out=text)

    @contextmanager
    def _connected(self, name: str, seconds: float = _ANSWER_SECONDS) -> Generator[BufferedRWPair]:
        folder = os.open(self.folder, os.O_PATH)
        try:
            with socket.socket(socket.AF_UNIX) as client:
                client.settimeout(seconds)
                client.connect(f"/proc/self/fd/{folder}/{name}")
                with client.makefile("rwb") as stream:
                    yield stream
        finally:
            os.close(folder)

    def _wait_moved(self) -> None:
        def moved() -> bool:
            migration = self.control("query-migrate")
            if migration.get("status") == "failed":
                raise LabError(
                    f"{self.name}: cannot save its state: {migration.get('error-desc', '')}"
                )
            return migration.get("status") == "completed"

        if not _within(120, moved):
            raise LabError(f"{self.name}: its state was not saved within 120 s")

    def _kill(self) -> None:
        with contextlib.suppress(OSError, ValueError):
            pid = int((self.folder / "pid").read_text())
            if self.name.encode() in Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0"):
                os.kill(pid, signal.SIGKILL)


def _within(seconds: float, condition: Any) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.2)
    return True
