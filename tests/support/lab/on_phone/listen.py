"""Runs on a phone: writes to a file each IPv4 packet on wlan0 between these addresses."""

import socket
import sys

ALL_PROTOCOLS, SO_RCVBUFFORCE = 3, 33
file, *addresses = sys.argv[1:]
phones = {socket.inet_aton(address) for address in addresses}
with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ALL_PROTOCOLS)) as wifi:
    wifi.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
    wifi.bind(("wlan0", ALL_PROTOCOLS))
    with open(file, "wb", buffering=0) as heard:  # noqa: PTH123
        while True:
            packet = wifi.recv(1 << 17)
            if {packet[12:16], packet[16:20]} <= phones:
                heard.write(packet)
