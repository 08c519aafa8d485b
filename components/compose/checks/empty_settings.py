"""Refuses an unset variable that decides what runs, where its data is, or who reaches it.

Without it, the value is often still valid: ``${BIND}:80:80`` is open to everybody, and
``${DATA}/db`` is a different, empty folder.
"""

from collections.abc import Iterable, Mapping
from typing import Final

from components.compose.node import YamlNode
from components.compose.report import VARIABLE_PLACES, Diagnostic

_OTHER_DATA: Final = "the service could get different data"
_RISKS: Final = {
    "image": "a different image could run",
    "volumes": _OTHER_DATA,
    "ports": "a different port or address could be open",
    "network_mode": "the service would get the stack's network",
    "user": "the service could run as root",
}


def refuse(services: Iterable[Mapping[str, YamlNode]], volumes: Iterable[YamlNode]) -> None:
    """Reports each such variable in the keys of ``services``, and in the top-level ``volumes``."""
    for keys in services:
        for key, node in keys.items():
            if key in _RISKS:
                _refuse_below(node, _RISKS[key])
    for volume in volumes:
        for key, node in (volume.entries() if volume.is_mapping else {}).items():
            if key == "driver_opts" and node.is_mapping:
                # Templates such as ERPNext's leave whole options empty to get a local volume.
                for option in node.entries().values():
                    if option.value != "":
                        _refuse_below(option, _OTHER_DATA)
            elif key != "labels":
                _refuse_below(node, _OTHER_DATA)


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
