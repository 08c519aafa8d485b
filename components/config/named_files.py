"""Checks the paths in a lab's config: the compose files, and the file that pins image versions."""

from collections.abc import Callable, Iterator
from os.path import normpath
from pathlib import Path
from typing import cast

from components.compose.spelling import TYPING_MISTAKE, nearest
from components.project import submodules

from . import fields
from .document import Document
from .model import WrittenStack
from .paths import portable
from .problems import ConfigProblem

type _Place = tuple[str | int, ...]


def check_files(written: Document, root: Path) -> Iterator[ConfigProblem]:
    """Yields an error for each unusable compose file or image lock file. Relative paths start at
    ``root``."""
    yield from _stack_files(written, root)
    yield from _lock(written, root)


def _stack_files(written: Document, root: Path) -> Iterator[ConfigProblem]:
    for name in written.names("stacks"):
        place = ("stacks", name)
        if not written.is_valid(*place):
            continue
        given = [key for key in ("file", "files", "compose") if _is_given(written, *place, key)]
        if not given:
            what = WrittenStack.model_fields["file"].description
            yield ConfigProblem(
                path=(*place, "file"),
                missing=True,
                alternatives=((*place, "files"), (*place, "compose")),
                text=f"is missing: {what}",
            )
        elif len(given) > 1:
            yield ConfigProblem(
                path=place, text=f"has both {given[0]} and {given[1]}; remove one of them"
            )
        elif path := written.text(*place, "compose"):
            if not fields.compose_files(fields.from_root(root, path)):
                yield ConfigProblem(
                    path=(*place, "compose"),
                    text=submodules.why_absent(fields.from_root(root, path))
                    or f"{fields.quoted(path)} is neither a file nor a folder with compose.yaml "
                    "or docker-compose.yml; write a path that starts at the folder of Pulumi.yaml",
                )
        else:
            yield from _missing_file(written, (*place, *given), root)


def _is_given(written: Document, *path: str) -> bool:
    return written.at(*path) is not None or not written.is_valid(*path)


def _missing_file(written: Document, place: tuple[str, ...], root: Path) -> Iterator[ConfigProblem]:
    value = written.at(*place)
    paths: dict[_Place, object] = {place: value}
    if isinstance(value, list):
        paths = {(*place, index): path for index, path in enumerate(cast("list[object]", value))}
    for where, path in paths.items():
        if not isinstance(path, str) or not written.is_valid(*where):
            continue
        if not _test_path(fields.from_root(root, path), Path.is_file):
            near = _similar_file(path, root)
            remedy = "write a path that starts at the folder of Pulumi.yaml"
            if near:
                remedy = f"did you mean {near}?"
            if fields.compose_files(fields.from_root(root, path)):
                remedy = f"for an application's folder, write compose: {fields.quoted(path)}"
            remedy = submodules.why_absent(fields.from_root(root, path)) or remedy
            yield ConfigProblem(
                path=where, text=f"there is no file {fields.quoted(path)}; {remedy}"
            )


def _similar_file(path: str, root: Path) -> str:
    inside = f"{path.rstrip('/').removesuffix('.yml').removesuffix('.yaml')}/stack.yml"
    if _test_path(fields.from_root(root, inside), Path.is_file):
        return inside
    there: dict[str, Path] = {}
    for folder in (Path("stacks"), Path(path).parent):
        try:
            names = [file.name for file in fields.from_root(root, str(folder)).glob("*.y*ml")]
        except OSError, ValueError:  # the name is invalid, or the folder may not be read
            continue
        there |= {name: folder / name for name in names}
    written = Path(path).name
    written += "" if Path(path).suffix else ".yml"
    near = nearest(written, there, alike=TYPING_MISTAKE)
    return there[near].as_posix() if near else ""


def _lock(written: Document, root: Path) -> Iterator[ConfigProblem]:
    lock = written.text("lock")
    if lock is None:
        return
    wrong = "is a folder" if _test_path(fields.from_root(root, lock), Path.is_dir) else ""
    for name in written.names("stacks"):
        several = written.at("stacks", name, "files") or written.at("stacks", name, "compose")
        files = cast("list[object]", several) if isinstance(several, list) else []
        if isinstance(several, str):
            paths = fields.compose_files(fields.from_root(root, several))
            files = [portable(file, root) for file in paths]
        if _canonical_path(lock) in map(
            _canonical_path, [written.at("stacks", name, "file"), *files]
        ):
            wrong = f"is a compose file of stacks.{name}"
    if wrong:
        yield ConfigProblem(
            path=("lock",),
            text=f"{fields.quoted(lock)} {wrong}; write the path of a new file, such as "
            "stacks/lab.lock.yml",
        )


def _canonical_path(path: object) -> str:
    return normpath(path) if isinstance(path, str) else ""


def _test_path(path: Path, kind: Callable[[Path], bool]) -> bool:
    try:
        return kind(path)
    except OSError:  # the name is too long, or the folder may not be read
        return False
