"""Asks git from which commit a build's files come."""

from collections.abc import Sequence
from pathlib import Path

from components.base.relative_paths import parents
from components.compose.build_names import BuildName
from components.history import origin

from .build_context import read_text
from .ignore_file import IgnorePatterns, PatternMatches, parse


def name(
    build_hash: str, folder: Path, dockerfile: Path, ignore: Path | None, withheld: Sequence[str]
) -> BuildName:
    """Names a build of ``folder`` after the repository that has it, which may be a submodule. An
    edit counts only if the build gets that file."""
    commit = origin.commit_of(folder).commit
    edited = origin.edited_paths(folder) if commit else None
    if edited is None or origin.is_ignored(dockerfile):
        return BuildName(hash=build_hash)
    patterns = parse("\n".join([read_text(ignore) if ignore else "", *withheld]))
    has_edits = any(not _is_left_out(path, patterns) for path in edited) or any(
        origin.edited_paths(file.parent, file.name) for file in (dockerfile, ignore) if file
    )
    return BuildName(hash=build_hash, commit=commit, has_edits=has_edits)


def _is_left_out(path: str, patterns: IgnorePatterns) -> bool:
    is_ignored = False
    above: PatternMatches = ()
    for step in (*parents(path), path):
        is_ignored, above = patterns.match(step, above)
    return is_ignored
