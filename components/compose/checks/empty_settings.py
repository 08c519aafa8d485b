"""Refuses an unset variable that decides what runs, where its data is, or who reaches it.

Without it, the value is often still valid: ``${BIND}:80:80`` is open to everybody, and
``${DATA}/db`` is a different, empty folder. But ``${PREFIX}data`` is meant to be unset if the file
declares the volume ``data``. `up` checks that a deployed service still gets its data.
"""

from collections.abc import Collection, Container, Iterable, Mapping
from typing import Final

from components.compose.node import YamlNode
from components.compose.report import VARIABLE_PLACES, Diagnostic
from components.compose.substitution import Text

_OTHER_DATA: Final = "the service could get different data"
_RISKS: Final = {
    "image": "a different image could run",
    "volumes": _OTHER_DATA,
    "ports": "a different port or address could be open",
    "network_mode": "the service would get the stack's network",
    "user": "the service could run as root",
}


def refuse(
    services: Iterable[Mapping[str, YamlNode]], volumes: Collection[tuple[str, YamlNode]]
) -> None:
    """Reports each such variable in the keys of ``services``, and in the top-level ``volumes``."""
    declared = {key for key, _ in volumes}
    for keys in services:
        if "volumes" in keys and keys["volumes"].is_list:
            for mount in keys["volumes"].items():
                _accept_declared(mount, declared)
        for key, node in keys.items():
            if key in _RISKS:
                _refuse_below(node, _RISKS[key])
    for _, volume in volumes:
        for key, node in (volume.entries() if volume.is_mapping else {}).items():
            if key == "driver_opts" and node.is_mapping:
                # Templates such as ERPNext's leave whole options empty to get a local volume.
                for option in node.entries().values():
                    if option.value != "":
                        _refuse_below(option, _OTHER_DATA)
            elif key != "labels":
                _refuse_below(node, _OTHER_DATA)


def _accept_declared(mount: YamlNode, declared: Container[str]) -> None:
    """Accepts the unset variables in the source of a mount, if that is a ``declared`` volume."""
    source = mount
    if mount.is_mapping:
        keys = mount.entries()
        if "source" not in keys or "type" not in keys or keys["type"].value != "volume":
            return
        source = keys["source"]
    text = source.value
    if not isinstance(text, Text) or not text.marked or text.has_typo or text.startswith("."):
        return
    # In the short syntax, the same text also has the target and the options.
    if text.partition(":")[0] in declared and "\0" not in text.marked.partition(":")[2]:
        source.report.unset_at.pop((source.report.source, source.path), None)


def _refuse_below(node: YamlNode, risk: str) -> None:
    report = node.report
    if names := report.unset_at.pop((report.source, node.path), ()):
        text = (
            f"variable {names[0]} is not defined, so {risk}; write it {VARIABLE_PLACES}. If it "
            f"may be empty, write ${{{names[0]}:-}}"
        )
        report.fallback_problems[Diagnostic(report.source, node.path, text)] = None
    if report.unset_at and (node.is_mapping or node.is_list):
        for inner in node.entries().values() if node.is_mapping else node.items():
            _refuse_below(inner, risk)
