"""Fills the registry from which the phones pull the lab's images.

Its storage is .cloudlet/cache/registry. All labs of a checkout share it, and it stays when they are
removed. If the registry does not have an image, a phone's Docker asks Docker Hub itself.
"""

import http.client
import json
import time
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from cloudlet.simulator import machine_images
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.images import build
from cloudlet.simulator.images.catalogue import SHOP, Image
from cloudlet.simulator.system import STATE, Log
from cloudlet.simulator.topology import REGISTRY_PUSH_PORT, SimulatedLab
from components.images.media_types import ACCEPT

_RECORD = STATE / "cache" / "registry.json"
_HUB = "docker.io/"
_ANSWER_SECONDS = 15
_PUSHES_AT_ONCE = 3


def prepare(docker: DockerCli, log: Log, images: Sequence[Image]) -> None:
    """Builds what `fill` will need. The registry need not run yet."""
    recorded = _recorded()
    if new := [each for each in images if each.reference not in recorded]:
        build(log, docker, new)


def fill(docker: DockerCli, lab: SimulatedLab, log: Log, images: Sequence[Image]) -> None:
    """Fills the registry with the images. It is quick if all are there."""
    wait_until_ready(lab)
    there = _recorded()
    there -= set(missing(lab, there))
    if new := [each for each in images if each.reference not in there]:
        built = build(log, docker, new)
        put(docker, lab, built, log)
        references = sorted({*there, *built})
        _RECORD.write_text(json.dumps({"made_of": _made_of(), "references": references}))


def _recorded() -> set[str]:
    """The images that were put into the registry, if their files have not changed."""
    record = json.loads(_RECORD.read_text()) if _RECORD.exists() else {}
    return set(record["references"]) if record.get("made_of") == _made_of() else set()


def _made_of() -> str:
    return "".join(map(machine_images.fingerprint, (machine_images.HERE / "images", SHOP)))


def put(docker: DockerCli, lab: SimulatedLab, images: Mapping[str, str], log: Log) -> None:
    """Puts local images, by their public reference, into the registry. Raises LabError."""

    def push(reference: str) -> None:
        log(f"registry: {reference}")
        pushed = f"{lab.push_host}/{mirror_name(reference)}"
        docker.run("tag", images[reference], pushed)
        docker.run("push", "--quiet", pushed)
        docker.run("rmi", pushed)

    # The first image is the base of the next ones, which then need not send its layer.
    references = list(images)
    with ThreadPoolExecutor(_PUSHES_AT_ONCE) as pool:
        for together in (references[:1], references[1:]):
            list(pool.map(push, together))
    if left := missing(lab, images):
        raise LabError(f"the registry lacks {', '.join(left)} after the push")


def missing(lab: SimulatedLab, references: Iterable[str]) -> list[str]:
    """The images that the registry does not have."""
    return [each for each in references if not _holds(lab, mirror_name(each))]


def mirror_name(reference: str) -> str:
    """The name of an image in a mirror of Docker Hub: docker.io/library/x:1 is library/x:1."""
    if not reference.startswith(_HUB):
        raise LabError(
            f"{reference}: the lab's mirror has only images of docker.io; correct the name in "
            "simulator/images/catalogue.py"
        )
    name, _, tag = reference.removeprefix(_HUB).partition(":")
    return f"{name if '/' in name else f'library/{name}'}:{tag or 'latest'}"


def remove_images(docker: DockerCli, log: Log) -> None:
    """Removes every image called cloudlet-lab/..., because these are the lab's own."""
    listed = docker.run(
        "image", "ls", "--format={{.Repository}}:{{.Tag}}", "--filter=reference=cloudlet-lab/*"
    )
    names = [name for name in listed.split() if not name.endswith(":<none>")]
    if names:
        log(f"removing {len(names)} images of the lab (what the next `up` needs is in .cloudlet)")
        docker.run("rmi", "--force", *names)


def _holds(lab: SimulatedLab, name: str) -> bool:
    repository, tag = name.rsplit(":", 1)
    return _head(lab, f"/v2/{repository}/manifests/{tag}") == http.client.OK


def wait_until_ready(lab: SimulatedLab) -> None:
    """Docker accepts connections to the port before the registry listens. Raises LabError."""
    deadline = time.monotonic() + _ANSWER_SECONDS
    while _head(lab, "/v2/") != http.client.OK:
        if time.monotonic() > deadline:
            raise LabError(
                f"the registry at {lab.push_host} does not answer; see docker logs {lab.registry}"
            )
        time.sleep(0.1)


def _head(lab: SimulatedLab, path: str) -> int | None:
    connection = http.client.HTTPConnection(lab.loopback, REGISTRY_PUSH_PORT, timeout=5)
    try:
        connection.request("HEAD", path, headers={"Accept": ACCEPT})
        return connection.getresponse().status
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()
