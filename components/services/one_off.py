"""Describes the Swarm service that carries a one-off container of `run`. Does no I/O.

Swarm gives secrets and networks only to tasks, so the container is one
(components/placement/README.md). :mod:`command_start` has the way in which its command starts.
"""

import posixpath
from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass

from components.compose import slots, storage
from components.compose.identifiers import (
    GUARD_PORTS,
    LONGEST_SERVICE,
    NOWHERE,
    ONE_OFF_LABEL,
    ONE_WRITER_LABEL,
)
from components.compose.keys.labels import is_on
from components.remote.sent_mounts import as_mount
from components.remote.swarm_objects import MountSpec, PortSpec, ServiceSpec

from . import command_start
from .specs.disk_marks import sent_mounts
from .specs.docker_spec import constraints_of

# The container ends, and its service is removed, after so long without a line from the client.
LEASE_SECONDS = 60
_TOOLS = "/.cloudlet"
# Marks the carrier that keeps a service off its data. That service may have no guard port.
_WRITER_LABEL = "cloudlet.one-off.writer"


@dataclass(frozen=True, kw_only=True)
class OneOff:
    """What the user asks for. As in Compose, ``command`` replaces the service's command, and an
    ``entrypoint``, even an empty one, replaces its entrypoint and drops its command. The values of
    ``variables`` may be secrets."""

    command: Sequence[str] = ()
    entrypoint: Sequence[str] | None = None
    user: str = ""
    workdir: str = ""
    variables: Mapping[str, str] = frozendict()
    phone: str = ""
    read_only: bool = False


def name_for(service: str, token: str) -> str:
    """Names the carrier. The service's name comes last, as Docker's filters match prefixes."""
    return f"run-{token}-{service}"[:LONGEST_SERVICE].rstrip("_-")


def _shared_mounts(spec: ServiceSpec) -> list[MountSpec]:
    """Each slot has its task, so the container gets an anonymous volume there, as under Compose."""
    return [mount for mount in sent_mounts(spec) if not slots.first_of(mount.get("Source", ""))]


def written_data(spec: ServiceSpec) -> list[MountSpec]:
    """Returns the mounts through which a service, and a one-off container of it, write to their
    phone's disk."""
    written = (mount for mount in _shared_mounts(spec) if not mount.get("ReadOnly"))
    return [mount for mount in written if storage.is_local_data(as_mount(mount))]


def written_sources(spec: ServiceSpec) -> set[str]:
    """Returns the names or paths of the :func:`written_data`."""
    return {mount.get("Source", "") for mount in written_data(spec)}


def must_be_alone(spec: ServiceSpec, asked: OneOff) -> bool:
    """Returns whether the container and a task of the service must not run on one phone."""
    wants_one_writer = is_on(spec.get("Labels") or {}, ONE_WRITER_LABEL, default=True)
    return wants_one_writer and bool(written_data(spec)) and not asked.read_only


def guard_of(spec: ServiceSpec) -> list[PortSpec]:
    """Returns the host port that keeps the service's tasks apart, if it has one. That may be a real
    port, so it leads to one on which nothing listens."""
    ports = (spec.get("EndpointSpec") or {}).get("Ports") or ()
    fixed = [port for port in ports if port["PublishMode"] == "host" and port.get("PublishedPort")]
    return [{**port, "TargetPort": GUARD_PORTS[-1]} for port in fixed[:1]]


def is_sole_writer(spec: ServiceSpec) -> bool:
    """Returns whether this is a carrier that keeps a service off its data."""
    return _WRITER_LABEL in (spec.get("Labels") or {})


def placement_of(spec: ServiceSpec) -> list[str]:
    """Returns the service's constraints, without the one that keeps it stopped."""
    return [constraint for constraint in constraints_of(spec) if constraint != NOWHERE]


def carrier(
    service: ServiceSpec,
    asked: OneOff,
    *,
    name: str,
    node: str,
    busybox: Sequence[str],
    terminal: bool,
) -> ServiceSpec:
    """Returns the spec of the service that waits on ``node``. ``busybox`` has the paths of that
    phone's BusyBox and its libraries.

    It has no alias, route or stack, so it gets no traffic, and no command takes it for a stack's.
    """
    spec, is_alone = deepcopy(service), must_be_alone(service, asked)
    if asked.read_only:
        for mount in written_data(spec):
            mount["ReadOnly"] = True
    task, label = spec["TaskTemplate"], {ONE_OFF_LABEL: service["Name"]}
    container = task["ContainerSpec"]
    container["Mounts"] = [
        *_shared_mounts(spec),
        *(
            MountSpec(Type="bind", Source=path, Target=_tool(path), ReadOnly=True)
            for path in busybox
        ),
        MountSpec(Type="tmpfs", Target=command_start.START_FOLDER),
    ]
    container["Labels"] = dict(label)
    container["Command"] = busybox_words(busybox)
    container["Args"] = ["sh", "-c", command_start.waiting_text(LEASE_SECONDS, terminal=terminal)]
    container["User"] = asked.user or container.get("User", "")
    container["Dir"] = asked.workdir or container.get("Dir", "")
    container["Healthcheck"] = {"Test": ["NONE"]}
    container["OpenStdin"], container["TTY"] = True, terminal
    if asked.entrypoint is not None and not asked.entrypoint:
        # No entrypoint needs to be process 1, where a plain command would ignore Ctrl-C.
        container["Init"] = True
    if not is_alone:
        # Docker's DNS would answer a hostname with both containers. Only a writer needs it, as data
        # may be stored under it, like RabbitMQ's.
        container.pop("Hostname", None)
    task["Networks"] = [{**network, "Aliases": []} for network in task.get("Networks") or ()]
    task["RestartPolicy"] = {"Condition": "none"}
    # The output may be a dump or a secret, which must not stay on the phone.
    task["LogDriver"] = {"Name": "none"}
    # The phone may have no room for a second reservation.
    task.get("Resources", {}).pop("Reservations", None)
    # With the volumes' constraints, Swarm stops the container if a failover takes the data away.
    task.setdefault("Placement", {})["Constraints"] = [*placement_of(spec), f"node.id == {node}"]
    # Swarm schedules global tasks first, so this one gets the guard port before the service does.
    return ServiceSpec(
        Name=name,
        Labels=label | ({_WRITER_LABEL: "true"} if is_alone else {}),
        Mode={"Global": {}},
        TaskTemplate=task,
        EndpointSpec={"Mode": "dnsrr", "Ports": guard_of(service) if is_alone else []},
    )


def _tool(path: str) -> str:
    return f"{_TOOLS}/{posixpath.basename(path)}"


def busybox_words(busybox: Sequence[str]) -> list[str]:
    """Returns the words that run the phone's BusyBox in the container, with its own loader and
    libraries, not the image's."""
    program, *libraries = map(_tool, busybox)
    loader = next((file for file in libraries if file.startswith(f"{_TOOLS}/ld-")), None)
    if not loader:
        return [program]
    # A library's file may not have the name by which the loader would look for it.
    others = " ".join(file for file in libraries if file != loader)
    return [loader, "--library-path", _TOOLS, "--preload", others, program]


def words_of(
    service: ServiceSpec,
    asked: OneOff,
    *,
    image_entrypoint: Sequence[str],
    image_command: Sequence[str],
) -> list[str]:
    """Returns the entrypoint and the command, as Compose chooses them. They may have a secret."""
    if asked.entrypoint is not None:
        return [*asked.entrypoint, *asked.command]
    own = service["TaskTemplate"]["ContainerSpec"]
    command = asked.command or own.get("Args") or ()
    if entrypoint := own.get("Command"):
        # One empty word means "no entrypoint".
        return [*(entrypoint if entrypoint != [""] else ()), *command]
    return [*image_entrypoint, *(command or image_command)]
