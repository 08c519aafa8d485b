"""Builds the command lines and the stdin for shell scripts that run on a phone.

A script is sent on stdin, so previews and errors show one short line, and phones keep no file.
Secrets are variable assignments before the script, so they are not in the command line.

Comments and unused parts of the library ``lib.sh`` are stripped, because the script's digest
decides whether a setup step runs again, and whether a phone's daemon or the registry's container
restarts.
"""

import functools
import hashlib
import re
import shlex
from collections.abc import Mapping
from importlib.resources import files
from itertools import takewhile

from components.run import shared

_SCRIPTS = files("components") / "scripts"
_HERE_DOCUMENT = re.compile(r"<<-?'?(?P<end>[A-Z]+)'?$")
_INCLUDE = re.compile(r"^\. (include/\w+\.sh)\n", re.MULTILINE)
_WORD = re.compile(r"\w+")
# A function, a constant, or another line.
_DEFINITION = re.compile(
    r"^((?:([A-Z_]+)=.*|([a-z_]+)\(\) \{(?:.* \}$|\n(?:.*\n)*?\}$)|.*)\n)", re.MULTILINE
)
# Both doas and sudo have the option -n (never prompt). On some phones, sudo wraps doas.
AS_ROOT = '"$(command -v sudo || command -v doas)" -n '


class _ScriptNames(dict[str, str]):
    """The file name of each script that this run has sent, by the script's text."""


def command(*arguments: str, root: bool = False) -> str:
    """Returns the command line that runs a script from stdin."""
    return (AS_ROOT if root else "") + shlex.join(["sh", "-s", "--", *arguments])


def command_for_data(script: str, *arguments: str) -> str:
    """Returns a command line that reads ``script`` from stdin and runs it as root. The rest of
    stdin is the script's data.

    ``dd`` reads the script byte by byte, because ``sh`` would also read a part of the data.
    """
    # An empty script would succeed, and the sender would take its data for stored.
    run = f'script=$(dd bs=1 count={len(script.encode())} 2>/dev/null); eval "${{script:?}}"'
    return AS_ROOT + shlex.join(["sh", "-c", run, "sh", *arguments])


def script(name: str, secrets: Mapping[str, str] | None = None) -> str:
    """Returns the stdin that runs ``scripts/<name>``, with ``secrets`` as shell variables.

    The caller must mark the result as secret if any of ``secrets`` is confidential.
    """
    body = text(name)
    shared(_ScriptNames)[body] = name
    return assignments(secrets or {}) + needed_parts(text("lib.sh"), body) + body


def describe(line: str, stdin: str = "") -> str:
    """Returns a label for the debug log: the script's name and subcommand, or the command's first
    words. The label never contains a variable's value."""
    words = line.removeprefix(AS_ROOT).split()
    for body, name in shared(_ScriptNames).copy().items():
        if f"count={len(script(name).encode())} " in line:
            return name
        if stdin.endswith(body):
            tasks = (word for word in words[3:4] if f"{word})" in body or f"\n{word}()" in body)
            return " ".join([name, *tasks]) if "-s" in words else f"upload {name}"
    return " ".join(words[:3])


def assignments(values: Mapping[str, str]) -> str:
    """Returns shell lines that assign these variables."""
    return "".join(f"{key}={shlex.quote(value)}\n" for key, value in values.items())


def program(name: str) -> str:
    """Returns the text of ``scripts/programs/<name>``, to install on a phone. Its header comment
    stays, so that the phone's owner can read what it is for."""
    lines = (_SCRIPTS / "programs" / name).read_text(encoding="utf-8").splitlines(keepends=True)
    comment = "".join(takewhile(lambda line: line.startswith("#"), lines))
    return comment + script(f"programs/{name}").rstrip("\n")


@functools.cache
def text(name: str) -> str:
    """Returns ``scripts/<name>`` with its includes expanded and its comments removed."""
    body = without_comments((_SCRIPTS / name).read_text(encoding="utf-8"))
    return _INCLUDE.sub(lambda line: text(line[1]), body)


def digest(script: str) -> str:
    """Returns a short hash of a script."""
    return hashlib.sha256(script.encode()).hexdigest()[:16]


def without_comments(script: str) -> str:
    """Removes blank lines and comment lines. Here-documents are preserved, but multi-line quoted
    strings lose such lines, too."""
    kept: list[str] = []
    end = None
    for line in script.splitlines(keepends=True):
        bare = line.strip()
        if end is None and (not bare or bare.startswith("#")):
            continue
        kept.append(line)
        if end is None:
            begun = _HERE_DOCUMENT.search(line)
            end = begun and begun["end"]
        elif bare == end:
            end = None
    return "".join(kept)


@functools.cache
def needed_parts(library: str, script: str) -> str:
    """Returns ``library`` without the functions and constants that ``script`` never reaches.

    ``library`` has no comments. Each definition starts at the beginning of a line: ``NAME=value``,
    ``name() { … }`` in one line, or a function that ends with a line ``}``.
    """
    parts = _DEFINITION.findall(library)
    named = set(_WORD.findall(script))
    while True:
        kept = [
            part
            for part, constant, function in parts
            if not (constant or function) or {constant, function} & named
        ]
        reached = named.union(*map(_WORD.findall, kept))
        if reached == named:
            return "".join(kept)
        named = reached


def parse_facts(text: str) -> dict[str, str]:
    """Parses ``name=value`` lines into a dict, and ignores other lines."""
    pairs = (line.partition("=") for line in text.splitlines() if "=" in line)
    return {key.strip(): value.strip() for key, _, value in pairs}
