"""The paths on this computer from which a stack was loaded, so that a backup can save them.

A folder is recorded without its files: a backup takes those that the folder has by then.
"""

import json
import os
from dataclasses import asdict, dataclass
from typing import Self

from components.compose import StackSpec
from components.compose.folders.data_folders import DataFolder
from components.config.paths import portable

from .stack_source import StackSource


@dataclass(frozen=True, kw_only=True)
class MountedPath:
    """A folder or file that fills a volume."""

    path: str
    volume: str
    role: str | None
    """A value of ``FolderRole``; ``None`` if the folder has never had files."""
    is_file: bool
    left_out: list[str]
    """The subpaths that belong to other mounts."""


@dataclass(frozen=True, kw_only=True)
class BuildPaths:
    """A service's ``build``, with its paths as in the compose file."""

    service: str
    context: str
    dockerfile: str


@dataclass(frozen=True, kw_only=True)
class StackPaths:
    """Paths start at the project's folder if they can. Pulumi's state stores the fields' names."""

    opened: list[str]
    mounted: list[MountedPath]
    builds: list[BuildPaths]

    @classmethod
    def of(cls, source: StackSource, spec: StackSpec) -> Self:
        """Returns the paths that ``source`` has used to load ``spec``."""
        # The loader also asks for optional files.
        opened = filter(os.path.exists, source.folder.opened)
        return cls(
            opened=sorted(portable(file, source.root) for file in opened),
            mounted=[_mounted(folder, source) for folder in spec.data_folders if _is_local(folder)],
            builds=[
                BuildPaths(service=name, context=build.context, dockerfile=build.dockerfile)
                for name, service in spec.services.items()
                if (build := service.build)
            ],
        )

    def to_json(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def from_json(cls, text: str) -> Self:
        stored = json.loads(text)
        return cls(
            opened=stored["opened"],
            mounted=[MountedPath(**fields) for fields in stored["mounted"]],
            builds=[BuildPaths(**fields) for fields in stored["builds"]],
        )


def _is_local(folder: DataFolder) -> bool:
    # A mount's absolute path means no folder of this computer, except for an explicit import.
    return folder.is_required or folder.path.startswith(".")


def _mounted(folder: DataFolder, source: StackSource) -> MountedPath:
    path = folder.path
    if path.startswith("."):
        # `..` stays in the path, because the folders above the project differ between computers.
        path = portable(source.files[0].parent / path, source.root)
    return MountedPath(
        path=path,
        volume=folder.volume,
        role=folder.role,
        is_file=folder.is_file,
        left_out=sorted(folder.left_out),
    )
