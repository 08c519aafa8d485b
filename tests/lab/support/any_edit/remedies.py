"""Follows the advice in a refusal, as a user would. Does no I/O.

A refusal that no entry of :data:`REMEDIES` matches fails the test.
"""

import re
from collections.abc import Callable, Sequence

from .model import Resource, Site

_REFUSAL = re.compile(r"stacks\.(\S+): (network|volume|secret|config)s\.(\S+): (.*)")


def _write_different_name(site: Site, resource: Resource) -> None:
    resource.fixed_name = f"{site.prefix}-{resource.kind}-{site.next_number()}"


# By the cause: a pattern for the message after its key, and what the message tells the user to do.
REMEDIES: dict[str, tuple[str, Callable[[Site, Resource], None]]] = {
    "new content under a fixed name": ("new content.*different `?name:", _write_different_name),
    "new settings under the same name": ("has changed.*different `?name:", _write_different_name),
}


def apply(output: str, sites: Sequence[Site]) -> list[str]:
    """Changes the sites as the output of `up` advises. Returns the cause of each refusal."""
    resources = {
        (site.stacks[resource.stack].name, resource.kind, resource.key): (site, resource)
        for site in sites
        for resource in site.resources.values()
    }
    causes = []
    for stack, kind, key, message in _REFUSAL.findall(output):
        for cause, (pattern, remedy) in REMEDIES.items():
            if re.search(pattern, message) and (stack, kind, key) in resources:
                remedy(*resources.pop((stack, kind, key)))
                causes.append(f"{kind}: {cause}")
    return causes
