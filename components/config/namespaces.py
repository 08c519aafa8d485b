"""Finds config keys that are meant for cloudlet but have a wrong namespace prefix."""

from collections.abc import Iterable

from components.compose.spelling import TYPING_MISTAKE, nearest

from .keys import KEYS

# The namespaces of Pulumi and its providers.
_READ = frozenset({"command", "docker", "pulumi"})


def stray_keys(keys: Iterable[str], project: str) -> list[str]:
    """Returns an error for each Pulumi config key that lacks the prefix ``<project>:`` but seems
    meant for cloudlet: it has the name of a cloudlet setting, or its prefix looks misspelt."""
    problems: list[str] = []
    for key in sorted(keys):
        namespace, _, name = key.partition(":")
        if namespace == project or namespace in _READ:
            continue
        if name in KEYS or nearest(namespace, [project], alike=TYPING_MISTAKE):
            problems.append(f"{key}: cloudlet does not read this key; write {project}:{name}")
    return problems
