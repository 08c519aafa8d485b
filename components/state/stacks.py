"""The records of a stack's resources. Does no I/O."""

import json
from typing import Any, Final

from components.compose.identifiers import NAMESPACE_LABEL
from components.compose.storage import is_written_data
from components.remote.sent_mounts import as_mount

from .raw import SECRET, Always, Maybe, at, dynamic
from .records import Props, Record

# The types of pulumi-docker, with their kinds as in the paths of Docker's API.
_KINDS: Final = {
    "docker:index/service:Service": "services",
    "docker:index/network:Network": "networks",
    "docker:index/secret:Secret": "secrets",
    "docker:index/serviceConfig:ServiceConfig": "configs",
}


class DeployedStack(Record):
    """A Docker stack: its ``Compatibility``, which is saved before the stack changes. Its
    ``parent`` is that of all the stack's resources."""

    TYPES = (dynamic("Compatibility"),)

    name = Always[str]("inputs.stack")
    noted = Maybe[str]("inputs.noted")
    ledger = Maybe[Props]("inputs.ledger")
    endangered_networks = Maybe[list[str]]("inputs.endangered_networks")
    _services = Maybe[dict[str, Props]]("inputs.services")

    @property
    def services(self) -> dict[str, Props]:
        """What is known of each service's image, by the service's name in Swarm."""
        return {f"{self.name}_{key}": image for key, image in (self._services or {}).items()}


class StackComponent(Record):
    """A ``Stack``. Only one that has keyword arguments records its ``source``."""

    TYPES = ("cloudlet:index:Stack",)

    source = Maybe[Props]("outputs.source")
    paths = Maybe[str]("outputs.source.paths")
    # Only without ``paths``. A value is None if the state has only the variable's name.
    variables = Maybe[dict[str, str | None]]("outputs.source.variables")


class ServiceRecord(Record):
    """A service's rollout or its ``Drain``. A job has no ``service_id``."""

    TYPES = (dynamic("Drain"), dynamic("Rollout"))

    kind = "services"
    name = Always[str]("inputs.service")
    service_id = Maybe[str]("inputs.service_id")
    # A job has one after its first rollout.
    docker_id = Maybe[str]("outputs.docker_id")
    claims = Maybe[Props]("inputs.claims")


class DeployedDrain(ServiceRecord):
    """A service whose rollout has begun."""

    TYPES = (dynamic("Drain"),)

    predecessors = Maybe[dict[str, str]]("inputs.predecessors")


class DeployedService(ServiceRecord):
    """A service as of its last successful rollout. A global one has -1 ``replicas``."""

    TYPES = (dynamic("Rollout"),)

    replicas = Maybe[float]("inputs.replicas")
    spec = Maybe[Any]("inputs.spec")
    labels = Maybe[Props]("inputs.spec.Labels")
    container = Maybe[Props]("inputs.spec.TaskTemplate.ContainerSpec")
    image = Maybe[str]("inputs.spec.TaskTemplate.ContainerSpec.Image")
    environment = Maybe[list[str]]("inputs.spec.TaskTemplate.ContainerSpec.Env")
    networks = Maybe[list[str]]("inputs.legend.networks")
    subnets = Maybe[dict[str, list[str]]]("inputs.subnets")
    file_digest = Maybe[str]("inputs.file_digest")
    storage = Maybe[Props]("inputs.storage")
    folders = Maybe[dict[str, Props]]("inputs.storage.folders")
    # By volume, for a service without ``storage``. The mark is empty unless the volume is a mirror.
    inferred_marks = Maybe[dict[str, str]]("inputs.inferred_marks")
    attempt = Maybe[str]("outputs.attempt")
    _compose_volumes = Maybe[Props]("inputs.storage.image")
    _file_volumes = Maybe[Props]("inputs.image_volumes")

    @property
    def has_spec(self) -> bool:
        return at(self.resource, "inputs.spec.Name") is not None

    @property
    def is_compose(self) -> bool:
        """Whether it has the input ``storage``, even encrypted, as only under `compose:`."""
        return at(self.resource, "inputs.storage") is not None

    @property
    def may_write_mounts(self) -> bool:
        """Whether it writes data, or its mounts are encrypted."""
        mounts: Any = None if self.container is None else self.container.get("Mounts", [])
        if mounts is None or SECRET in json.dumps(mounts):
            return True
        return any(is_written_data(as_mount(mount)) for mount in mounts)

    @property
    def image_volumes(self) -> Props | None:
        return self._compose_volumes or self._file_volumes


class DockerObject(Record):
    """A service, network, secret or config that has a resource of its own."""

    TYPES = (*_KINDS, dynamic("TakenOver"), dynamic("TemplatedContent"))

    docker_id = Always[str]("id")
    mark = Maybe[str]("inputs.mark")
    data = Maybe[str]("inputs.data")
    driver = Maybe[str]("inputs.driver")
    _name = Maybe[str]("inputs.name")
    _kind = Always[str]("inputs.kind")
    _subnets = Maybe[list[Any]]("inputs.subnets")
    _pools = Maybe[list[Props]]("inputs.ipamConfigs")

    @property
    def name(self) -> str:
        """Its name in Docker. If that is encrypted, its URN, which is the name of no object."""
        return self._name or self.urn

    @property
    def kind(self) -> str:
        return _KINDS.get(self.type_name) or self._kind

    @property
    def is_adopted(self) -> bool:
        return self.noun == "TakenOver"

    @property
    def content_name(self) -> str | None:
        """The readable name of a secret or config whose data the state has."""
        return None if at(self.resource, "inputs.data") is None else self._name

    @property
    def is_cloudlets(self) -> bool:
        """False for an object that the user's program has made the child of a ``Stack``."""
        labels = at(self.resource, "inputs.labels")
        is_encrypted = isinstance(labels, dict)
        return self.type_name not in _KINDS or is_encrypted or NAMESPACE_LABEL in f"{labels}"

    @property
    def subnets(self) -> tuple[str, ...]:
        """An overlay network's subnets, unless Swarm has chosen them."""
        if self.driver not in (None, "overlay"):
            return ()
        subnets = [*(self._subnets or ()), *(pool.get("subnet") for pool in self._pools or ())]
        return tuple(subnet for subnet in subnets if isinstance(subnet, str) and "/" in subnet)


class DockerService(Record):
    """A service of pulumi-docker. It may be the user's own, whose name Pulumi has chosen."""

    TYPES = ("docker:index/service:Service",)

    name = Maybe[str]("outputs.name")


class DeployedExternal(Record):
    """An object that a stack uses, but does not create."""

    TYPES = (dynamic("External"),)

    kind = Always[str]("inputs.kind")
    name = Always[str]("inputs.object")
    docker_id = Maybe[str]("outputs.docker_id")


class DeployedSharedObject(Record):
    """Deletes the object with its id, once no stack uses that."""

    TYPES = (dynamic("SharedObject"),)


class DeployedFixedNames(Record):
    """A stack's secrets and configs whose names have no hash, as KIND/NAME."""

    TYPES = (dynamic("FixedNames"),)

    contents = Maybe[Props]("inputs.contents")


class DeployedImage(Record):
    """An image that `up` has looked up. ``key`` is its place: ``stacks.S: services.N.image``."""

    TYPES = (dynamic("Image"),)

    key = Maybe[str]("inputs.key")
    # Pulumi saves the outputs only with a change.
    looked_up_for = Maybe[str]("outputs.key")
    reference = Maybe[str]("outputs.reference")


class DeployedBuild(Record):
    """An image that `up` has built. A rebuild needs all ``settings`` of that build."""

    TYPES = (dynamic("BuiltImage"),)

    stack = Always[str]("outputs.stack")
    service = Always[str]("outputs.service")
    settings = Always[Any]("outputs")
