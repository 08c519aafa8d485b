"""Runs one QEMU process, and controls it through QMP and a serial port for shell commands."""

import base64
import contextlib
import json
import os
import secrets
import shlex
import signal
import socket
from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from io import BufferedRWPair
from pathlib import Path
from typing import Any

from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import Completed, System
from cloudlet.simulator.virtual.architectures import AMD64, Architecture
from components.base.polling import wait_until

# Under emulation, console output and security hardening are slow, so both are off. Without
# tsc=reliable, the kernel switches to a slow clock source when this computer is busy.
_KERNEL_OPTIONS = (
    "root=/dev/vda rw quiet systemd.show_status=no net.ifnames=0 "
    "apparmor=0 selinux=0 mitigations=off tsc=reliable init_on_alloc=0 preempt=none "
    # With address randomization, QEMU would translate a program's code again at each start.
    "norandmaps"
)
_QMP_SOCKET = "control"
# The other end of this serial port is disk/rootfs/usr/local/sbin/door.
_COMMAND_SOCKET = "door"
_SOCKET_TIMEOUT_SECONDS = 30.0
_PROCESS_TIMEOUT_SECONDS = 10.0
_MIGRATION_TIMEOUT_SECONDS = 120.0
_POLL_SECONDS = 0.2


def user_network(name: str, network: str, loopback: str, ports: Mapping[int, str]) -> str:
    """Returns QEMU's ``-netdev`` value for a network without egress. ``ports`` forwards ports of
    the address ``loopback`` to an ``ADDRESS:PORT`` in that network."""
    forwarded = (f"hostfwd=tcp:{loopback}:{port}-{inside}" for port, inside in ports.items())
    return ",".join([f"user,id={name},net={network},restrict=on", *forwarded])


@dataclass(frozen=True, kw_only=True)
class Machine:
    """A QEMU virtual machine, with its disk, sockets and logs in ``folder``.

    ``image`` is the folder with the kernel. ``boot_options`` extend the kernel's command line.
    ``networks`` has a value of QEMU's ``-netdev`` for each network card.
    """

    name: str
    folder: Path
    image: Path
    architecture: Architecture = AMD64
    networks: Sequence[str] = ()
    processors: int = 2
    memory_mb: int = 2048
    boot_options: str = ""

    def start(self, system: System, backing: Path, state: Path | None = None) -> None:
        """Starts the machine with a new copy-on-write disk on top of ``backing``. The machine
        resumes from the memory snapshot ``state``, or boots if there is none."""
        self.folder.mkdir(parents=True, exist_ok=True)
        kind = "raw" if backing.suffix == ".img" else "qcow2"
        # A relative path, so that a checkout can be moved.
        relative_backing = os.path.relpath(backing, self.folder)
        created = system.run(
            [
                *("qemu-img", "create", "-q", "-f", "qcow2", "-b", relative_backing, "-F", kind),
                str(self.folder / "disk.qcow2"),
            ]
        )
        if not created.ok:
            raise LabError(f"{self.name}: cannot create its disk: {created.last_line}")
        incoming = ["-incoming", "defer"] if state else []
        system.spawn([*self.command(), *incoming], self.folder / "qemu.log")
        if not wait_until(self.is_running, _PROCESS_TIMEOUT_SECONDS, every=_POLL_SECONDS):
            lines = system.read(str(self.folder / "qemu.log")).strip().splitlines()
            raise LabError(
                f"{self.name}: QEMU did not start: {lines[-1] if lines else 'no message'}"
            )
        if state:
            uri = f"exec:cat {shlex.quote(str(state))}"
            self.control("migrate-incoming", uri=uri)
            self._wait_for_migration()
            self.control("cont")

    def command(self) -> list[str]:
        """Returns QEMU's command line. QEMU runs in the machine's folder, because the path of a
        Unix socket must be short."""
        cards: list[str] = []
        for number, network in enumerate(self.networks, 1):
            name = network.partition("id=")[2].partition(",")[0]
            card = f"virtio-net-pci,netdev={name},mac=52:54:00:00:00:{number:02}"
            cards += ["-netdev", network, "-device", card]
        return [
            *("env", f"--chdir={self.folder}", self.architecture.qemu),
            *("-name", self.name, "-nodefaults", "-vga", "none"),
            *self.architecture.qemu_options,
            *("-accel", "tcg,thread=multi", "-smp", str(self.processors)),
            *("-m", str(self.memory_mb)),
            *("-kernel", str(self.image / "vmlinuz"), "-initrd", str(self.image / "initrd")),
            *(
                "-append",
                f"{_KERNEL_OPTIONS} console={self.architecture.console} {self.boot_options}",
            ),
            *("-drive", "file=disk.qcow2,if=virtio,cache=unsafe,discard=unmap"),
            *cards,
            *("-device", "virtio-serial", "-device", "virtserialport,chardev=door,name=door"),
            *("-chardev", f"socket,id=door,path={_COMMAND_SOCKET},server=on,wait=off"),
            *("-device", "virtio-rng-pci", "-display", "none", "-serial", "file:console.log"),
            *("-qmp", f"unix:{_QMP_SOCKET},server=on,wait=off", "-pidfile", "pid"),
        ]

    def is_running(self) -> bool:
        try:
            with self._connected(_QMP_SOCKET):
                return True
        except OSError:
            return False

    def save(self, state: Path) -> None:
        """Writes a snapshot of memory and devices to ``state``, and stops the machine. The snapshot
        is only valid with the disk as it is then."""
        self.control("stop")
        self.control("migrate-set-parameters", **{"max-bandwidth": 10**10})
        self.control("migrate", uri=f"exec:cat >{shlex.quote(str(state))}")
        self._wait_for_migration()
        self.end()

    def end(self) -> None:
        """Stops the machine immediately, without a shutdown of its operating system."""
        with contextlib.suppress(OSError, LabError):
            self.control("quit")
        if not wait_until(
            lambda: not self.is_running(), _PROCESS_TIMEOUT_SECONDS, every=_POLL_SECONDS
        ):
            self._kill()

    def control(self, command: str, **arguments: Any) -> Any:
        """Sends one command of the QEMU Machine Protocol (QMP), and returns its result."""
        with self._connected(_QMP_SOCKET) as stream:
            for name, given in (("qmp_capabilities", {}), (command, arguments)):
                stream.write(json.dumps({"execute": name, "arguments": given}).encode() + b"\n")
                stream.flush()
                answer: dict[str, Any] = {}
                while "return" not in answer and "error" not in answer:
                    answer = json.loads(stream.readline() or b'{"return": {}}')
                if "error" in answer:
                    raise LabError(f"{self.name}: QEMU reports: {answer['error']['desc']}")
        return answer["return"]

    def run(self, script: str, seconds: float = 60.0) -> Completed:
        """Runs a shell script as root in the machine, through a serial port that real phones do not
        have. The exit code is 124 after a timeout, or if the machine is off."""
        request_id = secrets.token_hex(4)
        try:
            with self._connected(_COMMAND_SOCKET, seconds) as stream:
                stream.write(
                    f"{request_id} {base64.b64encode(script.encode()).decode()}\n".encode()
                )
                stream.flush()
                # Skip late responses to earlier requests.
                while not (line := stream.readline().decode()).startswith(request_id):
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
    def _connected(
        self, name: str, seconds: float = _SOCKET_TIMEOUT_SECONDS
    ) -> Generator[BufferedRWPair]:
        folder = os.open(self.folder, os.O_PATH)
        try:
            with socket.socket(socket.AF_UNIX) as client:
                client.settimeout(seconds)
                client.connect(f"/proc/self/fd/{folder}/{name}")
                with client.makefile("rwb") as stream:
                    yield stream
        finally:
            os.close(folder)

    def _wait_for_migration(self) -> None:
        def is_complete() -> bool:
            migration = self.control("query-migrate")
            if migration.get("status") == "failed":
                raise LabError(
                    f"{self.name}: cannot save its state: {migration.get('error-desc', '')}"
                )
            return migration.get("status") == "completed"

        if not wait_until(is_complete, _MIGRATION_TIMEOUT_SECONDS, every=_POLL_SECONDS):
            raise LabError(
                f"{self.name}: its state was not saved within {_MIGRATION_TIMEOUT_SECONDS:.0f} s"
            )

    def _kill(self) -> None:
        with contextlib.suppress(OSError, ValueError):
            pid = int((self.folder / "pid").read_text())
            if self.name.encode() in Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0"):
                os.kill(pid, signal.SIGKILL)
