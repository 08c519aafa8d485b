"""Defines locally built substitutes for the images of the application template Miniflux.

They are outside the folder ``images``, where any change makes every lab push all its images again.
"""

import re
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Any

from cloudlet.simulator.images.catalogue import HERE, DebianImage
from cloudlet.simulator.system import STATE
from components.base import user_files

_MINIFLUX = re.compile(r"miniflux/miniflux:(\w[\w.-]*)")
_OLD_VOLUME = "/var/lib/postgresql/data"


def miniflux(tag: str = "latest") -> tuple[DebianImage, DebianImage]:
    """Returns the locally built substitutes for the images of Miniflux and of its database."""
    return (
        DebianImage(
            reference=f"docker.io/miniflux/miniflux:{tag}", folder=HERE.parent / "miniflux"
        ),
        DebianImage(reference="docker.io/library/postgres:18-alpine", folder=_postgres_18()),
    )


def _postgres_18() -> Path:
    """Returns a copy of the build context of the simulator's own PostgreSQL image, with the data
    paths of Docker Hub's ``postgres:18``. A derived image could not remove its base's VOLUME."""
    folder = shutil.copytree(HERE / "postgres", STATE / "cache" / "postgres", dirs_exist_ok=True)
    file = folder / "Dockerfile"
    text = file.read_text("utf-8").replace("postgres:14", "postgres:18")
    text = text.replace(f"VOLUME {_OLD_VOLUME}", "VOLUME /var/lib/postgresql")
    text = text.replace(f"PGDATA={_OLD_VOLUME}", "PGDATA=/var/lib/postgresql/18/docker")
    file.write_text(text, "utf-8")
    return folder


def needed_by(lab_file: Path, project: Path) -> tuple[DebianImage, ...]:
    """Returns locally built replacements for Miniflux's images if a compose file named in
    `lab_file` uses it. The paths in `lab_file` are relative to the folder `project`."""
    # The Pulumi program reads these files next, and reports any mistake.
    with suppress(OSError, ValueError, LookupError, TypeError, AttributeError):
        stacks: dict[str, Any] = user_files.read_yaml(lab_file)["config"]["cloudlet:stacks"]
        files = (project / str(stack.get("compose")) / "compose.yaml" for stack in stacks.values())
        # An application keeps the tag with which it was added.
        for file in filter(Path.is_file, files):
            if named := _MINIFLUX.search(user_files.read_text(file)):
                return miniflux(named[1])
    return ()
