"""Completes commands, options and names of phones when the user presses TAB."""

from __future__ import annotations

import argparse
import os
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final, cast

import yaml

from components.project.folder import lab_folder
from components.project.hints import DEFAULT_STACK

Map = dict[str, Any]

SHELLS: Final = ("bash", "zsh", "fish")


def lines(shell: str) -> str:
    """The lines that a shell must run once, to complete `cloudlet`."""
    from argcomplete.shell_integration import shellcode

    return shellcode(["cloudlet"], shell=shell)


def complete(parser: argparse.ArgumentParser) -> None:
    """Answers the shell and ends this process, if the shell asks for completions."""
    if "_ARGCOMPLETE" in os.environ:
        import argcomplete

        argcomplete.autocomplete(parser, default_completer=cast("Any", names))


def names(
    *, prefix: str, action: argparse.Action, parsed_args: argparse.Namespace, **_others: object
) -> Iterable[str]:
    """The names that may complete an argument."""
    from argcomplete.completers import FilesCompleter

    folder = lab_folder()
    lab = _read(folder / f"Pulumi.{getattr(parsed_args, 'stack', DEFAULT_STACK)}.yaml")
    match action.dest:
        case "stack":
            return [file.name.split(".")[1] for file in folder.glob("Pulumi.*.yaml")]
        case "phone":
            return _map(_map(lab, "config"), "cloudlet:phones")
        case "service":
            return _services(folder, _map(_map(lab, "config"), "cloudlet:stacks"))
        case "file" | "html" | "app":
            return FilesCompleter()(prefix)
        case _:
            return []


def _services(folder: Path, stacks: Map) -> list[str]:
    found: list[str] = []
    for stack in stacks:
        written = _map(stacks, stack)
        files: list[str] = [written[key] for key in ("file",) if key in written]
        match written.get("compose"):
            case str(path):
                files += [path, *(str(it) for it in (folder / path).glob("*compose*.y*ml"))]
            case several:
                files += several or ()
        for file in [*files, *(written.get("files") or ())]:
            found += [f"{stack}_{name}" for name in _map(_read(folder / file), "services")]
    return found


def _map(content: Map, key: str) -> Map:
    found = content.get(key)
    return cast("Map", found) if isinstance(found, dict) else {}


def _read(file: Path) -> Map:
    """A file's content; empty if it cannot be read, because a shell must not show errors here."""
    try:
        content: object = yaml.safe_load(file.read_text(encoding="utf-8"))
    except (OSError, ValueError, yaml.YAMLError):
        return {}
    return cast("Map", content) if isinstance(content, dict) else {}
