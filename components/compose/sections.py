"""Merges the sections of several compose files, as ``docker stack deploy -c one -c two`` does."""

from collections.abc import Mapping, Sequence

from components.project.program_terms import setting_name

from .folders.data_folders import ROLE
from .keys.dependencies import RESTART_WITH
from .keys.files import FROM_VARIABLE
from .keys.formats import FORMAT
from .keys.phones_needed import PHONES_NEEDED, SAME_WORD_SIZE
from .keys.prefixes import BEGINS_WITH
from .keys.schedules import SCHEDULE
from .keys.supported_keys import SERVICE_IGNORED, SERVICE_KEYS, SERVICE_REFUSED
from .node import YamlNode, auto_update_place, is_auto_update
from .spelling import nearest
from .yaml_text import Value

# Names the service that replaces this one; empty where none does.
REPLACED_BY = "x-cloudlet-replaced-by"
# Names the local folder whose files are imported into a new volume.
IMPORT = "x-cloudlet-import"
# The keys that only cloudlet reads.
_EXTENSIONS = (
    BEGINS_WITH,
    FORMAT,
    FROM_VARIABLE,
    IMPORT,
    PHONES_NEEDED,
    REPLACED_BY,
    RESTART_WITH,
    SAME_WORD_SIZE,
    SCHEDULE,
)
# These keys share a long prefix, so a lower similarity would match other programs' keys.
_NEARLY_THE_SAME = 0.85
_GUESSES = {
    "x-import": IMPORT,
    **dict.fromkeys(("x-schedule", "x-cron", "x-cloudlet-cron"), SCHEDULE),
    "x-cloudlet-timeout": f"timeout under {SCHEDULE}",
    "x-cloudlet-timezone": f"timezone under {SCHEDULE}",
}
_KEYS_OF_SERVICES = frozenset({*SERVICE_KEYS, *SERVICE_IGNORED, *SERVICE_REFUSED})

# A file's sections by name.
type Part = Mapping[str, YamlNode]


def without_extensions(value: Value) -> Value:
    """Removes the ``x-`` keys that cloudlet does not read, so that a ``${VAR}`` in their values
    need not be defined. Services and labels whose names begin with ``x-`` stay."""
    if not isinstance(value, dict):
        return value
    return {
        name: {
            key: item
            for key, item in entry.items()
            if not key.startswith("x-") or key in _EXTENSIONS
        }
        if isinstance(entry, dict)
        else entry
        for name, entry in value.items()
    }


def check_key_positions(root: YamlNode, sections: Part) -> None:
    """Reports a file's keys that are not indented far enough, or that Compose would silently
    ignore. Raises ComposeError if later checks would mistake such a key for a service."""
    _refuse_unindented_keys(sections)
    _warn_of_ignored_extensions(root, sections)


def _refuse_unindented_keys(sections: Part) -> None:
    """Raises ComposeError if a service's key stands beside the service's name. It raises at once,
    because each later check would take that key for a service, and give wrong advice."""
    above = ""
    has_found = False
    for key, node in _children(sections.get("services")).items():
        is_key = key in _KEYS_OF_SERVICES
        if node.is_mapping or node.value is None:
            # A service may be called dns or init, too.
            if not is_key or {"image", "build", "extends"} & _children(node).keys():
                above = key
        elif is_key and above:
            node.problem(f"is a key of a service; indent it under {above}")
            has_found = True
    if has_found:
        sections["services"].report.raise_problems()


def _warn_of_ignored_extensions(root: YamlNode, sections: Part) -> None:
    """Warns of misspelt ``x-cloudlet-*`` keys, and of misplaced ones.

    Compose allows any ``x-`` key anywhere, so no other check finds them. A volume whose import key
    is ignored would start empty, and its data would then never be imported.
    """
    entries = [
        _children(one) for section in sections.values() for one in _children(section).values()
    ]
    for key, node in _children(root).items():
        # The key may only hold an anchor here, for an entry that has the same value.
        if key in _EXTENSIONS and node.value not in [
            keys[key].value for keys in entries if key in keys
        ]:
            node.warn("cloudlet ignores this key here; indent it under the entry that it is for")
        elif key.startswith("x-") and is_auto_update(key):
            _warn_of_key(key, node, root.path)
    for section in sections.values():
        _warn_in_section(section)


def _warn_in_section(section: YamlNode) -> None:
    for entry in _children(section).values():
        keys = _children(entry)
        for key, node in keys.items():
            if key == ROLE:
                node.warn("cloudlet ignores this key here; write it in a mount's long syntax")
            else:
                _warn_of_key(key, node, section.path)
        if "volumes" in keys and keys["volumes"].is_list:
            for mount in keys["volumes"].items():
                for key, node in _children(mount).items():
                    # Outside a mount, `x-role` is more likely the user's own key.
                    if key == "x-role":
                        node.warn(f"cloudlet ignores this key; write {ROLE}")
                    else:
                        _warn_of_key(key, node, section.path)
        _report_ignored_schedule(keys)


def _warn_of_key(key: str, node: YamlNode, section: str) -> None:
    """Warns if one of cloudlet's keys is misspelt, or stands where nothing reads it."""
    meant = _meant_by(key) if key.startswith("x-") else None
    if meant and meant != key:
        node.warn(f"cloudlet ignores this key; write {meant}")
    elif key == IMPORT and section != "volumes":
        node.warn(
            "cloudlet ignores this key here; write it at the volume, under the top-level "
            "key volumes"
        )
    elif key == "bind" and (role := _children(node).get(ROLE)):
        role.warn("cloudlet ignores this key here; write it beside source")


def _report_ignored_schedule(service: Mapping[str, YamlNode]) -> None:
    """Without its schedule, a job would run at once, and again each time that it ends."""
    # A file that only overrides the service may reset the key.
    if SCHEDULE in service and service[SCHEDULE].value is None and "image" in service:
        service[SCHEDULE].warn('is empty; write a cron expression, such as "30 3 * * *"')
    deploy = _children(service.get("deploy"))
    if SCHEDULE in deploy:
        deploy[SCHEDULE].problem("belongs to the service; write it beside image")
    for node in (service.get("environment"), service.get("labels"), deploy.get("labels")):
        if node is None or not isinstance(node.value, dict | list):
            continue
        if any(isinstance(line, str) and line.partition("=")[0] == SCHEDULE for line in node.value):
            node.warn(f"cloudlet ignores {SCHEDULE} here; write it beside image")


def _children(node: YamlNode | None) -> Mapping[str, YamlNode]:
    return node.entries() if node is not None and node.is_mapping else {}


def appearances(parts: Sequence[Part], section: str) -> dict[str, list[YamlNode]]:
    """Returns each key of a top-level ``section`` with its YAML nodes from all compose files."""
    nodes_by_key: dict[str, list[YamlNode]] = {}
    for part in parts:
        if section not in part:
            continue
        for key, node in part[section].entries().items():
            nodes_by_key.setdefault(key, []).append(node)
    return nodes_by_key


def last_entries(parts: Sequence[Part], section: str) -> dict[str, YamlNode]:
    """Merges a top-level section of several files. A later entry replaces the whole earlier one."""
    node_by_key: dict[str, YamlNode] = {}
    for key, nodes in appearances(parts, section).items():
        node_by_key[key] = last = nodes[-1]
        before = {name for node in nodes[:-1] for name in _set(node)}
        if lost := sorted(before - _set(last)):
            last.warn(
                "docker stack deploy uses this entry instead of the earlier file's; this removes "
                f"{', '.join(lost)}"
            )
    return node_by_key


def _set(node: YamlNode) -> set[str]:
    return set(node.entries()) if node.is_mapping else set()


def check_versions(parts: Sequence[Part]) -> None:
    """Reports ``version:`` values for which ``docker stack deploy`` would refuse the files."""
    first: str | None = None
    for part in parts:
        node = part.get("version")
        version = "" if node is None else node.scalar()
        if node is not None and not node.is_text:
            node.problem(
                "must be in quotes; you can also remove this line, because nothing needs it"
            )
        elif node is not None and version and version.split(".")[0] != "3":
            node.problem(f"{node.shown} is not a version of Swarm's files; remove the line")
        # The Docker CLI reads both as its newest version.
        version = "" if version == "3" else version
        if first is None:
            first = version
        elif version != first:
            for version_node in (file["version"] for file in parts if "version" in file):
                version_node.problem(
                    "docker stack deploy refuses files whose versions differ; remove the line"
                )
            return


def _meant_by(extension: str) -> str | None:
    if extension == "x-cloudlet-sticky":
        return f"sticky: true at the hostname, under {setting_name('cloudlet:names')}"
    if is_auto_update(extension):
        return auto_update_place()
    if extension in _GUESSES:
        return _GUESSES[extension]
    return nearest(extension, (*_EXTENSIONS, ROLE), alike=_NEARLY_THE_SAME)
