"""What somebody with the wifi's password could record of one phone's traffic with the others."""

import base64
import shlex
from contextlib import contextmanager
from pathlib import Path

PROGRAM = (Path(__file__).with_name("on_phone") / "listen.py").read_text()
FILE = "/tmp/heard"


@contextmanager
def listening(on, addresses):
    """``on`` runs a script on the phone. The result is filled when the block ends."""
    words = shlex.join(["python3", "-c", PROGRAM, FILE, *addresses])
    process = on(
        f"rm -f {FILE}; {words} >/dev/null 2>&1 & echo $!; until [ -e {FILE} ]; do sleep 0.1; done"
    )
    heard = bytearray()
    try:
        yield heard
    finally:
        # The program may still be writing what the kernel has queued.
        heard += base64.b64decode(on(f"sleep 1; kill {process.strip()}; base64 {FILE}"))
