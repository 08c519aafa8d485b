"""Runs on a simulated phone: prints the megabytes that the containers of a stack have in memory.

It counts data and program code, also of the process that Docker starts for each container. With
`--drop-code`, the kernel first drops the programs' code, as it does when memory is short. The
programs then read again what they use.
"""

import contextlib
import ctypes
import os
import re
import subprocess
import sys
from pathlib import Path

PROCESS_MADVISE, MADV_PAGEOUT = 440, 21


def processes(stack):
    line = f"docker ps -q -f name={stack}_ | xargs -r docker inspect -f '{{{{.State.Pid}}}}'"
    for pid in subprocess.check_output(["sh", "-c", line], text=True).split():
        yield pid
        yield from Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        yield Path(f"/proc/{pid}/stat").read_text().split()[3]


def drop_code(pid):
    process = os.pidfd_open(int(pid))
    for first, last in re.findall(r"(?m)^(\w+)-(\w+) .* /", Path(f"/proc/{pid}/maps").read_text()):
        part = (ctypes.c_size_t * 2)(int(first, 16), int(last, 16) - int(first, 16))
        ctypes.CDLL(None).syscall(
            PROCESS_MADVISE, process, part, ctypes.c_size_t(1), MADV_PAGEOUT, 0
        )


def main(stack, *options):
    kilobytes = 0
    for pid in processes(stack):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if "--drop-code" in options:
                drop_code(pid)
            sums = Path(f"/proc/{pid}/smaps_rollup").read_text()
            kilobytes += sum(map(int, re.findall(r"(?m)^Pss: +(\d+)", sums)))
    print(round(kilobytes / 1024))


if __name__ == "__main__":
    main(*sys.argv[1:])
