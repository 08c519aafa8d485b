"""The variables of a Compose project. Each included project has its own."""

from collections.abc import Mapping
from dataclasses import dataclass

from components.compose.node import YamlNode
from components.compose.report import Report

from .nodes import node_like


@dataclass(frozen=True, kw_only=True)
class Scope:
    """The variables for ``${NAME}`` in a Compose project, and the ``env_files`` that set them."""

    variables: Mapping[str, str]
    report: Report
    env_files: tuple[str, ...] = ()


def inherited(pairs: YamlNode, scope: Scope) -> YamlNode:
    """Gives each entry without a value that of the variable with its name."""
    children = pairs.entries()
    for name, child in children.items():
        if child.value is None and name in scope.variables:
            children[name] = node_like(child, scope.variables[name])
            scope.report.used.add(name)
            scope.report.of(child.report.source).mark_variable(
                child.path, name, scope.variables[name]
            )
            child.report.note_stand_ins(child.path, [name])
    return node_like(pairs, children)
