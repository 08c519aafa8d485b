"""Makes the phone's stores lose all that btrfs has not written yet, as a power cut does. The
kernel of a killed container would still write it."""

import fcntl
import struct
from pathlib import Path

LOOP_SET_STATUS64, LOOP_GET_STATUS64 = 0x4C04, 0x4C05
SIZE_LIMIT_AT = 32

for line in Path("/proc/mounts").read_text().splitlines():
    device, folder, *_ = line.split()
    if folder.startswith("/run/cloudlet-failover/"):
        with Path(device).open("rb") as file:
            status = bytearray(232)
            fcntl.ioctl(file, LOOP_GET_STATUS64, status)
            struct.pack_into("Q", status, SIZE_LIMIT_AT, 4096)
            fcntl.ioctl(file, LOOP_SET_STATUS64, status)
