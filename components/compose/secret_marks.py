"""Traces values from secret sources to the places of a stack where they land. Does no I/O.

Interpolation and env files record each secret under the file and path of its YAML node. Merging
and translating keep that location, so the mark survives even if the text is split or rewritten.
"""

from collections.abc import Iterable, Iterator, Mapping

from components.project.redaction import SHORT_SECRET

from .model import SecretMark, Service, StackSpec
from .node import YamlNode
from .origin import Inserted
from .templates import literal

_MAPS = ("labels", "sysctls", "deploy.labels")
_SAME_PLACE = {"dns_search": "dns", "dns_opt": "dns", "tmpfs": "volumes"}
# A longer file is no password that somebody has also typed into a compose file.
_LONGEST_SEARCHED_FILE = 8192


def of_service(
    fields: Mapping[str, YamlNode], environment: Mapping[str, tuple[str, YamlNode]]
) -> frozenset[SecretMark]:
    """Returns the marks for a service's keys. ``environment`` has each value with its node."""
    keys = {key: it for key, it in fields.items() if key not in ("environment", "env_file")}
    if deploy := keys.pop("deploy", None):
        keys |= {f"deploy.{key}": it for key, it in deploy.entries().items()}
    marks = {*_of_entries("environment", environment)}
    for key, node in keys.items():
        if key in _MAPS:
            entries = {name: (it.scalar(), it) for name, it in node.pairs().items()}
            marks.update(_of_entries(key, entries))
            continue
        for it in _below(node):
            # The lock file and the outputs need these two, so ``secret_places`` handles them.
            if it.is_encrypted or key not in ("image", "ports"):
                marks.add(SecretMark(key=_SAME_PLACE.get(key, key), value=it.value))
    return frozenset(marks)


def secret_entries(node: YamlNode) -> set[str]:
    """Returns those values of a map, such as a network's labels, that contain a secret."""
    return {it.scalar() for it in node.pairs().values() if any(_below(it))}


def marked_values(services: Iterable[Service], key: str) -> set[str]:
    """Returns the secrets that any of the services has under the compose ``key``."""
    return {mark.value for each in services for mark in each.secret_marks if mark.key == key}


def searchable(spec: StackSpec) -> frozenset[str]:
    """Returns the stack's secrets for a search in text that has no marks, such as a service's log.

    Values such as ``0`` or ``postgres`` would match by chance. So short ones are left out, and so
    are those that the names of the stack, its services and its images reveal.
    """
    services = spec.services.values()
    values = {*spec.secret_values, *(it.value for each in services for it in each.secret_marks)}
    files = (it.data or b"" for it in spec.secrets.values())
    values |= {it.decode(errors="replace") for it in files if len(it) <= _LONGEST_SEARCHED_FILE}
    names = " ".join([spec.name, *spec.services, *(it.image for it in services)])
    return frozenset(
        it for it in map(str.strip, values) if len(it) >= SHORT_SECRET and it not in names
    )


def contains(text: str, secret: str) -> bool:
    """Returns whether ``text`` has the secret, even with its braces escaped for Swarm."""
    return bool(secret) and (secret in text or literal(secret) in text)


def _of_entries(key: str, entries: Mapping[str, tuple[str, YamlNode]]) -> Iterator[SecretMark]:
    # All lines of an env file share one node, and so do the name and the value of a list's item.
    by_node: dict[tuple[str, str], dict[str, str]] = {}
    for name, (text, node) in entries.items():
        if (place := (node.report.source, node.path)) not in by_node:
            values = {it.value for it in _below(node)}
            by_node[place] = {form: it for it in values for form in (it, literal(it))}
        secrets = by_node[place]
        # An env file's value is a secret as a whole, and needs no search for all other values.
        found = [it for it in (text, f"{name}={text}") if it in secrets]
        if text and not found:
            found = [it for it in secrets if it in text]
        yield from (SecretMark(key=key, entry=name, value=secrets[it]) for it in found)


def _below(node: YamlNode) -> Iterator[Inserted]:
    yield from node.report.inserted.get((node.report.source, node.path), ())
    if node.report.inserted and (node.is_mapping or node.is_list):
        for child in node.entries().values() if node.is_mapping else node.items():
            yield from _below(child)
