"""Completes what comes from another Compose project or file, and adds it to the including file."""

from collections.abc import Callable, Sequence

from components.compose.node import YamlNode

from .long_forms import SPELLING, needs_started
from .nodes import Keys, PairList, entries, items, node_like, plain, put, without
from .overriding import overridden
from .scope import Scope, inherited

# Returns the names of the passwords that differ between two forms of a service.
DifferingPasswords = Callable[[YamlNode, YamlNode], list[str]]


def as_base(service: YamlNode) -> YamlNode:
    """Returns a service as Compose hands it from its own file to a different one."""
    keys = service.entries()
    for key in keys.keys() & {"env_file", "label_file"}:
        keys[key] = node_like(keys[key], [without(file, (SPELLING,)) for file in items(keys, key)])
    for name, need in entries(keys, "depends_on").items():
        if need.is_mapping:
            for option, default in needs_started(need).entries().items():
                put(keys, ("depends_on", name, option), default)
    return node_like(service, keys)


def completed(project: YamlNode, folder: str, scope: Scope) -> YamlNode:
    """Fills in the defaults of an included ``project``, whose own files are merged by now."""
    sections = project.entries()
    services = entries(sections, "services")
    for name, service in services.items():
        keys = as_base(service).entries()
        if "build" in keys:
            put(keys, ("build", "context"), node_like(keys["build"], folder))
        # Compose leaves the entries of a mapping to the including project.
        if "environment" in keys and isinstance(keys["environment"].value, PairList):
            environment = inherited(keys["environment"], scope)
            keys["environment"] = node_like(environment, PairList(environment.entries()))
        services[name] = node_like(service, keys)
    if services:
        sections["services"] = node_like(sections["services"], services)
    return node_like(project, sections)


def add_included(
    sections: Keys,
    own: Keys,
    included: YamlNode,
    tagged: Sequence[tuple[str, ...]],
    passwords: DifferingPasswords,
) -> None:
    """Adds an included project to a file's ``sections``. What is already there wins: the file's
    ``own`` definitions, and those of its earlier includes."""
    for section, node in included.entries().items():
        definitions, written = entries(sections, section), entries(own, section)
        merged = node.entries() | definitions
        for key, added in node.entries().items():
            if key not in definitions or plain(added) == plain(definitions[key]):
                continue
            merged[key] = overridden(added, definitions[key], tagged, (section, key))
            if definitions[key] is not written.get(key):
                later = overridden(definitions[key], added, (), (section, key))
                if key in written:
                    later = overridden(later, written[key], tagged, (section, key))
                _report_conflict(section, added, merged[key], later, passwords)
        sections[section] = node_like(sections.get(section, node), merged)


def _report_conflict(
    section: str,
    added: YamlNode,
    result: YamlNode,
    in_order: YamlNode,
    passwords: DifferingPasswords,
) -> None:
    """Reports the values that the later include would change if it were an override file."""
    if not (result.is_mapping and in_order.is_mapping):
        return
    ours, theirs = result.entries(), in_order.entries()
    differing = [key for key in ours if key in theirs and plain(ours[key]) != plain(theirs[key])]
    if not differing:
        return
    refused = differing if section == "secrets" else []
    if section == "services":
        refused = passwords(result, in_order)
    if refused:
        added.problem(
            f"an earlier include sets {', '.join(refused)} differently, so a password depends on "
            "their order; write the value that the service needs into the including file"
        )
    else:
        added.warn(
            f"an earlier include also sets {', '.join(differing)}, and wins, as with docker "
            "compose; to let this file win, include it first"
        )
