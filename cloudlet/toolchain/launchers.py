"""Writes the shell scripts that start cloudlet's Python replacements for Pulumi's plugins."""

import shlex
from pathlib import Path
from typing import Final

from components.base import atomic_file
from components.project.layout import Layout

_MARK: Final = "made by `python -m toolchain ensure`"
_HEAD: Final = 400
# `-u` because the engine reads a plugin's output line by line. cloudlet's folder comes last on
# sys.path, so that a user's program finds its own modules first.
_START: Final = (
    "import runpy, sys; root, module = sys.argv[1:3]; del sys.argv[1:3]; sys.path.append(root); "
    "runpy.run_module(module, run_name='__main__', alter_sys=True)"
)


def write(path: Path, module: str, layout: Layout) -> None:
    """Writes an executable script at `path` that runs `module` with cloudlet's Python."""
    text = "\n".join(
        (
            "#!/bin/sh",
            f"# Starts {module}; {_MARK}.",
            f"exec {shlex.quote(str(layout.python))} -u -c {shlex.quote(_START)} "
            f'{shlex.quote(str(layout.source))} {module} "$@"',
            "",
        )
    )
    if path.is_file() and path.read_text(encoding="utf-8") == text:
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    atomic_file.write(path, text, mode=0o755)


def is_launcher(path: Path) -> bool:
    """Returns whether `path` starts cloudlet's Python version of a plugin, not the official one."""
    with path.open("rb") as opened:
        head = opened.read(_HEAD)
    # A power cut may leave a new file empty.
    return not head or _MARK.encode() in head
