"""Merges a Compose project's files: ``.env``, override files, ``include`` and ``extends``."""

import posixpath
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from components.base import missing_content, user_files
from components.compose.keys.build import REMOTE
from components.compose.keys.replacement import replacements, without_replaced
from components.compose.keys.supported_keys import TOP_KEYS, TOP_REFUSED
from components.compose.model import Replacement
from components.compose.node import YamlNode, no_such
from components.compose.origin import Origin
from components.compose.report import Report
from components.compose.sections import (
    Part,
    check_key_positions,
    without_extensions,
)
from components.compose.substitution import fill
from components.compose.yaml_text import Document, parse_documents

from . import passwords
from .disk import Disk, normalize_path
from .dotenv import parse_env, warn_of_overridden
from .includes import add_included, as_base, completed
from .long_forms import long_object, long_service, resolved
from .nodes import Keys, entries, items, node_like, text
from .overriding import overridden
from .scope import Scope

_MAX_DEPTH = 30
# Repeated includes can grow exponentially.
_MAX_FILES = 2000


@dataclass(frozen=True, kw_only=True)
class _Document:
    sections: Keys
    tagged: Sequence[tuple[str, ...]]


@dataclass(frozen=True, kw_only=True)
class _File:
    """The services that ``extends`` finds in a file. ``service`` returns one in the long syntax."""

    path: str
    folder: str
    scope: Scope
    names: Collection[str]
    service: Callable[[str], YamlNode]
    tagged: Sequence[tuple[str, ...]]


class Project:
    """Loads and merges an application's compose files and env files.

    ``parts`` has the files before merging.
    ``scopes`` maps a pair such as ``("services", "web")`` to the variables that apply there.
    ``name`` is the last ``name:`` of the files that no other file includes.
    """

    def __init__(self, disk: Disk) -> None:
        self.disk = disk
        self.parts: list[Part] = []
        self._texts: dict[str, str] = {}
        self.scopes: dict[tuple[str, str], Scope] = {}
        self.replaced: dict[str, Replacement] = {}
        self.name: YamlNode | None = None
        self._bases: dict[tuple[str, int], _File] = {}

    def text(self, place: YamlNode, *, required: bool = True) -> str | None:
        """Reads the file whose path is the value of ``place``; ``None`` if it cannot be read."""
        path = place.name()
        try:
            if path not in self._texts:
                data = self.disk.read(path)
                if why := missing_content.why_unusable(data):
                    place.problem(f"file {place.shown} {why}")
                    return None
                self._texts[path] = user_files.decoded(data)
            return self._texts[path]
        except FileNotFoundError, IsADirectoryError:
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
                if variable := report.with_stand_in.get((report.source, name)):
                    report.stand_ins[name] = variable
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
            if why := self._why_not_included(place.text(), above):
                place.problem(why)
                continue
            for document in self._documents(place, scope):
                if not above:
                    self.name = document.sections.get("name", self.name)
                sections = self._sections(document, folder, scope, (*above, place.text()))
                whole = overridden(whole, node_like(whole, sections), document.tagged)
        return whole

    def _why_not_included(self, path: str, above: tuple[str, ...]) -> str:
        if path in above:
            return "the files include each other in a cycle; remove this entry"
        if len(above) > _MAX_DEPTH:
            return f"the includes are more than {_MAX_DEPTH} levels deep; use fewer levels"
        if len(self.parts) > _MAX_FILES:
            return (
                f"the application has more than {_MAX_FILES} files, if each include counts; "
                "include fewer"
            )
        return ""

    def _documents(self, place: YamlNode, scope: Scope) -> list[_Document]:
        report = scope.report.of(self.disk.shown(place.text()))
        documents = parse_documents(self.text(place) or "", source=report.source)
        return [self._interpolated(document, scope.variables, report) for document in documents]

    def _interpolated(
        self, document: Document, variables: Mapping[str, str], report: Report
    ) -> _Document:
        root = YamlNode(value=document.value, path="", report=report)
        sections = root.fields({*TOP_KEYS, "include", "name"}, refused=TOP_REFUSED)
        check_key_positions(root, sections)
        part = {
            key: node_like(
                node, fill(without_extensions(document.value[key]), variables, key, report)
            )
            for key, node in sections.items()
            if key not in ("name", "version")
        }
        self.parts.append(part)
        self.replaced |= replacements([part])
        kept = dict(without_replaced([part], self.replaced)[0])
        if "name" in sections:
            # Nothing depends on the name, so its variables need no value.
            unheard = Report(source=report.source, origins=report.origins, compose=True)
            name = fill(document.value["name"], variables, "name", unheard)
            kept["name"] = node_like(sections["name"], name)
        return _Document(sections=kept, tagged=document.tagged)

    def _sections(
        self, document: _Document, folder: str, scope: Scope, files: tuple[str, ...]
    ) -> Keys:
        """Returns a document in the long syntax, after its ``include`` and then its ``extends``.
        ``files`` ends with the document's own file."""
        own: Keys = {}
        for section, node in document.sections.items():
            if section not in ("include", "name"):
                long = long_service if section == "services" else long_object
                definitions = {key: long(child, folder) for key, child in node.entries().items()}
                own[section] = node_like(node, definitions)
        sections = dict(own)
        for item in items(document.sections, "include"):
            included = self._included(item, folder, scope, files)
            add_included(sections, own, included, document.tagged, partial(self._passwords, scope))
        for section, node in sections.items():
            for key in node.entries():
                self.scopes.setdefault((section, key), scope)
        if services := entries(sections, "services"):
            file = _File(
                path=files[-1],
                folder=folder,
                scope=scope,
                names=services,
                service=services.__getitem__,
                tagged=document.tagged,
            )
            extended = {name: self._extended(file, name, ()) for name in services}
            for name, written in entries(own, "services").items():
                if written is not services[name] and "extends" in written.entries():
                    self._check_base(file, name, written, extended[name])
            sections["services"] = node_like(sections["services"], extended)
        return sections

    def _check_base(self, file: _File, name: str, written: YamlNode, result: YamlNode) -> None:
        """Refuses a service whose included definition replaces a password of its base."""

        def service(key: str) -> YamlNode:
            return written if key == name else file.service(key)

        without_include = self._extended(replace(file, service=service), name, ())
        base_wins = overridden(result, without_include, (), ("services", name))
        if names := self._passwords(file.scope, result, base_wins):
            written.entries()["extends"].problem(
                f"the base and an included file set {', '.join(names)} differently, so a password "
                "depends on their order; write the value that the service needs beside this key"
            )

    def _passwords(self, scope: Scope, one: YamlNode, other: YamlNode) -> list[str]:
        return passwords.differing(one, other, scope.variables, partial(self.text, required=False))

    def _included(
        self, item: YamlNode, beside: str, outer: Scope, above: tuple[str, ...]
    ) -> YamlNode:
        keys = {"path": item} if item.is_text else item.entries()
        paths = _paths(keys, "path", beside)
        if not paths:
            if not items(keys, "path"):
                item.problem("has no path; write the path of a compose file")
            return node_like(item, None)
        folder = posixpath.dirname(paths[0].text()) or "."
        if given := text(keys, "project_directory"):
            folder = normalize_path(beside, given)
        named = _paths(keys, "env_file", beside)
        usual = [node_like(item, normalize_path(folder, ".env"))]
        scope = self.scope(outer, named or usual, required=bool(named))
        return completed(self.merged(paths, folder, scope, above), folder, scope)

    def _base_file(self, place: YamlNode, scope: Scope) -> _File:
        """Reads a file that ``extends`` names. Only the services that are asked for are checked."""
        documents, folder = self._documents(place, scope), posixpath.dirname(place.text()) or "."
        layers = [(entries(each.sections, "services"), each.tagged) for each in documents]

        def service(name: str) -> YamlNode:
            node = node_like(place, None)
            for services, tagged in layers:
                if name in services:
                    long = long_service(services[name], folder)
                    node = overridden(node, long, tagged, ("services", name))
            return as_base(node)

        return _File(
            path=place.text(),
            folder=folder,
            scope=scope,
            names=[name for services, _ in layers for name in services],
            service=service,
            tagged=documents[-1].tagged if documents else (),
        )

    def _extended(self, file: _File, name: str, below: tuple[tuple[str, str], ...]) -> YamlNode:
        node = file.service(name)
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
                self._bases[known] = self._base_file(place, file.scope)
            home = self._bases[known]
        below = (*below, (file.path, name))
        if (home.path, base) in below:
            extends.problem("the services extend each other in a cycle; remove this key")
        elif len(below) > _MAX_DEPTH:
            extends.problem(f"the bases are more than {_MAX_DEPTH} levels deep; use fewer levels")
        elif base in home.names:
            first = self._extended(home, base, below)
            return overridden(first, node, file.tagged, ("services", name))
        elif not extends.report.has_problem_at(extends.path):
            extends.problem(no_such("service", base, home.names))
        return node


def _paths(keys: Keys, key: str, folder: str) -> list[YamlNode]:
    paths: list[YamlNode] = []
    for item in items(keys, key):
        if REMOTE.match(item.text()):
            item.problem("cloudlet downloads no files; save this file, and write its path here")
        else:
            paths.append(resolved(item, item.text(), folder))
    return paths
