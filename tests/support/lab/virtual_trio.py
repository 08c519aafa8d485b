"""Three virtual phones on one switch: as many managers as failover needs, each with ip_vs."""

import os
import select
import shutil
import signal
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace

from cloudlet.simulator import ssh
from cloudlet.simulator.system import System
from tests.support.lab import virtual_pair
from tests.support.lab.harness import NAME

PHONES = ("phone-1", "phone-2", "phone-3")
WIRE = "dgram,id=wire,local.type=unix,local.path=card,remote.type=unix,remote.path=switch"
# Three emulated phones share two cores. With an equal share, Docker waits for the processor two
# thirds of the time, and Swarm loses its leader. A real phone has several cores of its own.
PREFER_DOCKER = "systemctl set-property --runtime docker CPUWeight=2000"


def machine(phone):
    own = virtual_pair.machine(phone)
    return replace(own, networks=[own.networks[0], WIRE])


class Switch:
    """Forwards Ethernet frames between the phones, except for those ``unplugged``. It runs here,
    because it must go on while any one phone is frozen."""

    def __init__(self, closing):
        self.unplugged = set()
        self._ports, self._cards, self._phone_by_address = {}, {}, {}
        self._is_on = True
        for phone in PHONES:
            machine(phone).folder.mkdir(parents=True)
            # The path of a socket must be short.
            folder = os.open(machine(phone).folder, os.O_PATH)
            closing.callback(os.close, folder)
            port = closing.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
            port.bind(f"/proc/self/fd/{folder}/switch")
            port.setblocking(False)
            self._ports[port], self._cards[phone] = phone, (port, f"/proc/self/fd/{folder}/card")
        thread = threading.Thread(target=self._forward)
        thread.start()
        closing.callback(thread.join)
        closing.callback(setattr, self, "_is_on", False)

    def _forward(self):
        while self._is_on:
            for port in select.select([*self._ports], [], [], 0.2)[0]:
                frame, sender = port.recv(65536), self._ports[port]
                self._phone_by_address[frame[6:12]] = sender
                known = self._phone_by_address.get(frame[:6])
                for phone in {known} if known else {*PHONES} - {sender}:
                    if not self.unplugged & {sender, phone}:
                        own, card = self._cards[phone]
                        # A phone that is frozen or too slow loses the frame.
                        with suppress(OSError):
                            own.sendto(frame, card)


@contextmanager
def running():
    """Three blank phones that answer over SSH, and their switch."""
    _end()
    ssh.ensure_key(virtual_pair.FOLDER, NAME)
    state = virtual_pair.saved()
    with ExitStack() as closing:
        closing.callback(_end)
        switch = Switch(closing)
        for phone in PHONES:
            own = replace(machine(phone), image=state.parent)
            own.start(System(), state / "disk.qcow2", state / "state")
        with ThreadPoolExecutor() as pool:
            list(pool.map(virtual_pair.individualize, PHONES))
            list(pool.map(lambda phone: virtual_pair.on(phone, PREFER_DOCKER), PHONES))
        yield switch


def _end():
    for phone in PHONES:
        machine(phone).end()
    shutil.rmtree(machine(PHONES[0]).folder.parent, ignore_errors=True)


@contextmanager
def frozen(phone):
    """As in a suspend: nothing runs, not even the kernel, and afterwards its clock has jumped."""
    pid = int((machine(phone).folder / "pid").read_text())
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)
