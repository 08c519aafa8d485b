"""Merges a Compose project's files: ``.env``, override files, ``include`` and ``extends``."""

import posixpath
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from components.compose.build import REMOTE
from components.compose.keys import TOP_KEYS, TOP_REFUSED
from components.compose.model import Replacement
from components.compose.node import YamlNode, no_such
from components.compose.origin import Origin
from components.compose.replacement import replacements, without_replaced
from components.compose.report import Report
from components.compose.sections import (
    Part,
    check_key_positions,
    without_extensions,
)
from components.compose.substitution import fill
from components.compose.yaml_text import decoded, parse

from .disk import Disk, normalize_path
from .dotenv import parse_env, warn_of_overridden
from .long_forms import long_object, long_service
from .nodes import Keys, entries, items, node_like, text
from .overriding import overridden

_MAX_DEPTH = 30
# Repeated includes can grow exponentially.
_MAX_FILES = 2000


@dataclass(frozen=True, kw_only=True)
class Scope:
    """The variables for ``${NAME}`` in a Compose project, and the ``env_files`` that set them."""

    variables: Mapping[str, str]
    report: Report
    env_files: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class _File:
    path: str
    folder: str
    scope: Scope
    sections: Keys
    services: Keys
    tagged: Sequence[tuple[str, ...]]


class Project:
    """Loads and merges an application's compose files and env files.

    ``parts`` has the files before merging.
    ``scopes`` maps a pair such as ``("services", "web")`` to the variables that apply there.
    """

    def __init__(self, disk: Disk) -> None:
        self.disk = disk
        self.parts: list[Part] = []
        self._texts: dict[str, str] = {}
        self.scopes: dict[tuple[str, str], Scope] = {}
        self.replaced: dict[str, Replacement] = {}
        self._bases: dict[tuple[str, int], _File] = {}

    def text(self, place: YamlNode, *, required: bool = True) -> str | None:
        """Reads the file whose path is the value of ``place``; ``None`` if it cannot be read."""
        path = place.name()
        try:
            if path not in self._texts:
                self._texts[path] = decoded(self.disk.read(path))
            return self._texts[path]
        except (FileNotFoundError, IsADirectoryError):
            if required:
                place.problem(
                    f"there is no file {place.shown}; make it, for example from a sample that "
                    "comes with the application"
                )
        except UnicodeDecodeError:
            place.problem(f"file {place.shown} is not UTF-8 text; save it as UTF-8")
        except OSError as error:
            place.problem(f"file {place.shown} cannot be read: {error.strerror}")
        return None

    def scope(self, outer: Scope, files: Sequence[YamlNode], *, required: bool) -> Scope:
        """Merges the values in the env ``files`` with those of ``outer``, which take precedence."""
        values: dict[str, str] = {}
        origins: dict[str, Origin] = {}
        for file in files:
            report = outer.report.of(self.disk.shown(file.text()))
            content = self.text(file, required=required) or ""
            assigned = parse_env(content, outer.variables, report, values)
            warn_of_overridden(assigned, outer.variables, report)
            report.secret_files.add(file.text())
            for name, value in assigned.items():
                report.note_shadowing(name, value, outer.variables)
            values |= assigned
            for name in assigned.keys() - outer.variables.keys():
                origins[name] = Origin(key=f"{name} in {report.source}", in_env_file=True)
        return Scope(
            variables={**values, **outer.variables},
            report=replace(outer.report, origins={**origins, **outer.report.origins}),
            env_files=tuple(file.text() for file in files),
        )

    def merged(
        self, files: Sequence[YamlNode], folder: str, scope: Scope, above: tuple[str, ...] = ()
    ) -> YamlNode:
        """Merges compose ``files`` and their includes. ``above`` lists the including files."""
        whole = YamlNode(value=None, path="", report=scope.report)
        for place in files:
            if place.text() in above or len(above) > _MAX_DEPTH or len(self.parts) > _MAX_FILES:
                place.problem("the files include each other in a cycle; remove this entry")
                continue
            file = self._file(place, folder, scope)
            sections = {key: node for key, node in file.sections.items() if key != "include"}
            for item in items(file.sections, "include"):
                whole = overridden(whole, self._included(item, file, (*above, file.path)), ())
            for section, node in sections.items():
                definitions = {
                    key: self._extended(file, key, ())
                    if section == "services"
                    else long_object(child, folder)
                    for key, child in node.entries().items()
                }
                sections[section] = node_like(node, definitions)
                for key in definitions:
                    self.scopes.setdefault((section, key), scope)
            whole = overridden(whole, node_like(whole, sections), file.tagged)
        return whole

    def _file(self, place: YamlNode, folder: str, scope: Scope) -> _File:
        report = scope.report.of(self.disk.shown(place.text()))
        tagged: list[tuple[str, ...]] = []
        content = self.text(place)
        document = {} if content is None else parse(content, source=report.source, tagged=tagged)
        root = YamlNode(value=document, path="", report=report)
        sections = root.fields({*TOP_KEYS, "include", "name"}, refused=TOP_REFUSED)
        check_key_positions(root, sections)
        part = {
            key: node_like(
                node, fill(without_extensions(document[key]), scope.variables, key, report)
            )
            for key, node in sections.items()
            if key not in ("name", "version")
        }
        self.parts.append(part)
        self.replaced |= replacements([part])
        sections = dict(without_replaced([part], self.replaced)[0])
        return _File(
            path=place.text(),
            folder=folder,
            scope=scope,
            sections=sections,
            services=entries(sections, "services"),
            tagged=tagged,
        )

    def _included(self, item: YamlNode, file: _File, above: tuple[str, ...]) -> YamlNode:
        keys = {"path": item} if item.is_text else item.entries()
        paths = _paths(keys, "path", file.folder)
        if not paths:
            if not items(keys, "path"):
                item.problem("has no path; write the path of a compose file")
            return node_like(item, None)
        folder = posixpath.dirname(paths[0].text()) or "."
        if given := text(keys, "project_directory"):
            folder = normalize_path(file.folder, given)
        named = _paths(keys, "env_file", file.folder)
        usual = [node_like(item, normalize_path(folder, ".env"))]
        scope = self.scope(file.scope, named or usual, required=bool(named))
        return self.merged(paths, folder, scope, above)

    def _extended(self, file: _File, name: str, below: tuple[tuple[str, str], ...]) -> YamlNode:
        node = long_service(file.services[name], file.folder)
        keys = node.entries()
        extends = keys.pop("extends", None)
        if extends is None:
            return node
        node = node_like(node, keys)
        wanted = {"service": extends} if extends.is_text else extends.entries()
        home, base = file, text(wanted, "service")
        for place in _paths(wanted, "file", file.folder):
            known = (place.text(), id(file.scope))
            if known not in self._bases:
                folder = posixpath.dirname(place.text()) or "."
                self._bases[known] = self._file(place, folder, file.scope)
            home = self._bases[known]
        below = (*below, (file.path, name))
        if (home.path, base) in below or len(below) > _MAX_DEPTH:
            extends.problem("the services extend each other in a cycle; remove this key")
        elif base in home.services:
            first = self._extended(home, base, below)
            return overridden(first, node, file.tagged, ("services", name))
        elif not extends.report.has_problem_at(extends.path):
            extends.problem(no_such("service", base, home.services))
        return node


def _paths(keys: Keys, key: str, folder: str) -> list[YamlNode]:
    paths: list[YamlNode] = []
    for item in items(keys, key):
        if REMOTE.match(item.text()):
            item.problem("cloudlet downloads no files; save this file, and write its path here")
        else:
            paths.append(node_like(item, normalize_path(folder, item.text())))
    return paths
