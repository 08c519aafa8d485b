"""Follows the advice in a refusal, as a user would. Does no I/O.

A refusal that no entry of :data:`REMEDIES` matches fails the test.
"""

import re
from collections.abc import Callable, Sequence

from .model import Resource, Site


def _write_different_name(site: Site, resource: Resource) -> None:
    resource.fixed_name = f"{site.prefix}-{resource.kind}-{site.next_number()}"


_KEY = r"stacks\.{stack}: {kind}s\.{key}: "
# By the cause: a pattern for the message about a resource, and what it tells the user to do.
REMEDIES: dict[str, tuple[str, Callable[[Site, Resource], None]]] = {
    "new content under a fixed name": (
        _KEY + "has new content.*different `?name:",
        _write_different_name,
    ),
}


def apply(output: str, sites: Sequence[Site]) -> list[str]:
    """Changes the sites as the output of `up` advises. Returns the cause of each refusal."""
    causes = []
    for site in sites:
        for resource in site.resources.values():
            fields = {
                "stack": site.stacks[resource.stack].name,
                "kind": resource.kind,
                "key": resource.key,
                "name": site.docker_name(resource),
            }
            for cause, (pattern, remedy) in REMEDIES.items():
                if re.search(pattern.format(**fields), output):
                    remedy(site, resource)
                    causes.append(f"{resource.kind}: {cause}")
                    break
    return causes
