"""Decides which versions of Pulumi work with this checkout."""

import re
from importlib import metadata
from typing import Final

# toolchain/cli/go.mod has the same version, with its checksums.
WANTED: Final = "3.281.0"
OLDEST: Final = (3, 230, 0)
TOO_NEW: Final = (4, 0, 0)
ALLOWED: Final = ">= 3.230 and < 4"
# The plugin versions that the states of earlier releases name.
EARLIER_PLUGINS: Final = {"docker": ("5.1.0",)}


def parse(text: str) -> tuple[int, int, int] | None:
    """Parses the output of ``pulumi version``, such as ``v3.281.0``; None if it has no version."""
    match = re.search(r"\bv?(\d+)\.(\d+)\.(\d+)", text)
    return (int(match[1]), int(match[2]), int(match[3])) if match else None


def compatible(version: tuple[int, int, int]) -> bool:
    """Returns whether cloudlet works with this version of Pulumi."""
    return OLDEST <= version < TOO_NEW


def plugin_versions() -> dict[str, str]:
    """Returns the plugin versions that the installed pulumi-command and pulumi-docker need."""
    return {name: metadata.version(f"pulumi-{name}") for name in ("command", "docker")}
