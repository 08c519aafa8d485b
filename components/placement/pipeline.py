"""Decides where each service may run, in the steps of :func:`place`. Does no I/O.

A service starts with the constraints of its compose file, and the steps only add to them. Swarm
chooses among the phones that meet all constraints. Two rules are elsewhere: ``compose/storage.py``
finds the data that is on one phone only, and ``storage/volumes/choosing.py``
chooses each volume's phone.
"""

import zlib
from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass, replace

from components.compose import Service, StackSpec, image_volumes, storage
from components.compose.folders.data_folders import is_release
from components.compose.identifiers import (
    GUARD_PORTS,
    LEAVES_VOLUME_LABEL,
    ONE_TASK_LABEL,
    ONE_WRITER_LABEL,
    PHONE_LABEL,
)
from components.compose.keys.labels import is_on
from components.compose.model import services_by_name
from components.config.model import Routing

from . import shared_data
from .connections import keep_connections
from .constraints import names_one_phone


@dataclass(frozen=True, kw_only=True)
class Ingress:
    """How requests reach the published ports of a lab."""

    routing: Routing = "mesh"
    """``host`` is for kernels without ip_vs, which virtual IPs and the routing mesh need."""
    entry_phone: str = ""
    """The phone whose address browsers use."""
    entry_moves: bool = False
    """The lab has a floating address, so any manager may become the ingress phone."""


def place(
    stacks: Mapping[str, StackSpec],
    ingress: Ingress,
    *,
    proxied: Container[str] = (),
    reserved_ports: Iterable[int] = (),
) -> dict[str, StackSpec]:
    """Returns the stacks with the constraints, port modes and guard ports that cloudlet adds.

    A guard port is an unused host port that keeps two tasks of a service off one phone. It is never
    in ``reserved_ports``. ``proxied`` names the services that only the HTTPS proxy exposes.
    """
    if ingress.routing == "mesh":
        stacks = {name: keep_connections(stack) for name, stack in stacks.items()}
    stacks = {name: _free_host_ports_first(stack) for name, stack in stacks.items()}
    services = _by_swarm_name(stacks)
    for name, service in services.items():
        placed = service
        if ingress.routing == "host":
            placed = _route_on_host(placed, ingress)
            if name in proxied:
                placed = _keep_on_entry_phone(placed, ingress)
        services[name] = _pin_to_data(placed, service.placement.constraints)
    return add_guards(_with_services(stacks, services), reserved_ports)


def tie_to_data(stack: StackSpec) -> StackSpec:
    """Returns the stack after steps 3 and 4 alone, which leave its ports and constraints."""
    services = {
        key: _pin_to_data(service, service.placement.constraints)
        for key, service in stack.services.items()
    }
    return add_guards({stack.name: replace(stack, services=services)})[stack.name]


def _free_host_ports_first(stack: StackSpec) -> StackSpec:
    """Replaces ``start-first`` for each service with a fixed host port. On the same phone, the new
    task would wait forever for the old task's port."""
    services, notes = dict(stack.services), list(stack.notes)
    for key, service in stack.services.items():
        if storage.has_host_port(service) and _starts_first(service):
            services[key] = _stop_first(service)
            notes.append(
                f"stacks.{stack.name}: services.{key}: uses order: stop-first instead of "
                "start-first, because its old and its new task cannot share a port with mode: host"
            )
    return replace(stack, services=services, notes=tuple(notes))


def _starts_first(service: Service) -> bool:
    return "start-first" in (service.update.order, service.rollback.order)


def _stop_first(service: Service) -> Service:
    return replace(
        service,
        update=replace(service.update, order="stop-first"),
        rollback=replace(service.rollback, order="stop-first"),
    )


# Step 1: with `routing: host`, a service with ports runs where the requests arrive.


def _route_on_host(service: Service, ingress: Ingress) -> Service:
    service = replace(service, endpoint_mode="dnsrr")
    if not service.ports:
        return service
    ports = tuple(replace(port, mode="host") for port in service.ports)
    service = _stop_first(replace(service, ports=ports))
    if service.mode != "replicated":
        return service
    if not ingress.entry_moves or not service.replicas or has_data(_with_shared_mounts(service)):
        return _constrain(service, _on_phone(ingress.entry_phone))
    if not is_single_task(service):
        service = replace(image_volumes.without_slots(service), mode="global")
    return _constrain(service, "node.role == manager")


def _with_shared_mounts(service: Service) -> Service:
    """Leaves out the volumes of which each replica has its own, as each manager then can."""
    if service.replicas == 1 or is_single_task(service):
        return service
    mounts = (mount for mount in service.mounts if not storage.is_image_volume(service, mount))
    return replace(service, mounts=tuple(mounts))


def has_data(service: Service) -> bool:
    """Returns whether the service has a volume, or writes to a bind mount. If so, host routing must
    not run it on every manager: each task would have its own data, or all would write to the same
    remote volume."""
    volumes = (mount.source for mount in service.mounts if mount.type == "volume")
    return not all(map(is_release, volumes)) or bool(storage.folders_to_pin(service))


def is_single_task(service: Service) -> bool:
    """Returns whether a label of the service forbids running two of its tasks at once."""
    return is_on(service.labels, ONE_TASK_LABEL)


# Step 2: behind the proxy, a service has no ports that keep it on the ingress phone. It stays there
# if it writes data outside of the volumes of step 3, such as a bind mount.


def _keep_on_entry_phone(service: Service, ingress: Ingress) -> Service:
    unpinned = {*storage.writable_sources(service)} - {*storage.volumes_to_pin(service)}
    if unpinned and storage.needs_its_data(service) and service.replicas == 1:
        return _constrain(service, _on_phone(ingress.entry_phone))
    return service


# Step 3: a service with a local volume runs on the phone that stores it. Each of `pinned_volumes`
# becomes the constraint `node.labels.cloudlet.volume.NAME == true`; only that phone has the label.
# Without a volume, `pinned_folders` become one such constraint, unless the file names the phone.


def _pin_to_data(service: Service, written_constraints: Iterable[str]) -> Service:
    has_named = any(mount.type == "volume" and mount.source for mount in service.mounts)
    if has_named and not any(map(storage.is_local_data, service.mounts)):
        # drain_phones.sh keeps every other service with a volume on its phone.
        return replace(service, labels={LEAVES_VOLUME_LABEL: "yes", **service.labels})
    volumes = storage.volumes_to_pin(service)
    is_placed = volumes or any(map(names_one_phone, written_constraints))
    folders = () if is_placed else storage.folders_to_pin(service)
    return replace(service, pinned_volumes=volumes, pinned_folders=folders)


# Step 4: a new task starts on local data only after the old task has ended. When a phone returns to
# the wifi, Swarm stops the old task and starts the new one at the same time. But it never gives one
# host port to two tasks. So the service publishes a "guard port", on which nothing listens
# (components/placement/README.md).


def add_guards(
    stacks: Mapping[str, StackSpec], reserved_ports: Iterable[int] = ()
) -> dict[str, StackSpec]:
    """Adds an unused host port to each service whose tasks must never run together on one phone."""
    stacks = {name: _stop_writers_first(stack) for name, stack in stacks.items()}
    services = _by_swarm_name(stacks)
    taken = {*reserved_ports}
    for service in services.values():
        taken.add(service.guard_port)
        taken.update(n for port in service.ports for n in (port.published, port.target) if n)
    for name, service in sorted(services.items()):
        if needs_guard(service) and not tasks_overlap(service) and not service.guard_port:
            services[name] = replace(service, guard_port=_free_port(name, taken))
            taken.add(services[name].guard_port)
    return _with_services(stacks, services)


def _stop_writers_first(stack: StackSpec) -> StackSpec:
    """Replaces ``start-first`` for each service whose old task would still write its data."""
    services, notes = dict(stack.services), list(stack.notes)
    for key, service in stack.services.items():
        if needs_guard(service) and _starts_first(service) and shared_data.sources(service, stack):
            services[key] = _stop_first(service)
            notes.append(
                f"stacks.{stack.name}: services.{key}: uses order: stop-first instead of "
                "start-first, because its old and its new task would write the same files; if it "
                f'is made for that, write {ONE_WRITER_LABEL}: "false" under deploy.labels'
            )
    return replace(stack, services=services, notes=tuple(notes))


def needs_guard(service: Service) -> bool:
    """Returns whether the service needs a single writer for its local data, but has no host port
    that would keep a second task off the same phone."""
    return wants_one_writer(service) and not storage.has_host_port(service)


def wants_one_writer(service: Service) -> bool:
    """Returns whether the service writes local data, and no label allows a second writer."""
    is_wanted = is_on(service.labels, ONE_WRITER_LABEL, default=True)
    return is_wanted and bool(storage.writable_sources(service))


def tasks_overlap(service: Service) -> bool:
    """Returns whether the compose file requests two tasks on one phone. The second would never
    start if cloudlet added a host port to keep tasks apart (a guard port)."""
    return storage.shares_a_phone(service) or _starts_first(service)


def _free_port(service: str, taken: Container[int]) -> int:
    """Returns an unused host port. It is derived from the service's name to stay the same in each
    run, because changing the port would restart the service."""
    first, count = zlib.crc32(service.encode()), len(GUARD_PORTS)
    ports = (GUARD_PORTS[(first + step) % count] for step in range(count))
    # If the stacks publish the whole range, Swarm's error names the conflicting port.
    return next((port for port in ports if port not in taken), GUARD_PORTS[first % count])


def _on_phone(phone: str) -> str:
    return f"node.labels.{PHONE_LABEL} == {phone}"


def _constrain(service: Service, constraint: str) -> Service:
    constraints = (*service.placement.constraints, constraint)
    return replace(service, placement=replace(service.placement, constraints=constraints))


def _by_swarm_name(stacks: Mapping[str, StackSpec]) -> dict[str, Service]:
    return {name: service for name, (_, service) in services_by_name(stacks).items()}


def _with_services(
    stacks: Mapping[str, StackSpec], services: Mapping[str, Service]
) -> dict[str, StackSpec]:
    return {
        name: replace(
            stack, services={key: services[f"{stack.name}_{key}"] for key in stack.services}
        )
        for name, stack in stacks.items()
    }
