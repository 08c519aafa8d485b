"""Keeps the raw errors of Pulumi's downloads, which would only clutter the first screen."""

from contextlib import suppress
from datetime import UTC, datetime
from typing import Final

from components.project.layout import Layout

# A lab's own logs begin with its name, so this one is not among them.
PATH: Final = ".cloudlet/install.log"


def write(layout: Layout, text: str) -> None:
    """Appends a line. A log that cannot be written does not stop the installation."""
    file = layout.root / PATH
    with suppress(OSError):
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open("a", encoding="utf-8") as log:
            log.write(f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}  {text}\n")
