"""Runs on a phone: records each IPv4 packet on wlan0 between these addresses.

It listens while FILE.on exists, which it creates. FILE appears once the kernel's queue is empty.
"""

import socket
import sys
from pathlib import Path

ALL_PROTOCOLS, SO_RCVBUFFORCE = 3, 33
file, *addresses = sys.argv[1:]
phones = {socket.inet_aton(address) for address in addresses}
switch, part, heard = Path(f"{file}.on"), Path(f"{file}.part"), bytearray()
with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ALL_PROTOCOLS)) as wifi:
    wifi.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
    wifi.bind(("wlan0", ALL_PROTOCOLS))
    wifi.settimeout(0.05)
    switch.touch()
    while True:
        try:
            packet = wifi.recv(1 << 17)
        except TimeoutError:
            if not switch.exists():
                break
            continue
        if {packet[12:16], packet[16:20]} <= phones:
            heard += packet
part.write_bytes(heard)
part.rename(file)
