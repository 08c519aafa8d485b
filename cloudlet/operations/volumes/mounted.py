"""Finds the volumes of a lab's stacks and the phones that have them, and parses `--volumes`."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from operator import itemgetter
from typing import Any

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import first_answer
from components.compose.folders.data_folders import is_release
from components.compose.identifiers import BACKUP_LABEL, NAMESPACE_LABEL
from components.compose.storage import home_constraint
from components.remote.engine_api import engine
from components.remote.parallel import query_all
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_objects import ServiceObject
from components.services.specs.disk_marks import mounts_of
from components.services.specs.docker_spec import constraints_of, is_remote_mount
from components.storage.volumes import in_swarm, renewal

NONE = "none"
TIMEOUT_SECONDS = 30.0
_SERVICE_LABEL = "com.docker.swarm.service.name"


@dataclass(frozen=True, kw_only=True)
class MountedVolume:
    """A volume that services mount. ``name`` is its full name in Docker.

    ``command``, if set, runs in a container of ``services[0]`` and prints a tar backup of the
    volume. ``everywhere`` is set for a global service, which has a separate volume on each phone.
    ``home`` names the phones with its current data; it is empty if an older cloudlet ran `up`.
    ``is_spread`` is set if cloudlet has named it for replicas that their file spreads over phones.
    """

    name: str
    stack: str
    services: tuple[str, ...]
    constraints: tuple[str, ...] = ()
    command: str = ""
    everywhere: bool = False
    home: tuple[str, ...] = ()
    is_spread: bool = False


@dataclass(frozen=True, kw_only=True)
class PhoneVolume:
    """A volume on one phone. ``containers`` has the service and id of each running container that
    uses it."""

    volume: MountedVolume
    phone: str
    containers: tuple[tuple[str, str], ...] = ()

    @property
    def commander(self) -> str:
        """The container for the volume's backup command; empty without one of the two."""
        if not self.volume.command:
            return ""
        return dict(self.containers).get(self.volume.services[0], "")


@dataclass(frozen=True, kw_only=True)
class VolumeInventory:
    """The volumes in use and their phones. ``unreachable`` has each unreachable phone's error."""

    held: tuple[PhoneVolume, ...]
    used: Mapping[str, MountedVolume]
    unreachable: Mapping[str, str]

    @property
    def missing(self) -> list[str]:
        """The volumes on no reachable phone, including those that were never created."""
        return sorted(self.used.keys() - {copy.volume.name for copy in self.held})


def find(lab: DeployedLab) -> VolumeInventory:
    """Finds the volumes that the lab's services use, and the phones that have them.

    If several phones have a volume, returns only its primary phone or, if it has none, the phones
    where a running container mounts it. Raises OperationError if no manager answers.
    """
    used = mounted_volumes(lab)
    answers = query_all(partial(volumes_on, used=used), lab.hosts, TIMEOUT_SECONDS)
    held = [
        copy for answer in answers.values() if not isinstance(answer, PhoneError) for copy in answer
    ]
    held = [copy for copy in held if copy.phone in copy.volume.home or not copy.volume.home]
    in_use = {copy.volume.name for copy in held if copy.containers}
    return VolumeInventory(
        held=tuple(copy for copy in held if copy.containers or copy.volume.name not in in_use),
        used=used,
        unreachable={
            name: str(answer) for name, answer in answers.items() if isinstance(answer, PhoneError)
        },
    )


def mounted_volumes(lab: DeployedLab) -> dict[str, MountedVolume]:
    """Returns the volumes of the swarm's services. Raises OperationError if no manager answers."""
    return first_answer(lab.managers, _mounted_volumes, TIMEOUT_SECONDS, "list the volumes")[1]


def _mounted_volumes(manager: Host, seconds: float) -> dict[str, MountedVolume]:
    with engine(manager, seconds) as client:
        used, homes = parse(client.get("/services")), in_swarm.homes(client)
    return {
        name: replace(volume, home=tuple(homes.get(name, ())))
        if home_constraint(name) in volume.constraints
        else volume
        for name, volume in used.items()
    }


def parse(services: Iterable[ServiceObject]) -> dict[str, MountedVolume]:
    """Returns the named local volumes in the response of Docker's ``GET /services``. A shared
    volume belongs to the stack that defines it, or else to one that writes to it."""
    users: dict[str, list[tuple[tuple[bool, bool, str], MountedVolume]]] = {}
    for service in services:
        spec = service["Spec"]
        labels: dict[str, str] = spec.get("Labels") or {}
        stack = labels.get(NAMESPACE_LABEL, "")
        has_replicas = spec["Mode"].get("Replicated", {}).get("Replicas", 0) > 1
        own = renewal.anonymous_volumes(spec) if stack and has_replicas else {}
        for mount in mounts_of(spec):
            name = mount.get("Source", "")
            if not stack or mount["Type"] != "volume" or not name or is_remote_mount(mount):
                continue
            if is_release(name):
                continue
            key = BACKUP_LABEL + name.removeprefix(f"{stack}_")
            used = MountedVolume(
                name=name,
                stack=stack,
                services=(spec["Name"],),
                constraints=tuple(constraints_of(spec)),
                command=labels.get(key) or labels.get(BACKUP_LABEL + name, ""),
                everywhere="Global" in spec["Mode"],
                is_spread=name in own and home_constraint(name) not in constraints_of(spec),
            )
            options = mount.get("VolumeOptions") or {}
            is_external = NAMESPACE_LABEL not in (options.get("Labels") or ())
            rank = is_external, bool(mount.get("ReadOnly")), spec["Name"]
            users.setdefault(name, []).append((rank, used))
    return {
        name: _merge([volume for _, volume in sorted(ranked, key=itemgetter(0))])
        for name, ranked in users.items()
    }


def _merge(users: Sequence[MountedVolume]) -> MountedVolume:
    """Returns the first user's view of a volume, with the services and backup command of all."""
    command_first = sorted(users, key=lambda user: not user.command)
    services = tuple(name for user in command_first for name in user.services)
    return replace(users[0], services=services, command=command_first[0].command)


def volumes_on(host: Host, used: Mapping[str, MountedVolume]) -> list[PhoneVolume]:
    """Returns the volumes in ``used`` that exist on the phone. Raises PhoneError if the phone or
    its Docker does not answer."""
    with engine(host, TIMEOUT_SECONDS) as client:
        names = {volume["Name"] for volume in client.get("/volumes")["Volumes"] or ()}
        containers = client.get("/containers/json")
    return [
        PhoneVolume(volume=used[name], phone=host.name, containers=_users(containers, name))
        for name in sorted(names & used.keys())
    ]


def _users(containers: Iterable[Mapping[str, Any]], volume: str) -> tuple[tuple[str, str], ...]:
    return tuple(
        (container["Labels"].get(_SERVICE_LABEL, ""), container["Id"])
        for container in containers
        if any(mount.get("Name") == volume for mount in container["Mounts"])
    )


def select_volumes(words: str, known: Mapping[str, str]) -> set[str]:
    """Returns the volumes that ``words`` names, directly or by their stack; all if it is empty.

    ``known`` has each volume's stack.

    Raises:
        OperationError: there is no such stack or volume.
    """
    given = words.replace(",", " ").split()
    if not given:
        return set(known)
    if given == [NONE]:
        return set()
    if unknown := [word for word in given if word not in {*known, *known.values()}]:
        there = ", ".join(sorted({*known, *known.values()})) or "no volume"
        raise OperationError(
            f"there is no volume, and no stack with volumes, named {', '.join(unknown)}; "
            f"there is {there}"
        )
    return {name for name, stack in known.items() if name in given or stack in given}


def describe_volumes(volumes: Collection[str]) -> str:
    """Returns ``the volume a`` or ``the volumes a, b``."""
    return f"the volume{'s' * (len(volumes) != 1)} {', '.join(sorted(volumes))}"
