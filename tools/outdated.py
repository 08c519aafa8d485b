"""Reports the pinned images, and the manual's postmarketOS release, that have fallen behind.

A weekly job runs ``python -m tools.outdated``. It fails if one is behind, or cannot be checked.
"""

import argparse
import configparser
import re
import sys
import urllib.request
from collections.abc import Iterable, Iterator
from functools import partial
from http.client import HTTPException
from pathlib import Path
from typing import Final

from components.compose.image_references import familiar, untagged
from components.config.names import PROXY_IMAGE
from components.images import registry_spec, upstream
from components.images.versions import tag_versions
from components.remote.parallel import REGISTRY_LIMIT, map_all

ROOT: Final = Path(__file__).parents[1]
CHANNELS: Final = "https://gitlab.nura.eco/nura/pmaports/-/raw/main/channels.cfg"
HARDWARE_PAGE: Final = "docs/start/hardware.md"
_FOLDERS: Final = ("stacks", "cloudlet/operations/catalogue/templates", "docs/guides/guestbook")
# How many numbers of these images' versions stay. A database cannot read another series' data, and
# monitoring follows one series of each program.
KEPT_NUMBERS: Final = {
    "postgres": 1,
    "mysql": 2,
    "rabbitmq": 2,
    "prom/prometheus": 2,
    "grafana/grafana": 2,
}
_IMAGE = re.compile(r"^(?: +image:|FROM(?: --\S+)*) +[\"']?([^\s\"']+)", re.MULTILINE)
_DEFAULT = re.compile(r"\$\{\w+:-([^}]*)\}")
_RELEASE = r"v\d\d\.\d\d"


def pinned_images(root: Path = ROOT) -> list[str]:
    """Returns each image that cloudlet ships with a version in its tag."""
    named = {PROXY_IMAGE, registry_spec.IMAGE}
    for folder in _FOLDERS:
        for pattern in ("*.yml", "*.yaml", "Dockerfile"):
            for file in (root / folder).rglob(pattern):
                named.update(_IMAGE.findall(_DEFAULT.sub(r"\1", file.read_text("utf-8"))))
    images = {familiar(image) for image in named if "$" not in image}
    return sorted(name for name in images if tag_versions.has_version(tag_versions.tag_of(name)))


def newest_tag(image: str, tags: Iterable[str]) -> str:
    """Returns the highest release among ``tags`` that could replace the image's tag, or nothing."""
    own = tag_versions.parse(tag_versions.tag_of(image))
    if own is None:
        return ""
    kept = KEPT_NUMBERS.get(untagged(image), 0)
    newer = (
        version
        for version in map(tag_versions.parse, tags)
        if version and version.form == own.form and version.order > own.order
        if not version.is_prerelease and version.numbers[:kept] == own.numbers[:kept]
    )
    newest = max(newer, key=lambda version: version.order, default=None)
    return newest.tag if newest else ""


def check_image(image: str, hub: str) -> str:
    """Returns what is wrong with the image's pin, or nothing."""
    ((base, repository),) = upstream.endpoints(untagged(image), None, hub)
    try:
        tags = upstream.Upstream(base, repository).tags()
    except upstream.RefusedError as error:
        return f"{image} cannot be checked: its registry {error}"
    if tag_versions.tag_of(image) not in tags:
        return f"{image} is not in its registry"
    newest = newest_tag(image, tags)
    return f"{image} is behind {newest}" if newest else ""


def check_release(channels: str, root: Path = ROOT) -> str:
    """Returns what is wrong with the release that the hardware page describes, or nothing."""
    ours = re.search(rf"postmarketOS ({_RELEASE})", (root / HARDWARE_PAGE).read_text("utf-8"))
    if not ours:
        return f"{HARDWARE_PAGE} names no release of postmarketOS"
    try:
        newest = max(_releases(channels), default="")
    except (OSError, HTTPException, configparser.Error, ValueError) as error:
        return f"postmarketOS {ours[1]} cannot be checked at {channels}: {error}"
    if not newest:
        return f"postmarketOS {ours[1]} cannot be checked: {channels} names no latest release"
    if newest > ours[1]:
        return f"postmarketOS {ours[1]} is behind {newest}; update {HARDWARE_PAGE}"
    return ""


def _releases(channels: str) -> Iterator[str]:
    listed = configparser.ConfigParser(interpolation=None)
    with urllib.request.urlopen(channels, timeout=upstream.TIMEOUT_SECONDS) as response:  # noqa: S310
        listed.read_string(response.read().decode())
    for name in listed.sections():
        # A section may also be for a release that is not yet published.
        is_latest = listed[name].get("description", "").startswith("Latest release")
        if is_latest and re.fullmatch(_RELEASE, name):
            yield name


def main(arguments: list[str]) -> int:
    """Prints a line for each finding, and returns the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hub", default=upstream.HUB, help="the URL of Docker Hub's registry")
    parser.add_argument("--channels", default=CHANNELS, help="the URL of pmaports' channels.cfg")
    options = parser.parse_args(arguments)
    images = pinned_images()
    checked = map_all(partial(check_image, hub=options.hub), images, REGISTRY_LIMIT)
    found = [line for line in (*checked, check_release(options.channels)) if line]
    print("\n".join(found) or f"{len(images)} images and postmarketOS are current")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
