"""Finds the cause in errors of the docker provider, which quote ssh's options. Does no I/O."""

import re
from typing import Final

from components.dial import MAJORITY_LOST, NO_ANSWER

_NO_MANAGER: Final = re.compile(
    rf"\] has exited with .* stderr=((?:{NO_ANSWER}|{MAJORITY_LOST}).*)"
)


def no_manager(error: str) -> str:
    """Returns why the provider has reached no manager; empty for any other error. The provider
    reports that twice for each resource, and the phones' reasons may differ each time."""
    return match[1].rstrip() if (match := _NO_MANAGER.search(error)) else ""
