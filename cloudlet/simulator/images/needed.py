"""Decides which of the simulator's Docker images a lab's stacks need."""

import re
from dataclasses import replace
from pathlib import Path
from typing import Any

from cloudlet.simulator.images.catalogue import GOLANG, HERE, IMAGES, DebianImage, Image
from components.base import user_files

# Only for a lab with names. It is not in the catalogue, because each change of that file builds all
# Go images again, and so restarts their services.
CADDY = DebianImage(reference="docker.io/library/caddy:2.11-alpine", folder=HERE / "caddy")
# Most labs have no monitoring. The other images are always there, because a Dockerfile, a variable
# or a setting may name them.
_OF_MONITORING = "prom/"
_WITH_ANY_TAG = ("docker.io/prom/", "docker.io/portainer/")


def needed_by(lab_file: Path, project: Path) -> tuple[Image, ...]:
    """Returns the Docker images that a lab needs. Paths in `lab_file` are relative to `project`."""
    try:
        text = user_files.read_text(lab_file)
        config: dict[str, Any] = user_files.load_yaml(text)["config"]
        stacks: dict[str, Any] = config.get("cloudlet:stacks") or {}
        for stack in stacks.values():
            names = stack.get("compose") or stack.get("files") or stack["file"]
            listed = [names] if isinstance(names, str) else names
            for name in listed:
                path = project / name
                files = path.glob("*.y*ml") if path.is_dir() else [path]
                for file in files:
                    text += user_files.read_text(file)
                    if (dockerfile := file.with_name("Dockerfile")).is_file():
                        text += user_files.read_text(dockerfile)
    except OSError, ValueError, LookupError, TypeError, AttributeError:
        # The program reads these files next, and names the mistake.
        return IMAGES
    compiler = (GOLANG,) if GOLANG.reference.rpartition("/")[2] in text else ()
    proxy = (CADDY,) if config.get("cloudlet:names") else ()
    usual = tuple(
        _with_tag_in(text, image) if image.reference.startswith(_WITH_ANY_TAG) else image
        for image in IMAGES
        if _OF_MONITORING in text or _OF_MONITORING not in image.reference
    )
    return usual + compiler + proxy


def _with_tag_in(text: str, image: Image) -> Image:
    """Gives `image` the tag that `text` names. A project from `cloudlet init` keeps the stack files
    of the release that wrote them."""
    name = image.reference.rpartition(":")[0]
    named = re.search(rf"{re.escape(name)}:(?:\$\{{\w+:-)?(\w[\w.-]*)", text)
    return replace(image, reference=f"{name}:{named[1]}") if named else image
