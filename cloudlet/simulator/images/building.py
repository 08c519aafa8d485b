"""Pulls or builds the simulated lab's images that the local Docker engine lacks."""

import json
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import nullcontext
from itertools import groupby
from pathlib import Path

from cloudlet.simulator.base import ensure_base
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.images.archive import archive
from cloudlet.simulator.images.catalogue import (
    IMAGES,
    BaseImage,
    DebianImage,
    GoImage,
    Image,
    PackedImage,
)
from cloudlet.simulator.images.compiling import compile_module, context_with_go
from cloudlet.simulator.images.naming import stand_in_tag
from cloudlet.simulator.images.source import shipped_source
from cloudlet.simulator.pulling import pull_all, pulled_tag
from cloudlet.simulator.system import STATE, Log
from components.project.file_lock import exclusive


def build(
    log: Log,
    docker: DockerCli | None = None,
    images: Sequence[Image] = IMAGES,
    *,
    public: bool = True,
) -> dict[str, str]:
    """Pulls each missing image, or else builds a replacement locally. Raises LabError.

    Returns a map from each image's public name to its local tag. If the flag `public` is false,
    replacements are built even for images that could be pulled.
    """
    docker = docker or LocalDaemon(log=log).ensure()
    architecture = docker.architecture()
    there = set(
        docker.run(
            "image",
            "ls",
            "--format={{.Repository}}:{{.Tag}}",
            "--filter=reference=cloudlet-lab/*",
        ).split()
    )
    tags: dict[str, str] = {}
    missing: list[Image] = []
    for image in images:
        stand_in = stand_in_tag(image, architecture)
        wanted = (pulled_tag(image.reference), stand_in) if public else (stand_in,)
        tag = next((candidate for candidate in wanted if candidate in there), None)
        if tag is None:
            missing.append(image)
        else:
            tags[image.reference] = tag
    if public:
        tags |= pull_all(docker, pullable(missing, architecture), log)
    tags |= _make(
        [image for image in missing if image.reference not in tags], docker, architecture, log
    )
    return {image.reference: tags[image.reference] for image in images}


def pullable(images: Sequence[Image], architecture: str) -> list[str]:
    """Returns the names of the `images` that are published for `architecture`. Omits the Debian
    base image: only `ensure_base` may pull it, under a lock that concurrent builds wait for."""
    return [
        image.reference
        for image in images
        if not isinstance(image, BaseImage)
        and (not isinstance(image, GoImage) or image.only_on in ("", architecture))
    ]


def _make(images: list[Image], docker: DockerCli, architecture: str, log: Log) -> dict[str, str]:
    """Builds Docker images in parallel: some builds wait for downloads while others compile."""
    tags = {image.reference: stand_in_tag(image, architecture) for image in images}
    debian = [image for image in images if isinstance(image, DebianImage)]
    packed = [image for image in images if isinstance(image, PackedImage)]
    programs = [image for image in images if isinstance(image, GoImage)]
    bases = [image for image in images if isinstance(image, BaseImage)]
    # One program after the other, so that Go compiles its own library only once.
    with ThreadPoolExecutor() as pool, ThreadPoolExecutor(1) as go:
        running: list[Future[None]] = []
        for folder, group in groupby(programs, lambda image: image.folder):
            tagged = {tags[image.reference]: image for image in group}
            running.append(go.submit(_program, folder, tagged, docker, architecture, log))
        base = ensure_base(docker, log) if debian or packed or bases else ""
        tags |= {image.reference: base for image in bases}
        running += [
            pool.submit(_debian, image, tags[image.reference], base, docker, log)
            for image in debian
        ]
        running += [
            pool.submit(pack, image, tags[image.reference], base, docker, log) for image in packed
        ]
        for job in running:
            job.result()
    return tags


def _debian(image: DebianImage, tag: str, base: str, docker: DockerCli, log: Log) -> None:
    name = image.package or image.folder.name
    source = "this computer's Go" if image.with_go else "Debian's packages"
    log(f"{name}: building it from {source} (about half a minute)")
    package = [f"PACKAGE={image.package}"] if image.package else []
    arguments = [f"BASE={base}", *package, *docker.proxies()]
    folder = image.folder
    with (
        context_with_go(folder, docker.system) if image.with_go else nullcontext(folder) as context
    ):
        docker.build(tag, str(context), lambda _: None, arguments, what=name)
    log(f"{name}: built")


def pack(image: PackedImage, tag: str, base: str, docker: DockerCli, log: Log) -> None:
    """Builds `image` by running its script pack.sh in the Debian image `base`."""
    log(f"{image.folder.name}: packing it from Debian's packages (about ten seconds)")
    script = (image.folder / "pack.sh").read_text(encoding="utf-8")
    environment = [f"--env={variable}" for variable in docker.proxies()]
    # An image for a different processor declares its own architecture.
    platform = docker.run("image", "inspect", "--format={{.Os}}/{{.Architecture}}", base).strip()
    variant = "/v7" if platform == "linux/arm" else ""
    packed = docker.system.pipe(
        [*docker.command, "run", "--rm", *environment, base, "sh", "-c", script],
        [
            *docker.command,
            "import",
            f"--platform={platform}{variant}",
            f"--change=CMD {json.dumps(image.command)}",
            "--change=ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
            f"--change=LABEL cloudlet.lab.stand-in='out of Debian for {image.reference}'",
            "-",
            tag,
        ],
    )
    if not packed.ok:
        raise LabError(f"cannot pack {image.folder.name}: {packed.last_line}")
    log(f"{image.folder.name}: packed")


def _program(
    folder: Path, images: dict[str, GoImage], docker: DockerCli, architecture: str, log: Log
) -> None:
    log(f"{folder.name}: building it with Go (the first time about half a minute)")
    # The build of Pulumi uses this cache for Go's standard library.
    with (
        exclusive(STATE / "cache" / "go-build.lock", lambda: None),
        shipped_source(folder) as source,
    ):
        program = compile_module(source, architecture, docker.system)
    loaded = docker.try_run("load", "--quiet", stdin=archive(images, program, architecture))
    if not loaded.ok:
        raise LabError(f"cannot load the images of {folder.name}: {loaded.last_line}")
    log(f"{folder.name}: built, {len(images)} images")
