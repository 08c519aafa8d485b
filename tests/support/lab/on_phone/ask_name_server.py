"""ask_name_server.py ADDRESS udp|tcp: prints the address of who.test; nothing without an answer."""

import socket
import sys
from contextlib import suppress

QUESTION = bytes.fromhex("000101000001000000000000") + b"\3who\4test\0\0\1\0\1"
is_tcp = sys.argv[2] == "tcp"
with (
    suppress(OSError),
    socket.socket(type=socket.SOCK_STREAM if is_tcp else socket.SOCK_DGRAM) as server,
):
    server.settimeout(2)
    server.connect((sys.argv[1], 53))
    server.send((len(QUESTION).to_bytes(2, "big") if is_tcp else b"") + QUESTION)
    print(socket.inet_ntoa(server.recv(512)[-4:]))
