"""Shell completion of labs, phones, stacks and services. For speed, it reads only local files."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any, cast

import click

from components.base import user_files
from components.project.folder import lab_folder
from components.project.selection import default_lab

Map = dict[str, Any]


def labs(_context: click.Context, _parameter: click.Parameter, start: str) -> list[str]:
    """Completes the name of a lab."""
    return _matching(
        start, (file.name.split(".")[1] for file in lab_folder().glob("Pulumi.*.yaml"))
    )


def phones(context: click.Context, _parameter: click.Parameter, start: str) -> list[str]:
    """Completes the name of a phone that is configured in Pulumi.<lab>.yaml."""
    return _matching(start, _setting(context, "phones"))


def stacks(context: click.Context, _parameter: click.Parameter, start: str) -> list[str]:
    """Completes the name of a Docker stack that is configured in Pulumi.<lab>.yaml."""
    return _matching(start, _setting(context, "stacks"))


def services(context: click.Context, _parameter: click.Parameter, start: str) -> list[str]:
    """Completes the name of a service in the lab's compose files."""
    folder, stacks = lab_folder(), _setting(context, "stacks")
    names: list[str] = []
    for stack in stacks:
        written = _map(stacks, stack)
        files: list[str] = [written[key] for key in ("file",) if key in written]
        match written.get("compose"):
            case str(path):
                files += [path, *(str(file) for file in (folder / path).glob("*compose*.y*ml"))]
            case several:
                files += several or ()
        for file in [*files, *(written.get("files") or ())]:
            names += [f"{stack}_{name}" for name in _map(_read(folder / file), "services")]
    return _matching(start, names)


def _matching(start: str, names: Iterable[object]) -> list[str]:
    return sorted({name for name in map(str, names) if name.startswith(start)})


def _setting(context: click.Context, key: str) -> Map:
    file = lab_folder() / f"Pulumi.{context.params.get('stack') or default_lab()}.yaml"
    return _map(_map(_read(file), "config"), f"cloudlet:{key}")


def _map(content: Map, key: str) -> Map:
    section = content.get(key)
    return cast("Map", section) if isinstance(section, dict) else {}


def _read(file: Path) -> Map:
    """Returns a YAML file's content, or {} on an error: shell completion must not print errors."""
    try:
        content: object = user_files.read_yaml(file)
    except OSError, ValueError:
        return {}
    return cast("Map", content) if isinstance(content, dict) else {}
