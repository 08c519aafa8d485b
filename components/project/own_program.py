"""Tells a project whose program declares its phones from one whose lab's file does.

Pulumi's state cannot tell: the answer decides in which backend commands look for it.
"""

import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from components.run import shared

from . import user_files
from .dial_file import DIAL
from .folder import PROJECT_FILE, is_checkout, lab_folder

_READS_LAB_FILE = re.compile(
    r"^\s*(from|import) (cloudlet|components)\b[^#\n]*\b(program|deploy|lab_edge)\b", re.MULTILINE
)
_CREATES_SWARM = re.compile(r"\bSwarm\(")
_LAB_SETTING = re.compile(r"^ +[\"']?cloudlet:ssh\b", re.MULTILINE)
_DEPTH = 3


class _Answers(dict[Path, bool]):
    """The result for each project folder."""


def is_own_program() -> bool:
    """Returns whether the current project uses ``Phone`` and ``Swarm`` without ``deploy()``."""
    folder, answers = lab_folder(), shared(_Answers)
    if not (folder / PROJECT_FILE).is_file():
        return False
    if folder not in answers:
        answers[folder] = _declares_phones(folder)
    return answers[folder]


def uses_cloudlet() -> bool:
    """Returns whether the current project has a program of either form."""
    texts = map(_text, python_files(lab_folder()))
    return is_own_program() or any(map(_READS_LAB_FILE.search, texts))


class _StacksInCode(set[str]):
    """The names of the Stacks that a program declares beside ``deploy()``."""


def record_in_code(stacks: Iterable[str]) -> None:
    """Records stacks for :func:`is_in_code`, from the program or from its state."""
    shared(_StacksInCode).update(stacks)


def is_in_code(stack: str) -> bool:
    """Returns whether the program declares the stack, which then has no lock file or `update`."""
    return stack in shared(_StacksInCode) or is_own_program()


def has_own_code(folder: Path) -> bool:
    """Returns whether the project's program does more than call ``deploy()``."""
    code = re.sub(r'(?ms)""".*?"""|#.*?$|^from cloudlet\b.*?$', "", _text(folder / "__main__.py"))
    return code.strip() not in ("", "deploy()", "lab = deploy()")


def forget_form() -> None:
    """Makes :func:`is_own_program` read the project again, after its files were restored."""
    shared(_Answers).clear()


def python_files(folder: Path) -> Iterator[Path]:
    """Yields the project's own modules, without virtual environments and other projects."""
    deepest = 0 if is_checkout(folder) else _DEPTH
    for path, folders, files in os.walk(folder):
        depth = len(Path(path).relative_to(folder).parts)
        is_foreign = depth and {"pyvenv.cfg", "conda-meta", PROJECT_FILE} & {*files, *folders}
        folders[:] = [] if is_foreign or depth == deepest else filter(str.isidentifier, folders)
        if not is_foreign:
            yield from (Path(path, it) for it in sorted(files) if it.endswith(".py"))


def _declares_phones(folder: Path) -> bool:
    files = [bool(_LAB_SETTING.search(_text(it))) for it in folder.glob("Pulumi.*.yaml")]
    if files and all(files):
        return False
    has_swarm = False
    for text in map(_text, python_files(folder)):
        if _READS_LAB_FILE.search(text):
            return False
        has_swarm = has_swarm or bool(_CREATES_SWARM.search(text))
    # Each run of a Swarm writes dial.py, also if an installed package creates that Swarm.
    return has_swarm or (bool(files) and not any(files) and (folder / DIAL).is_file())


def _text(file: Path) -> str:
    with suppress(OSError, ValueError):
        return user_files.read_text(file)
    return ""
