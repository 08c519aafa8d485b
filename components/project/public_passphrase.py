"""Recognizes the simulated lab's passphrase, which is committed and so protects nothing."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

PHRASE: Final = "cloudlet-lab-worthless"
_TEXT, _FILE = "PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE"


def is_in(environment: Mapping[str, str]) -> bool:
    """Returns whether Pulumi would use the public passphrase in this environment."""
    if text := environment.get(_TEXT):
        return text.strip() == PHRASE
    file = Path(environment.get(_FILE, ""))
    with suppress(OSError):
        # A pipe, as from `<(pass lab)`, can be read only once.
        return file.is_file() and file.read_bytes().strip() == PHRASE.encode()
    return False
