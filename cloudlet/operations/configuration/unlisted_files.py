"""Finds the env files that other computers lack, without loading a stack, which takes seconds."""

import os
from collections.abc import Iterator
from pathlib import Path

from pydantic import BaseModel, Field, ValidationError

from cloudlet.operations import plain_file
from cloudlet.operations.pulumi_cli import PulumiStack
from components.config.fields import compose_files, from_root
from components.storage.folders import git_files


class _StackPaths(BaseModel):
    compose: str | list[str] | None = None
    local_files: list[str] = Field(default=[], alias="localFiles")


class _WrittenStacks(BaseModel):
    stacks: dict[str, _StackPaths] = {}


def unlisted_env_files(stack: PulumiStack, root: Path) -> Iterator[Path]:
    """Yields the real path of each .env that Compose reads, and that neither git nor its stack's
    ``localFiles`` has. A clone would do without it, and use the defaults. Raises GitError."""
    try:
        entries = _WrittenStacks.model_validate(plain_file.settings(stack.file) or {}).stacks
    except ValidationError:
        # The deployment reports the mistake.
        return
    for entry in entries.values():
        written = [entry.compose] if isinstance(entry.compose, str) else entry.compose
        if not written or plain_file.HIDDEN in entry.local_files:
            continue
        listed = {os.path.realpath(from_root(root, file)) for file in entry.local_files}
        for first in compose_files(from_root(root, written[0]))[:1]:
            file = Path(os.path.realpath(first.with_name(".env")))
            is_unlisted = file.is_file() and str(file) not in listed
            if is_unlisted and git_files.is_ignored(file) and not git_files.tracked(file):
                yield file
