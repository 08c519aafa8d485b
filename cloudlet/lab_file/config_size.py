"""Checks the size limit that Pulumi's Python language host sets on a stack's configuration."""

import json
import sys
from collections.abc import Mapping

# Linux allows 128 KiB for one environment variable (MAX_ARG_STRLEN), with its name.
_LIMIT = 128 * 1024 - len("PULUMI_CONFIG=\0")


def excess(values: Mapping[str, str]) -> int:
    """Returns by how many bytes a Pulumi configuration exceeds its size limit; 0 if it fits."""
    text = json.dumps(dict(values), separators=(",", ":"), ensure_ascii=False)
    # Go's JSON escapes each of these as six characters.
    size = len(text.encode()) + 5 * sum(map(text.count, "<>&"))
    return max(0, size - _LIMIT) if sys.platform == "linux" else 0
