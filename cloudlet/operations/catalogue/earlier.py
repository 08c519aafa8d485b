"""Compares a template with the folder that an earlier `add` wrote from it."""

import hashlib
import json
import re
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from cloudlet.program import sandbox
from components.base import user_files
from components.compose.report import one_line

from . import source
from .corrections import OVERRIDE_FILE, with_safe_images
from .template import COMPOSE_FILE, Application

_VERSION = "# The template's version, for a later add: "
_MOST_LINES = 12


def version_line(files: Mapping[str, str]) -> str:
    """Returns the compose file's second line: a comment with a hash of the template's files."""
    text = json.dumps([with_safe_images(files)[source.COMPOSE], files[source.SETTINGS]])
    return f"{_VERSION}{hashlib.sha256(text.encode()).hexdigest()[:12]}\n"


def comparison(folder: Path, shown: str, application: Application, version: str) -> list[str]:
    """Describes how an application's folder differs from the catalogue template that it came from.
    It quotes only the template's lines, because the user's may contain secrets."""
    stays, compose = f"{shown} exists, and stays as it is", _text(folder / COMPOSE_FILE)
    lacking = [
        one_line(f"  {path}: {line}")
        for path, text in sorted(
            application.files.items(), key=lambda file: file[0] != COMPOSE_FILE
        )
        if path not in (source.LICENSE, source.INSTRUCTIONS)
        for user_lines in [{user_line.strip() for user_line in _text(folder / path).splitlines()}]
        for line in map(str.strip, text.splitlines())
        if line and not line.startswith("#") and line not in user_lines
    ]
    if version in compose:
        if OVERRIDE_FILE not in application.files or (folder / OVERRIDE_FILE).exists():
            return [f"{stays}; its template has not changed"]
        lines = [f"{stays}, but it lacks cloudlet's corrections of its template"]
    elif _VERSION in compose:
        lines = [f"{stays}, but its template has changed"]
    elif lacking:
        lines = [f"{stays}; you edited it, or its template has changed"]
    else:
        return [f"{stays}; it has every line of its template"]
    if lacking:
        lines += ["The folder lacks these lines of the template:", *lacking[:_MOST_LINES]]
    if len(lacking) > _MOST_LINES:
        lines.append(f"  and {len(lacking) - _MOST_LINES} more")
    return [
        *lines,
        "To take the template as it is now, move the folder away and add the application again; "
        "its secrets, names and volumes stay",
    ]


def needs(folder: Path, secret: str) -> bool:
    """Returns whether an application's files use this secret without defining a value for it."""
    env, reference = _text(folder / ".env"), f"${{{secret}}}"
    definitions = re.findall(rf"^[ \t]*(?:export +)?{secret} *[=:](.*)", env, re.MULTILINE)
    if definitions:
        return reference in definitions[-1]
    files = (folder / sandbox.FILES).rglob("*")
    return reference in env or any(sandbox.placeholder(secret) in _text(file) for file in files)


def _text(file: Path) -> str:
    """Returns the file's text; empty if it is unreadable, which the compose loader reports."""
    with suppress(OSError):
        if file.is_file():
            return user_files.read_text(file)
    return ""
