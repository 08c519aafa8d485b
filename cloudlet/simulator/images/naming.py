"""Derives the Docker tag of a public image's locally built replacement from its source files."""

import hashlib
from functools import cache
from pathlib import Path

from cloudlet.simulator.errors import LabError
from cloudlet.simulator.images.catalogue import HERE, BaseImage, GoImage, Image
from cloudlet.simulator.images.source import shipped_source
from cloudlet.simulator.pulling import local_name, pulled_tag

_RECIPES = ("catalogue.py", "archive.py", "compiling.py")


def stand_in_tag(image: Image, architecture: str) -> str:
    """Returns the tag of the locally built substitute for `image`, for a Docker `architecture`."""
    if isinstance(image, BaseImage):
        return pulled_tag(image.reference)
    digest = hashlib.sha256(f"{image.reference}\0{architecture}\0".encode())
    digest.update(source_hash(image.folder).encode())
    if isinstance(image, GoImage):
        for name in _RECIPES:
            digest.update((HERE / name).read_bytes())
    return f"{local_name(image.reference)}:{digest.hexdigest()[:12]}"


@cache
def source_hash(folder: Path) -> str:
    """Hashes the files that an image is built from, so an edit in ``stacks/`` rebuilds nothing."""
    try:
        with shipped_source(folder) as source:
            return content_hash(source)
    except LabError:
        # A deleted file is an error only for a lab that needs this image.
        return content_hash(folder)


def content_hash(folder: Path) -> str:
    """Hashes the path, content and mode of each file that can get into an image."""
    digest = hashlib.sha256()
    for path in sorted(folder.rglob("*")):
        if path.is_file() and not _is_left_out(path):
            name = path.relative_to(folder).as_posix()
            digest.update(f"{name}\0{path.stat().st_mode & 0o111:o}\0".encode())
            digest.update(hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()


def _is_left_out(path: Path) -> bool:
    return path.name.endswith("_test.go") or "__pycache__" in path.parts
