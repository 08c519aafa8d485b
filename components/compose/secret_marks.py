"""Traces values from secret sources to the places of a stack where they land. Does no I/O.

Interpolation and env files record each secret under the file and path of its YAML node. Merging
and translating keep that location, so the mark survives even if the text is split or rewritten.
"""

from collections.abc import Iterable, Iterator, Mapping

from components.base.redaction import SHORT_SECRET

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
    keys = {key: node for key, node in fields.items() if key not in ("environment", "env_file")}
    if deploy := keys.pop("deploy", None):
        keys |= {f"deploy.{key}": node for key, node in deploy.entries().items()}
    marks = {*_of_entries("environment", environment)}
    for key, node in keys.items():
        if key in _MAPS:
            entries = {name: (child.scalar(), child) for name, child in node.pairs().items()}
            marks.update(_of_entries(key, entries))
            continue
        for secret in _below(node):
            # The lock file and the outputs need these two, so ``secret_places`` handles them.
            if secret.is_encrypted or key not in ("image", "ports"):
                marks.add(SecretMark(key=_SAME_PLACE.get(key, key), value=secret.value))
    return frozenset(marks)


def secret_entries(node: YamlNode) -> set[str]:
    """Returns those values of a map, such as a network's labels, that contain a secret."""
    return {child.scalar() for child in node.pairs().values() if any(_below(child))}


def marked_values(services: Iterable[Service], key: str) -> set[str]:
    """Returns the secrets that any of the services has under the compose ``key``."""
    return {mark.value for service in services for mark in service.secret_marks if mark.key == key}


def searchable(spec: StackSpec) -> frozenset[str]:
    """Returns the stack's secrets for a search in text that has no marks, such as a service's log.

    Values such as ``0`` or ``postgres`` would match by chance. So short ones are left out, and so
    are those that the names of the stack, its services and its images reveal.
    """
    services = spec.services.values()
    values = {
        *spec.secret_values,
        *(mark.value for service in services for mark in service.secret_marks),
    }
    files = (secret.data or b"" for secret in spec.secrets.values())
    values |= {
        data.decode(errors="replace") for data in files if len(data) <= _LONGEST_SEARCHED_FILE
    }
    names = " ".join([spec.name, *spec.services, *(service.image for service in services)])
    return frozenset(
        text for text in map(str.strip, values) if len(text) >= SHORT_SECRET and text not in names
    )


def contains(text: str, secret: str) -> bool:
    """Returns whether ``text`` has the secret, even with its braces escaped for Swarm."""
    return bool(secret) and (secret in text or literal(secret) in text)


def _of_entries(key: str, entries: Mapping[str, tuple[str, YamlNode]]) -> Iterator[SecretMark]:
    # All lines of an env file share one node, and so do the name and the value of a list's item.
    by_node: dict[tuple[str, str], dict[str, str]] = {}
    for name, (text, node) in entries.items():
        if (place := (node.report.source, node.path)) not in by_node:
            values = {secret.value for secret in _below(node)}
            by_node[place] = {
                form: secret for secret in values for form in (secret, literal(secret))
            }
        secrets = by_node[place]
        # An env file's value is a secret as a whole, and needs no search for all other values.
        matches = [form for form in (text, f"{name}={text}") if form in secrets]
        if text and not matches:
            matches = [form for form in secrets if form in text]
        yield from (SecretMark(key=key, entry=name, value=secrets[form]) for form in matches)


def _below(node: YamlNode) -> Iterator[Inserted]:
    yield from node.report.inserted.get((node.report.source, node.path), ())
    if node.report.inserted and (node.is_mapping or node.is_list):
        children = node.entries().values() if node.is_mapping else node.items()
        for child in children:
            yield from _below(child)
