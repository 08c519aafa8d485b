"""Lists the public images that the lab has, and the stand-in for each."""

from dataclasses import dataclass, field
from pathlib import Path

from cloudlet.shipped_files import TEMPLATE

HERE = Path(__file__).parent
SHOP = TEMPLATE / "stacks" / "shop"
PORTAINER_TAG = "2.45.6"


@dataclass(frozen=True, kw_only=True)
class GoImage:
    """One static program out of a Go module and nothing else. `folder` is the module.

    It has no health check, because the public images have none, and `up` waits differently then.
    """

    reference: str
    folder: Path
    entrypoint: tuple[str, ...]
    ports: tuple[int, ...] = ()
    # GOMEMLIMIT leaves room below the memory limits of the stacks' files.
    environment: dict[str, str] = field(default_factory=dict[str, str])
    user: str = ""
    volumes: tuple[str, ...] = ()
    # Where the public image can be pulled but has no build for most machines.
    only_on: str = ""


@dataclass(frozen=True, kw_only=True)
class DebianImage:
    """Built with Docker from the folder's Dockerfile, out of Debian's packages."""

    reference: str
    folder: Path
    # The Dockerfile's ARG PACKAGE, if it serves several images.
    package: str = ""
    # Whether the Dockerfile copies this computer's Go.
    with_go: bool = False


@dataclass(frozen=True, kw_only=True)
class PackedImage:
    """What the folder's pack.sh, run in Debian, writes to its standard output as a tar."""

    reference: str
    folder: Path
    command: tuple[str, ...]


@dataclass(frozen=True, kw_only=True)
class BaseImage:
    """What the lab's own images are built on. Stacks build on it, too."""

    reference: str


Image = GoImage | DebianImage | PackedImage | BaseImage


def _coffee(service: str, *, memory: str, ports: tuple[int, ...] = ()) -> GoImage:
    return GoImage(
        reference=f"docker.io/juangonzalout/go-coffeeshop-{service}:latest",
        folder=SHOP,
        entrypoint=("/coffee", service),
        ports=ports,
        environment={"GOMEMLIMIT": memory},
        user="65534:65534",
        only_on="arm",
    )


def _prometheus(name: str, *, package: str) -> DebianImage:
    return DebianImage(
        reference=f"docker.io/prom/{name}", folder=HERE / "prometheus", package=package
    )


IMAGES: tuple[Image, ...] = (
    BaseImage(reference="docker.io/library/debian:trixie-slim"),
    DebianImage(reference="docker.io/library/postgres:14-alpine", folder=HERE / "postgres"),
    DebianImage(
        reference="docker.io/library/rabbitmq:3.11-management-alpine", folder=HERE / "rabbitmq"
    ),
    DebianImage(reference="docker.io/library/registry:3", folder=HERE.parent / "registry_image"),
    PackedImage(reference="docker.io/library/busybox:1", folder=HERE / "busybox", command=("sh",)),
    _coffee("product", memory="32MiB", ports=(5001,)),
    _coffee("counter", memory="96MiB", ports=(5002,)),
    _coffee("barista", memory="32MiB"),
    _coffee("kitchen", memory="32MiB"),
    _coffee("proxy", memory="64MiB", ports=(5000,)),
    _coffee("web", memory="32MiB", ports=(8888,)),
    GoImage(
        reference=f"docker.io/portainer/agent:{PORTAINER_TAG}",
        folder=HERE / "portainer",
        entrypoint=("/portainer", "agent"),
        ports=(9001,),
        environment={"GOMEMLIMIT": "32MiB"},
    ),
    GoImage(
        reference=f"docker.io/portainer/portainer-ce:{PORTAINER_TAG}",
        folder=HERE / "portainer",
        entrypoint=("/portainer", "server"),
        ports=(8000, 9000, 9443),
        environment={"GOMEMLIMIT": "64MiB"},
        volumes=("/data",),
    ),
    _prometheus("node-exporter:v1.13.1", package="prometheus-node-exporter"),
    _prometheus("prometheus:v3.13.7", package="prometheus"),
    _prometheus("alertmanager:v0.35.1", package="prometheus-alertmanager"),
)
# Large, so a lab gets it only if a Dockerfile of its stacks names it.
GOLANG = DebianImage(
    reference="docker.io/library/golang:1.27-alpine", folder=HERE / "golang", with_go=True
)
