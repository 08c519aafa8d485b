"""Warns where ``${PWD}`` or ``${HOME}`` would reach a container.

Every shell has these variables, and files use them in paths. cloudlet gives them stand-ins, so that
files beside the compose file are found, and no phone gets a path of this computer.
"""

from collections.abc import Mapping

from components.compose.node import YamlNode

STAND_INS = {"PWD": ".", "HOME": "~"}
# These keys have paths on the user's computer, or no effect. A mount's target has its own check.
_LOCAL_KEYS = (
    *("context", "develop", "dockerfile", "driver_opts", "env_file", "extends", "file"),
    *("label_file", "volumes", "x-cloudlet-import"),
)


def stand_in_of(node: YamlNode) -> str:
    """Returns ``PWD`` or ``HOME`` if the value contains that variable's stand-in; else empty."""
    return node.report.with_stand_in.get((node.report.source, node.path), "")


def explanation(variable: str) -> str:
    """Returns the message for a value that contains the stand-in of ``variable``."""
    return (
        f'${{{variable}}} becomes "{STAND_INS[variable]}", which is meant only for paths on your '
        f"computer; write the container's absolute path, or $${variable} for its own variable"
    )


def warn_of_stand_ins(keys: Mapping[str, YamlNode]) -> None:
    """Warns of each stand-in that the ``keys`` of a service or top-level object send to a phone."""
    for key, node in keys.items():
        if key == "build" and not node.is_list:
            warn_of_stand_ins(node.entries() if node.is_mapping else {})
        elif key not in _LOCAL_KEYS:
            _warn_below(node)


def _warn_below(node: YamlNode) -> None:
    if node.is_mapping or node.is_list:
        for inner in node.entries().values() if node.is_mapping else node.items():
            _warn_below(inner)
    elif variable := stand_in_of(node):
        node.warn(explanation(variable))
