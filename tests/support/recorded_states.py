"""The states that older releases have written, from tests/upgrade."""

import json
import lzma
from functools import cache
from pathlib import Path

from cloudlet.operations.backup import archive

UPGRADE = Path(__file__).parents[1] / "upgrade"
FIRST = "recorded/backup.tar.gz.age"
NAMES = [FIRST, *sorted(str(file.relative_to(UPGRADE)) for file in UPGRADE.glob("*/*.json.xz"))]
SECRET = "4dabf18193072939515e22adb298388d"
ENCRYPTED = {SECRET: "1b47061264138c4ac30d75fd1eb44270", "ciphertext": "v1:abc"}


def state(name):
    """Returns a new copy."""
    return json.loads(_text(name))


@cache
def _text(name):
    if name == FIRST:
        return json.dumps(archive.read(UPGRADE / name, lambda: "drawer-of-old-phones").state)
    return lzma.decompress((UPGRADE / name).read_bytes())
