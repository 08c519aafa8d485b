"""Fills the local registry from which simulated phones pull their images.

Its storage is .cloudlet/cache/registry, which all labs of a checkout share, and which outlives
them. A phone's Docker pulls any other image from Docker Hub.
"""

import http.client
import json
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

from cloudlet.simulator import base, machine_images
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.images import build
from cloudlet.simulator.images.building import pullable
from cloudlet.simulator.images.catalogue import SHOP, Image
from cloudlet.simulator.images.naming import source_hash
from cloudlet.simulator.preflight import SAME_MACHINE_ADVICE
from cloudlet.simulator.pulling import pull_all, pulled_tag
from cloudlet.simulator.system import STATE, Log
from cloudlet.simulator.topology import REGISTRY_PUSH_PORT, SimulatedLab
from components.base.polling import wait_until
from components.images.media_types import ACCEPT

_RECORD = STATE / "cache" / "registry.json"
_HUB = "docker.io/"
_RESPONSE_TIMEOUT_SECONDS = 15
_PUSHES_AT_ONCE = 3


def prepare(docker: DockerCli, log: Log, images: Sequence[Image]) -> None:
    """Pulls or builds the images for the simulator's registry, which need not be running yet."""
    recorded = _recorded()
    if new := [image for image in images if image.reference not in recorded]:
        build(log, docker, new)


def retry_pulls(docker: DockerCli, log: Log, images: Sequence[Image]) -> None:
    """Tries again to pull public images that the simulator replaced with locally built ones.

    Only safe for phones without data: real PostgreSQL, say, may not read its replacement's data.
    """
    recorded = _recorded()
    if replaced := [image for image in images if recorded.get(image.reference)]:
        for reference in pull_all(docker, pullable(replaced, docker.architecture()), log):
            del recorded[reference]
        _record(recorded)


def fill(docker: DockerCli, lab: SimulatedLab, log: Log, images: Sequence[Image]) -> None:
    """Pushes those `images` that the simulated lab's registry lacks."""
    wait_until_ready(lab)
    there = _recorded()
    for reference in missing(lab, there):
        del there[reference]
    if new := [image for image in images if image.reference not in there]:
        built = build(log, docker, new)
        put(docker, lab, built, log)
        _record(
            there
            | {reference: not _is_original(reference, tag) for reference, tag in built.items()}
        )


def stand_ins() -> set[str]:
    """Returns the public images with a locally built replacement in the simulator's registry."""
    return {reference for reference, is_stand_in in _recorded().items() if is_stand_in}


def _is_original(reference: str, tag: str) -> bool:
    return tag in (pulled_tag(reference), base.OFFICIAL)


def _recorded() -> dict[str, bool]:
    """Returns, whether each image in the simulator's registry is a locally built replacement."""
    try:
        record = json.loads(_RECORD.read_bytes())
    except FileNotFoundError, ValueError:
        return {}
    return record["is_stand_in"] if record["made_of"] == _sources_hash() else {}


def _record(images: Mapping[str, bool]) -> None:
    _RECORD.write_text(json.dumps({"made_of": _sources_hash(), "is_stand_in": images}))


def _sources_hash() -> str:
    return machine_images.fingerprint(machine_images.HERE / "images") + source_hash(SHOP)[:12]


def put(docker: DockerCli, lab: SimulatedLab, images: Mapping[str, str], log: Log) -> None:
    """Pushes images to the lab's registry; `images` maps public names to local tags. A failed push
    raises LabError only for a locally built image, as phones can pull public ones themselves."""
    left_out: set[str] = set()

    def push(reference: str) -> None:
        log(f"registry: {reference}")
        try:
            _push(docker, images[reference], f"{lab.push_host}/{mirror_name(reference)}")
        except LabError as error:
            if not _is_original(reference, images[reference]):
                raise
            # The containerd image store may lack layers: https://github.com/moby/moby/issues/52897
            log(f"registry: each phone pulls {reference} itself, because {error}")
            left_out.add(reference)

    # The first image is the base of the next ones, which then need not send its layer.
    references = list(images)
    with ThreadPoolExecutor(_PUSHES_AT_ONCE) as pool:
        for together in (references[:1], references[1:]):
            list(pool.map(push, together))
    if left := missing(lab, sorted(images.keys() - left_out)):
        raise LabError(f"the registry lacks {', '.join(left)} after the push")


def _push(docker: DockerCli, image: str, name: str) -> None:
    docker.run("tag", image, name)
    try:
        pushed = docker.try_run("push", "--quiet", name)
        if pushed.ok:
            return
        # Docker 29.10 trusts loopback addresses only if its configuration lacks that key:
        # https://github.com/moby/moby/issues/53868
        if "server gave HTTP response to HTTPS client" in pushed.error:
            raise LabError(
                f'Docker does not push {name} over HTTP; add "127.0.0.0/8" to the list '
                "insecure-registries in this computer's /etc/docker/daemon.json, and run "
                "`sudo systemctl reload docker`"
            )
        # With the containerd image store, Docker before 27.2 pushes all platforms of an image, but
        # has pulled only one: https://github.com/docker/cli/issues/4959. A commit has one platform.
        created = docker.try_run("create", image)
        # Docker refuses a container without a command, and an imported image has none.
        container = (created.out if created.ok else docker.run("create", image, "sh")).strip()
        try:
            docker.run("commit", container, name)
        finally:
            docker.run("rm", "--volumes", container)
        docker.run("push", "--quiet", name)
    finally:
        docker.try_run("rmi", name)


def missing(lab: SimulatedLab, references: Iterable[str]) -> list[str]:
    """Returns those image `references` that the simulated lab's registry lacks."""
    return [reference for reference in references if not _has_image(lab, mirror_name(reference))]


def mirror_name(reference: str) -> str:
    """Returns an image's name in a Docker Hub mirror: docker.io/library/x:1 is library/x:1."""
    if not reference.startswith(_HUB):
        raise LabError(
            f"{reference}: the lab's mirror has only images of docker.io; correct the name in "
            "simulator/images/catalogue.py"
        )
    name, _, tag = reference.removeprefix(_HUB).partition(":")
    return f"{name if '/' in name else f'library/{name}'}:{tag or 'latest'}"


def remove_images(docker: DockerCli, log: Log) -> None:
    """Removes every local image called cloudlet-lab/..., which only the simulator creates."""
    listed = docker.run(
        "image", "ls", "--format={{.Repository}}:{{.Tag}}", "--filter=reference=cloudlet-lab/*"
    )
    names = [name for name in listed.split() if not name.endswith(":<none>")]
    if names:
        log(f"removing {len(names)} images of the lab (what the next `up` needs is in .cloudlet)")
        docker.run("rmi", "--force", *names)


def _has_image(lab: SimulatedLab, name: str) -> bool:
    repository, tag = name.rsplit(":", 1)
    return _head(lab, f"/v2/{repository}/manifests/{tag}") == http.client.OK


def wait_until_ready(lab: SimulatedLab) -> None:
    """Waits until the lab's registry answers HTTP; its port opens earlier. Raises LabError."""
    if not wait_until(
        lambda: _head(lab, "/v2/") == http.client.OK, _RESPONSE_TIMEOUT_SECONDS, every=0.1
    ):
        raise LabError(
            f"the registry at {lab.push_host} does not answer; see docker logs {lab.registry}. "
            f"If it runs, Docker is on a different network: {SAME_MACHINE_ADVICE}"
        )


def _head(lab: SimulatedLab, path: str) -> int | None:
    connection = http.client.HTTPConnection(lab.loopback, REGISTRY_PUSH_PORT, timeout=5)
    with suppress(OSError, http.client.HTTPException), closing(connection):
        connection.request("HEAD", path, headers={"Accept": ACCEPT})
        return connection.getresponse().status
    return None
