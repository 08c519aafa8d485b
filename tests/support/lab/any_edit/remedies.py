"""Follows the advice in a refusal, as a user would. Does no I/O.

A refusal that no entry of :data:`REMEDIES` matches fails the test.
"""

import re
from collections.abc import Callable, Sequence

from tests.support.lab.any_edit.model import Resource, Service, Site, kind_of


def _write_different_name(site: Site, member: Service | Resource) -> None:
    if isinstance(member, Resource):
        member.fixed_name = f"{site.prefix}-{member.kind}-{site.next_number()}"
    else:
        member.key = f"job{site.next_number()}"


_KEY = r"stacks\.{stack}: {kind}s\.{key}: "
# By the cause: a pattern for the message about an object, and what it tells the user to do.
REMEDIES: dict[str, tuple[str, Callable[[Site, Service | Resource], None]]] = {
    "new content under a fixed name": (
        _KEY + "has new content.*different `?name:",
        _write_different_name,
    ),
    "becomes a job": (
        r"(?<![\w-]){name}: Swarm cannot turn a running {kind} into a job; give the job another",
        _write_different_name,
    ),
}


def apply(output: str, sites: Sequence[Site]) -> list[str]:
    """Changes the sites as the output of `up` advises. Returns the cause of each refusal."""
    causes = []
    for site in sites:
        for member in site.members():
            fields = {
                "stack": site.stacks[member.stack].name,
                "kind": kind_of(member),
                "key": member.key,
                "name": site.docker_name(member),
            }
            for cause, (pattern, remedy) in REMEDIES.items():
                if re.search(pattern.format(**fields), output):
                    remedy(site, member)
                    causes.append(f"{kind_of(member)}: {cause}")
                    break
    return causes
