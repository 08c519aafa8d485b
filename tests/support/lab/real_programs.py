"""Images with real programs from Debian, PyPI and conda-forge, in the place of the public ones."""

from __future__ import annotations

import shutil
import ssl
from collections.abc import Iterable
from pathlib import Path

import pytest

from cloudlet.simulator import registry, template_images
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from cloudlet.simulator.images.catalogue import DebianImage
from cloudlet.simulator.images.needed import CADDY
from tests.support.lab.harness import NAME, LabNames

PROGRAMS = Path(__file__).with_name("programs")


def image_of(program: str) -> str:
    return f"packaged-{program}:1"


def context(program: str, scratch: Path) -> DebianImage:
    """A copy of the program's folder, with the files of this computer that its Dockerfile needs."""
    # The lab dev has these two stand-ins, too.
    own = {each.folder.name: each.folder for each in template_images.miniflux()}
    folder = shutil.copytree(own.get(program, PROGRAMS / program), scratch / program)
    dockerfile = (folder / "Dockerfile").read_text()
    if "certificates.crt" in dockerfile:
        trusted = ssl.get_default_verify_paths().cafile or "/etc/ssl/certs/ca-certificates.crt"
        shutil.copyfile(trusted, folder / "certificates.crt")
    if "micromamba" in dockerfile:
        shutil.copy(
            shutil.which("micromamba") or pytest.skip("micromamba is not installed"), folder
        )
    return DebianImage(reference=f"docker.io/library/{image_of(program)}", folder=folder)


def provide(programs: Iterable[str], scratch: Path) -> None:
    """Gives the lab's registry these programs, and the proxy."""
    docker = LocalDaemon(log=print).ensure()
    own = build(print, docker, [context(each, scratch) for each in programs], public=False)
    registry.put(docker, LabNames(name=NAME), build(print, docker, [CADDY]) | own, print)
