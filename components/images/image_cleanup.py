"""Marks a stack's images on the phones as managed by cloudlet, and removes unused ones later.

When a stack's images change, Pulumi replaces the ``ImageCleanup`` resource. Deleting the old one
prunes the images. Pulumi deletes it only after updating or removing the services that used them.
"""

from collections.abc import Iterator
from contextlib import suppress

from pulumi.dynamic import CreateResult, DiffResult, Resource

from components.compose import Placement
from components.compose.storage import strip_home_constraints
from components.dynamic import Provider, echo_once
from components.dynamic.props import SwarmProps
from components.placement.constraints import Node, candidates
from components.remote.host_cache import host_of
from components.remote.logins import connect
from components.remote.parallel import map_all
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import manager_of, name_of
from components.remote.swarm_objects import NodeObject, ServiceObject
from components.services.specs.docker_spec import constraints_of


class _Props(SwarmProps):
    stack: str
    digests: list[str]


class ImageCleanupProvider(Provider):
    """On create, adds a stack's images to each phone's list of images that cloudlet manages. On
    delete, removes listed images that no service needs. Skips phones that Swarm reports as down."""

    delete_undoes_create = False

    def diff(self, _id: str, _olds: _Props, _news: _Props) -> DiffResult:
        if changes := _olds["digests"] != _news["digests"]:
            echo_once(f"{_id}: the phones remove images that no service needs any more")
        return DiffResult(changes, ["digests"] if changes else [], delete_before_replace=False)

    def create(self, props: _Props) -> CreateResult:
        with manager_of(props) as manager:
            nodes = dict(_phones(manager.get("/nodes")))
        map_all(lambda host: run(host, "claim", props["stack"], *props["digests"]), nodes)
        return CreateResult(props["stack"], dict(props))

    def delete(self, _id: str, _props: _Props) -> None:
        with suppress(PhoneError), manager_of(_props) as manager:
            services = manager.get("/services")
            nodes = dict(_phones(manager.get("/nodes")))
            map_all(lambda host: run(host, "remove", *_needed(services, nodes[host])), nodes)


class ImageCleanup(Resource, module="cloudlet", name="ImageCleanup"):
    """The resource that prunes a stack's unused images. The stack's services must depend on it."""


def run(host: Host, *arguments: str) -> None:
    """Runs the script ``images.sh`` on the phone. Ignores failures: they only leave old images."""
    with suppress(PhoneError), connect(host) as session:
        run_script(session, "images.sh", *arguments)


def _phones(nodes: list[NodeObject]) -> Iterator[tuple[Host, Node]]:
    for node in nodes:
        if (host := host_of(name_of(node))) and node["Status"]["State"] != "down":
            yield (
                host,
                Node(name=host.name, role=node["Spec"]["Role"], labels=node["Spec"]["Labels"]),
            )


def _needed(services: list[ServiceObject], node: Node) -> Iterator[str]:
    """Yields the image digests that the node may need, also after a rollback or a volume move."""
    for spec in (
        spec
        for service in services
        for spec in (service["Spec"], service.get("PreviousSpec"))
        if spec
    ):
        constraints = strip_home_constraints(constraints_of(spec))
        if candidates(Placement(constraints=constraints), [node]) != []:
            yield spec["TaskTemplate"]["ContainerSpec"]["Image"].partition("@")[2]
