"""Finds keys that are meant for cloudlet but begin with a name that nobody reads."""

from collections.abc import Iterable

from components.compose.spelling import TYPING_MISTAKE, nearest

from .keys import KEYS

# Pulumi and its providers read keys that begin with these names.
_READ = frozenset({"command", "docker", "pulumi"})


def namespace(keys: Iterable[str], project: str) -> str:
    """The name with which the lab's keys begin: ``cloudlet``, or the project's own name in older
    labs."""
    return project if f"{project}:phones" in keys else "cloudlet"


def stray_keys(keys: Iterable[str], project: str) -> list[str]:
    """A line for each key that nobody reads, but that begins with a name like ``project`` or has
    the name of a setting of ours."""
    problems: list[str] = []
    for key in sorted(keys):
        namespace, _, name = key.partition(":")
        if namespace == project or namespace in _READ:
            continue
        if name in KEYS or nearest(namespace, [project], alike=TYPING_MISTAKE):
            problems.append(f"{key}: cloudlet does not read this key; write {project}:{name}")
    return problems
