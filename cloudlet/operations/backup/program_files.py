"""Finds the local modules and files that a lab's own Pulumi program names. It runs nothing."""

import ast
import os
from collections.abc import Iterator
from pathlib import Path

from components.config.fields import compose_files
from components.project import user_files
from components.project.folder import PROJECT_FILE, SOURCE, is_checkout

# In cloudlet's checkout, these are beside the program.
_OWN_PACKAGES = ("cloudlet", "components", "lab", "operations", "toolchain")
_DEPTH = 3


def python_files(folder: Path) -> Iterator[Path]:
    """Yields the project's own modules, without virtual environments and other projects."""
    deepest = 0 if is_checkout(folder) else _DEPTH
    for path, folders, files in os.walk(folder):
        depth = len(Path(path).relative_to(folder).parts)
        is_foreign = depth and {"pyvenv.cfg", "conda-meta", PROJECT_FILE} & {*files, *folders}
        folders[:] = [] if is_foreign or depth == deepest else filter(str.isidentifier, folders)
        if not is_foreign:
            yield from (Path(path, it) for it in sorted(files) if it.endswith(".py"))


def named_by_program(root: Path) -> list[Path]:
    """Returns the packages, files and Compose folders in ``root`` that its Python files name."""
    found: set[Path] = set()
    waiting = [*root.glob("*.py")]
    while waiting:
        for path in {*_named_in(waiting.pop(), root)} - found:
            found.add(path)
            waiting += path.rglob("*.py") if path.is_dir() and not compose_files(path) else ()
    return sorted(found)


def _named_in(file: Path, root: Path) -> Iterator[Path]:
    try:
        nodes = [*ast.walk(ast.parse(user_files.read_bytes(file)))]
    except (OSError, RecursionError, SyntaxError, ValueError):
        return
    modules = [it.name for node in nodes if isinstance(node, ast.Import) for it in node.names]
    modules += (it.module for it in nodes if isinstance(it, ast.ImportFrom) and it.module)
    for name in {it.partition(".")[0] for it in modules}:
        if (root / name).is_dir() and not (root == SOURCE and name in _OWN_PACKAGES):
            yield root / name
    for text in (it.value for it in nodes if isinstance(it, ast.Constant)):
        path = Path(os.path.normpath(root / text)) if isinstance(text, str) else root
        if root in path.parents and os.path.lexists(path) and compose_files(path):
            yield path
