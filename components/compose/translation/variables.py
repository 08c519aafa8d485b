"""Completes a service's environment, labels and build arguments from variables and env files."""

from collections.abc import Container, Mapping

from components.compose.checks.stand_ins import explanation
from components.compose.node import YamlNode
from components.compose.report import Report
from components.compose.templates import literal

from .dotenv import parse_file, warn_of_overridden
from .long_forms import SPELLING
from .nodes import Keys, entries, flag, items, node_like, text
from .passwords import has_password
from .project import Project
from .scope import Scope, inherited


def inherit(service: Keys, top: Scope, own: Scope) -> None:
    """Fills ``environment`` and ``build.args`` entries without a value from the variables of the
    ``top`` project. ``own`` is the scope of the project that defines the service."""
    if "environment" in service:
        service["environment"] = _inherited(service["environment"], top, own)
    if "args" in (build := entries(service, "build")):
        build["args"] = _inherited(build["args"], top, own)
        service["build"] = node_like(service["build"], build)


def _inherited(pairs: YamlNode, top: Scope, own: Scope) -> YamlNode:
    pairs = inherited(pairs, top)
    for name, child in pairs.entries().items():
        if child.value is None and (value := own.variables.get(name)):
            _report_unused_value(child, name, is_password=has_password(name, value))
    return pairs


def _report_unused_value(place: YamlNode, name: str, *, is_password: bool) -> None:
    """Reports an entry for which Compose does not read the env file of an included project. A
    password must not silently be missing, or get a default."""
    report = place.report.problem if is_password else place.report.warn
    report(
        place.path,
        f"as with docker compose, the included project's variables do not apply to {name} here; "
        "write its value with ${…} in the included compose file, or define the variables in the "
        "top-level .env",
    )


def read_env_files(
    service: Keys, place: YamlNode, top: Scope, own: Scope, project: Project
) -> None:
    """Reads a service's ``env_file`` and ``label_file`` into its environment and labels. The scopes
    are those of :func:`inherit`."""
    written = entries(service, "environment")
    known = {name: node.scalar() for name, node in written.items() if node.value is not None}
    replaced = {name for name, value in known.items() if value == own.variables.get(name)}
    listed = items(service, "env_file")
    # A file counts at its first place, with the options of its last entry.
    files = [*{_identity(file): file for file in listed}.values()]
    from_files = _from_files(files, {**known, **top.variables}, own, project, replaced)
    values = {name: node.text() for name, node in from_files.items() if name not in written}
    if len(files) < len(listed):
        differing = _differing(values, listed, {**known, **top.variables}, own, project)
        _report_repeats(listed, differing)
    if own is not top:
        differing = _differing(values, files, {**known, **own.variables}, own, project)
        for name, is_password in differing.items():
            _report_unused_value(from_files[name], name, is_password=is_password)
    environment = {
        name: node if node.value is None else node_like(node, literal(node.scalar()))
        for name, node in (from_files | written).items()
    }
    if not any(origin.in_env_file for origin in own.report.origins.values()):
        # The loader warns of a list item with a colon in place of =.
        own.report.unfilled.update(name for name in written.keys() - known if ":" not in name)
    service["environment"] = node_like(service.get("environment", place), environment)
    if labels := _from_files(items(service, "label_file"), None, own, project):
        service["labels"] = node_like(service["label_file"], labels | entries(service, "labels"))
    service.pop("env_file", None)
    service.pop("label_file", None)


def _identity(file: YamlNode) -> tuple[str, str]:
    return text(file.entries(), "path"), text(file.entries(), SPELLING)


def _differing(
    values: Mapping[str, str],
    files: list[YamlNode],
    variables: Mapping[str, str],
    scope: Scope,
    project: Project,
) -> dict[str, bool]:
    """Returns the names of those ``values`` that would differ with these files and variables, each
    with whether it has a password."""
    others: dict[str, str] = {}
    for keys in (file.entries() for file in files if "path" in file.entries()):
        content = project.text(keys["path"], required=False) or ""
        parsed = parse_file(content, text(keys, "format"), variables, Report(source=""), others)
        for name, value in parsed.items():
            is_labs = _lab_wins(name, keys["path"].text(), scope)
            others[name] = scope.variables[name] if is_labs else value
    return {
        name: has_password(name, value) or has_password(name, others[name])
        for name, value in values.items()
        if others.get(name, value) != value
    }


def _report_repeats(files: list[YamlNode], differing: Mapping[str, bool]) -> None:
    identities = [*map(_identity, files)]
    last = [file for index, file in enumerate(files) if _identity(file) in identities[:index]][-1]
    if differing:
        report = last.report.problem if any(differing.values()) else last.report.warn
        report(
            last.path,
            "is listed twice, and counts only at its first place, as with docker compose. That "
            f"decides the value of {', '.join(differing)}; write env_file: !override with each "
            "file once, and put last the one whose values the service needs",
        )


def _from_files(
    files: list[YamlNode],
    variables: Mapping[str, str] | None,
    scope: Scope,
    project: Project,
    replaced: Container[str] = (),
) -> Keys:
    """``replaced`` names the entries to which ``environment`` gives the variable of that name.
    Without ``variables``, as for labels, the values of the earlier files take their place."""
    assigned: Keys = {}
    for file in files:
        keys = file.entries()
        if "path" not in keys:
            file.problem("has no path; write path: with the file's name")
            continue
        path = keys["path"].text()
        content = project.text(keys["path"], required=flag(keys, "required", default=True)) or ""
        report = file.report.of(project.disk.shown(path))
        earlier = {name: node.text() for name, node in assigned.items()}
        known = earlier if variables is None else variables
        values = parse_file(content, text(keys, "format"), known, report, earlier)
        warn_of_overridden(values, scope.variables, report)
        for name, value in values.items():
            if name in replaced:
                report.note_shadowing(name, value, scope.variables)
            is_labs = _lab_wins(name, path, scope)
            if not is_labs and (variable := report.with_stand_in.get((report.source, name))):
                report.warn(name, explanation(variable))
            assigned[name] = node_like(file, scope.variables[name] if is_labs else value)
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
