"""Finds the local modules and files that a lab's own Pulumi program names. It runs nothing."""

import ast
import os
from collections.abc import Iterator
from pathlib import Path

from components.base import user_files
from components.config.fields import compose_files
from components.project.folder import PROJECT_FILE, SOURCE, is_checkout

# In cloudlet's checkout, these are beside the program.
_OWN_PACKAGES = ("cloudlet", "components", "lab")
_DEPTH = 3


def python_files(folder: Path) -> Iterator[Path]:
    """Yields the project's own modules, without virtual environments and other projects."""
    deepest = 0 if is_checkout(folder) else _DEPTH
    for path, folders, files in os.walk(folder):
        depth = len(Path(path).relative_to(folder).parts)
        is_foreign = depth and {"pyvenv.cfg", "conda-meta", PROJECT_FILE} & {*files, *folders}
        folders[:] = [] if is_foreign or depth == deepest else filter(str.isidentifier, folders)
        if not is_foreign:
            yield from (Path(path, name) for name in sorted(files) if name.endswith(".py"))


def named_by_program(root: Path) -> list[Path]:
    """Returns the packages, files and Compose folders in ``root`` that its Python files name."""
    paths: set[Path] = set()
    waiting = [*root.glob("*.py")]
    while waiting:
        for path in {*_named_in(waiting.pop(), root)} - paths:
            paths.add(path)
            waiting += path.rglob("*.py") if path.is_dir() and not compose_files(path) else ()
    return sorted(paths)


def _named_in(file: Path, root: Path) -> Iterator[Path]:
    try:
        tree = ast.parse(user_files.read_bytes(file))
    except OSError, RecursionError, SyntaxError, ValueError:
        return
    for node in ast.walk(tree):
        match node:
            case ast.Import(names=modules):
                for module in modules:
                    yield from _local_package(module.name, root)
            case ast.ImportFrom(module=str(name)):
                yield from _local_package(name, root)
            case ast.Constant(value=str(text)):
                yield from _local_path(text, root)
            case _:
                pass


def _local_package(module: str, root: Path) -> Iterator[Path]:
    """Yields the folder of the module's top package, if that is one of the user's in ``root``."""
    package = module.partition(".")[0]
    if root == SOURCE and package in _OWN_PACKAGES:
        return
    if (root / package).is_dir():
        yield root / package


def _local_path(text: str, root: Path) -> Iterator[Path]:
    """Yields the file, or the folder with a compose file, that ``text`` names below ``root``. A
    program may read such a path itself, as for ``StackArgs``, so that no Stack records it."""
    path = Path(os.path.normpath(root / text))
    if root not in path.parents or not os.path.lexists(path):
        return
    # For any file, this returns the file itself.
    if compose_files(path):
        yield path
