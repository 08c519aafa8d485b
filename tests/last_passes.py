"""Reads and writes the committed record of each part's last passing commit and duration."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from cloudlet.toolchain.launchers import is_launcher
from components.base import atomic_file
from tests.parts import LAST_PASSES, OF_LABS, parts

_HEADER = (
    "# The last pass of each part of `make test-long`, which writes this file: "
    "PART COMMIT SECONDS PLUGINS"
)


class LastPass(NamedTuple):
    commit: str
    seconds: int
    plugins: str


def read() -> dict[str, LastPass]:
    """Skips each line that is no record, such as the marker of a merge conflict."""
    lines = LAST_PASSES.read_text("utf-8").splitlines() if LAST_PASSES.exists() else []
    passes: dict[str, LastPass] = {}
    for line in lines:
        match line.split():
            case [part, commit, seconds, plugins] if commit.isalnum() and seconds.isdecimal():
                passes[part] = LastPass(commit, int(seconds), plugins)
    return passes


def record(part: str, commit: str, seconds: float) -> None:
    """Replaces the part's line, and drops the lines of parts that no longer exist."""
    passes = read() | {part: LastPass(commit, round(seconds), plugins_in_use())}
    names = sorted(name for name in parts() if name in passes)
    lines = [" ".join(map(str, (name, *passes[name]))) for name in names]
    atomic_file.write(LAST_PASSES, "\n".join([_HEADER, *lines, ""]))


def plugins_in_use() -> str:
    """Whether this checkout has any stand-in for Pulumi's official plugins. `make ready` deletes
    each one whose official plugin it finds."""
    patterns = ("bin/pulumi-*", "pulumi/plugins/*/pulumi-*")
    files = (file for pattern in patterns for file in Path(".cloudlet").glob(pattern))
    return "stand-ins" if any(map(is_launcher, files)) else "official"


def tested_commit() -> str:
    """The commit that a test would run now; empty if the source has uncommitted changes."""
    edited = _git("diff", "--name-only", "HEAD", "--")
    added = _git("ls-files", "--others", "--exclude-standard", *OF_LABS)
    if any(name != str(LAST_PASSES) for name in (*edited.splitlines(), *added.splitlines())):
        return ""
    return _git("rev-parse", "--verify", "--short=12", "HEAD")


def oldest_first(names: Sequence[str]) -> list[str]:
    """Sorts parts by the date of their last passing commit. Those without one come first, as do
    those whose commit this clone lacks."""
    passes = read()

    def date(part: str) -> int:
        if part not in passes:
            return 0
        log = ("log", "-1", "--no-show-signature", "--format=%ct")
        return int(_git(*log, passes[part].commit, "--") or 0)

    return sorted(names, key=date)


def _git(*words: str) -> str:
    done = subprocess.run(["git", *words], capture_output=True, text=True, check=False)
    return done.stdout.strip()
