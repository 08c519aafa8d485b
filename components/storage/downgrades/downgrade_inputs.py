"""Converts compose services and Swarm service specs for the downgrade check. Does no I/O."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from components.compose import Service, StackSpec, storage
from components.compose.folders.data_folders import is_release
from components.compose.identifiers import IMAGE_LABEL, NAMESPACE_LABEL, OWNER_STOPPED_LABEL
from components.compose.model import ImageVolumes
from components.compose.report import one_line
from components.images.versions import image_lock, tag_versions
from components.images.versions.lock_file import StackLock
from components.placement.constraints import named_phone
from components.remote.sent_mounts import as_mount
from components.remote.swarm_objects import ServiceSpec
from components.services.holds import Hold
from components.services.sending import wants_tasks
from components.services.specs.disk_marks import is_mark, mounts_of
from components.services.specs.docker_spec import constraints_of

from . import data_paths
from .data_paths import DataPath
from .image_history import OTHER_DATA, ImageOrigin, is_same_tag
from .version_model import DeployedService, PlannedService

# See adoption.idle_service.
NO_IMAGE = "none"


def has_data(spec: StackSpec) -> bool:
    """Whether the stack writes anything that outlives a task."""
    return any(_written_data(spec.name, service) for service in own_services(spec).values())


def pinned_data(spec: StackSpec) -> list[str]:
    """Returns the stack's written volumes that have a primary phone."""
    services = own_services(spec).values()
    written = {name for service in services for name in _written_data(spec.name, service)}
    return sorted(name for name in written if not name.startswith(OTHER_DATA))


def own_services(spec: StackSpec) -> dict[str, Service]:
    """Returns the stack's services, except the helpers that only unpack the user's files."""
    return {
        key: service
        for key, service in spec.services.items()
        if not _is_filler(f"{spec.name}_{key}", {one.source: one.target for one in service.mounts})
    }


def declared(specs: Iterable[StackSpec]) -> list[str]:
    """Returns the full Swarm name of each service in the stacks."""
    return [f"{spec.name}_{key}" for spec in specs for key in spec.services]


def planned(spec: StackSpec, images: Mapping[str, str], lock: StackLock) -> list[PlannedService]:
    """Lists the stack's services. ``images`` has the image of each service about to start."""
    services: list[PlannedService] = []
    imports = {
        folder.volume: one_line(folder.path) for folder in spec.data_folders if folder.has_files
    }
    for key, service in own_services(spec).items():
        name = f"{spec.name}_{key}"
        plain = replace(
            described(name, service, images.get(name, "")),
            mounts=_written_data(spec.name, service),
            imports=imports,
            declared=spec.image_volumes.get(key, ImageVolumes()).declared,
        )
        services.append(plain if plain.is_built else _with_origin(plain, service.image, lock))
    return services


def described(name: str, service: Service, image: str) -> PlannedService:
    """Returns what is known of a service without its stack."""
    files = (file.target for file in (*service.configs, *service.secrets))
    phone = named_phone(service.placement.constraints)
    return PlannedService(
        service=name,
        image=image,
        is_built=service.build is not None,
        paths=data_paths.of_mounts(service.mounts, files, phone),
    )


def deployed(
    specs: Iterable[ServiceSpec], pins: Mapping[str, Sequence[str]] = frozendict()
) -> list[DeployedService]:
    """Lists the deployed services, except placeholders and services outside any stack. ``pins``
    has the phones that meet each constraint with which cloudlet keeps a service on its data."""
    services: list[DeployedService] = []
    for spec in specs:
        labels: Mapping[str, str] = spec.get("Labels") or {}
        container = spec["TaskTemplate"].get("ContainerSpec") or {}
        image, stack = container.get("Image", NO_IMAGE), labels.get(NAMESPACE_LABEL)
        mounts = written_volumes(spec)
        if stack and image != NO_IMAGE and not _is_filler(spec["Name"], mounts):
            phones = {phone for one in constraints_of(spec) for phone in pins.get(one, ())}
            service = DeployedService(
                service=spec["Name"],
                stack=stack,
                image="" if Hold.UPDATE in labels else image,
                mounts={**mounts, OTHER_DATA + stack: ""},
                is_running=spec["Mode"].get("Replicated", {}).get("Replicas") != 0,
                paths=paths_in(spec, named_phone(constraints_of(spec))),
                phone=min(phones) if len(phones) == 1 else "",
                is_stopped=OWNER_STOPPED_LABEL in labels and not wants_tasks(spec),
                is_as_written=is_same_tag(labels.get(IMAGE_LABEL, ""), image),
            )
            services.append(service)
    return services


def predecessors(
    spec: StackSpec, specs: Collection[ServiceSpec], declared: Collection[str]
) -> list[str]:
    """Returns the services that were removed from the compose files, and whose volume another
    service of the stack is about to mount. It finds them by their placement constraints."""
    constraints: dict[str, set[str]] = {
        deployed_spec["Name"]: {*constraints_of(deployed_spec)} for deployed_spec in specs
    }
    gained = {
        constraint
        for key, service in spec.services.items()
        for constraint in map(storage.home_constraint, service.pinned_volumes)
        if constraint not in constraints.get(f"{spec.name}_{key}", ())
    }
    return sorted(
        name
        for name, service_constraints in constraints.items()
        if name not in declared and service_constraints & gained
    )


def written_volumes(spec: ServiceSpec) -> dict[str, str]:
    """Returns the mount path of each named volume that a service may write."""
    return {
        mount.get("Source", ""): mount["Target"]
        for mount in mounts_of(spec)
        if mount["Type"] == "volume" and mount.get("Source") and not mount.get("ReadOnly")
    }


def paths_in(spec: ServiceSpec, phone: str = "") -> tuple[DataPath, ...]:
    """Describes the mounts of a service whose constraints name ``phone``."""
    container = spec["TaskTemplate"].get("ContainerSpec") or {}
    contents = (*(container.get("Configs") or ()), *(container.get("Secrets") or ()))
    files = (content["File"]["Name"] for content in contents if "File" in content)
    mounts = (as_mount(mount) for mount in mounts_of(spec) if not is_mark(mount))
    return data_paths.of_mounts(mounts, files, phone)


def is_filler(spec: ServiceSpec) -> bool:
    """Returns whether a service with this spec only unpacks the user's files into a volume."""
    return _is_filler(spec["Name"], written_volumes(spec))


def _is_filler(service: str, mounts: Mapping[str, str]) -> bool:
    """Whether the service is the helper that only unpacks the user's files into a volume."""
    return mounts == {service: "/volume"} or (
        [*mounts.values()] == ["/volume"] and is_release(*mounts)
    )


def _written_data(stack: str, service: Service) -> dict[str, str]:
    target_by_volume: dict[str, str] = {}
    for mount in filter(storage.is_written_data, service.mounts):
        if mount.source in service.pinned_volumes:
            target_by_volume[mount.source] = mount.target
        else:
            target_by_volume[OTHER_DATA + stack] = ""
    return target_by_volume


def _with_origin(service: PlannedService, written: str, lock: StackLock) -> PlannedService:
    if update := lock.last_update:
        old, new = update.old.get(service.service), update.new.get(service.service)
        if old and new and old.digest != new.digest and new.reference() == service.image:
            return replace(
                service, origin=ImageOrigin.UPDATE, update=update.began, replaces=old.reference()
            )
    # The lock file keeps the versions of earlier updates, but not their details.
    if image_lock.find(lock.images, written) and tag_versions.is_lower(written, service.image):
        return replace(service, origin=ImageOrigin.UPDATE)
    return service
