"""Imports point down: entry points import components, components import helpers."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
COMPONENTS = ROOT / "components"
HELPERS = sorted(path for path in COMPONENTS.glob("*/**/*.py") if path.parent.name != "old_names")
# Lower folders first: each imports from itself and from those before it.
FOLDERS = (
    *("compose", "config", "remote", "dynamic", "services"),
    *("images", "phones", "members", "volumes"),
)
ANYWHERE = {
    # Every lab's state names its path, and it imports nothing of ours.
    "components.dial",
    # Arithmetic that imports nothing: `config` warns of an even number of managers.
    "components.members.quorum",
}


def imported(path: Path) -> Iterator[str]:
    """The modules of this checkout that a file imports."""
    package = path.relative_to(ROOT).parent.parts
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.Import):
            yield from (_module(each.name) for each in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = package[: len(package) - node.level + 1] if node.level else ()
            source = ".".join([*base, *([node.module] if node.module else [])])
            yield from (_module(f"{source}.{each.name}") for each in node.names)


def _module(name: str) -> str:
    """``components.dial`` for ``components.dial.forget``."""
    parts = name.split(".")
    while parts and not (
        ROOT.joinpath(*parts).is_dir() or ROOT.joinpath(*parts).with_suffix(".py").is_file()
    ):
        parts.pop()
    return ".".join(parts)


@pytest.mark.parametrize("path", HELPERS, ids=lambda path: str(path.relative_to(COMPONENTS)))
def test_a_helper_imports_only_from_its_own_folder_and_lower_ones(path: Path) -> None:
    lower = FOLDERS[: FOLDERS.index(path.relative_to(COMPONENTS).parts[0]) + 1]
    ours = {name for name in imported(path) if name.startswith("components")} - ANYWHERE
    assert {name for name in ours if name.split(".")[1] not in lower} == set()


def test_what_may_be_imported_anywhere_imports_nothing_of_ours() -> None:
    for name in ANYWHERE:
        assert not [each for each in imported(ROOT / f"{name.replace('.', '/')}.py") if each]


def test_components_import_nothing_from_the_programs_that_use_them() -> None:
    above = {"operations", "lab", "toolchain", "load_test", "bench"}
    found = {
        f"{path.relative_to(ROOT)} imports {name}"
        for path in COMPONENTS.rglob("*.py")
        for name in imported(path)
        if name.split(".")[0] in above
    }
    assert found == set()
