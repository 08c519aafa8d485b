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
    on(f"rm -f {FILE}*; {words} >/dev/null 2>&1 & until [ -e {FILE}.on ]; do sleep 0.1; done")
    heard = bytearray()
    try:
        yield heard
    finally:
        end = f"rm {FILE}.on; until [ -e {FILE} ]; do sleep 0.1; done; base64 {FILE}"
        heard += base64.b64decode(on(end))
