"""Recognizes the simulated lab's passphrase, which is committed and so protects nothing."""

import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

PHRASE: Final = "cloudlet-lab-worthless"
MADE_UP: Final = "CLOUDLET_MADE_UP_SECRETS"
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


def has_made_up_secrets() -> bool:
    """Returns whether the user has declared that the lab's secrets need no protection."""
    return os.environ.get(MADE_UP) == "1"
