"""Completes a service's environment, labels and build arguments from variables and env files."""

from collections.abc import Container, Mapping

from components.compose.node import YamlNode
from components.compose.templates import literal

from .dotenv import parse_env, parse_raw, warn_of_overridden
from .nodes import Keys, entries, flag, items, node_like, text
from .project import Project, Scope


def inherit(service: Keys, scope: Scope) -> None:
    """Fills ``environment`` and ``build.args`` entries without a value from ``scope.variables``."""
    if "environment" in service:
        service["environment"] = _inherited(service["environment"], scope)
    if "args" in (build := entries(service, "build")):
        build["args"] = _inherited(build["args"], scope)
        service["build"] = node_like(service["build"], build)


def _inherited(node: YamlNode, scope: Scope) -> YamlNode:
    children = node.entries()
    for name, child in children.items():
        if child.value is None and name in scope.variables:
            children[name] = node_like(child, scope.variables[name])
            scope.report.used.add(name)
            child.report.mark_variable(child.path, name, scope.variables[name])
    return node_like(node, children)


def read_env_files(service: Keys, place: YamlNode, scope: Scope, project: Project) -> None:
    """Reads a service's ``env_file`` and ``label_file`` into its environment and labels."""
    written = entries(service, "environment")
    known = {name: node.scalar() for name, node in written.items() if node.value is not None}
    replaced = {name for name, value in known.items() if value == scope.variables.get(name)}
    from_files = _from_files(
        items(service, "env_file"), {**known, **scope.variables}, scope, project, replaced
    )
    environment = {
        name: node if node.value is None else node_like(node, literal(node.scalar()))
        for name, node in (from_files | written).items()
        # The loader warns of a list item with a colon in place of =.
        if node.value is not None or ":" in name
    }
    if not any(origin.in_env_file for origin in scope.report.origins.values()):
        scope.report.unfilled.update(written.keys() - environment.keys())
    service["environment"] = node_like(service.get("environment", place), environment)
    if labels := _from_files(items(service, "label_file"), {}, scope, project):
        service["labels"] = node_like(service["label_file"], labels | entries(service, "labels"))
    service.pop("env_file", None)
    service.pop("label_file", None)


def _from_files(
    files: list[YamlNode],
    variables: Mapping[str, str],
    scope: Scope,
    project: Project,
    replaced: Container[str] = (),
) -> Keys:
    """``replaced`` names the entries to which ``environment`` gives the variable of that name."""
    assigned: Keys = {}
    for file in files:
        keys = file.entries()
        if "path" not in keys:
            file.problem("has no path; write path: with the file's name")
            continue
        path = keys["path"].text()
        content = project.text(keys["path"], required=flag(keys, "required", default=True)) or ""
        report = file.report.of(project.disk.shown(path))
        if text(keys, "format") == "raw":
            values = parse_raw(content, variables)
        else:
            earlier = {name: node.text() for name, node in assigned.items()}
            values = parse_env(content, variables, report, earlier)
        warn_of_overridden(values, scope.variables, report)
        for name, value in values.items():
            if name in replaced:
                report.note_shadowing(name, value, scope.variables)
            assigned[name] = node_like(
                file, scope.variables[name] if _lab_wins(name, path, scope) else value
            )
            file.report.mark(file.path, assigned[name].text())
    return assigned


def _lab_wins(name: str, path: str, scope: Scope) -> bool:
    """Whether the lab's config overrides the variable ``name`` of an env file. A lab-wide secret
    may be meant for another stack, so it does so only if the compose file also has ``${name}``.
    Without the override, a database that reads the env file and a client that uses ``${name}``
    would get different passwords."""
    origin = scope.report.origins.get(name)
    if origin is None:
        return False
    if origin.is_shared:
        return path in scope.env_files and name in scope.report.used
    return origin.is_own
