"""Stops the services of an update, and starts them again, in their present or their old form."""

from collections.abc import Callable, Collection, Iterator, Mapping
from copy import deepcopy
from functools import partial
from graphlib import TopologicalSorter
from itertools import product

from components.base.polling import poll
from components.compose.identifiers import OWNER_STOPPED_LABEL, ROLLED_BACK_LABEL
from components.images.versions.image_lock import Locked
from components.remote.engine_api import Engine
from components.remote.swarm_api import inspect_service, update_spec
from components.remote.swarm_objects import PortSpec, ServiceObject, ServiceSpec
from components.services import held_spec, holds, job_runs, jobs, resuming, stopping, task_history
from components.services.activity import busy
from components.services.holds import Hold
from components.services.readiness.convergence import is_done, is_kept_ended
from components.services.readiness.health_checks import declares_health_check
from components.services.readiness.listening import LISTEN_TIMEOUT_SECONDS
from components.services.readiness.port_probe import opened_ports
from components.services.readiness.ports import AwaitedPorts, ContainerPort
from components.services.readiness.waiting import (
    ServiceFailedError,
    Startup,
    progress_of,
    wait_converged,
)
from components.services.sending import update_service, wants_tasks
from components.services.specs.docker_spec import image_of, stack_of
from components.services.specs.drift import changed_keys
from components.storage.downgrades import downgrade_inputs
from components.storage.downgrades.image_history import is_same_image
from components.storage.volumes import in_swarm

from .journal import Journal, OldService

_POLL_SECONDS = 0.5


def members(manager: Engine, stack: str, volumes: Collection[str]) -> dict[str, ServiceObject]:
    """Returns the services that stop for an update of the stack."""
    services = manager.get("/services")
    return {one["Spec"]["Name"]: one for one in services if is_member(one["Spec"], stack, volumes)}


def is_member(spec: ServiceSpec, stack: str, volumes: Collection[str]) -> bool:
    """Returns whether a service is the stack's own, or mounts one of the ``volumes``. A helper that
    only unpacks other files does not count."""
    if in_swarm.mounted(spec, volumes):
        return True
    return stack_of(spec) == stack and not downgrade_inputs.is_filler(spec)


def observe(manager: Engine, stack: str, volumes: Collection[str]) -> dict[str, OldService]:
    """Returns what a rollback must know about the :func:`members`."""
    observed: dict[str, OldService] = {}
    for name, service in members(manager, stack, volumes).items():
        # A service that came with a failed version has that version's image, and so is not old.
        if {ROLLED_BACK_LABEL, Hold.UPDATE} <= {*(service["Spec"].get("Labels") or ())}:
            continue
        progress = progress_of(manager, name, ignores_update=True)
        runs = progress.converged and progress.running > progress.ended + progress.resting
        is_server = runs and not progress.job and not jobs.schedule_of(service["Spec"])
        opened = opened_ports(manager, name) if is_server else None
        observed[name] = OldService(
            id=service["ID"],
            spec=service["Spec"],
            is_serving=is_server,
            has_ended=has_ended(manager, service),
            listened=None if opened is None else [*map(str, sorted(opened))],
        )
    return observed


def versions(stack: str, services: Mapping[str, OldService]) -> dict[str, Locked]:
    """Returns the image of each of the stack's own services, except those that never had one. That
    of a stopped service may never have run, and neither may that which :func:`postpone` has set."""
    specs = (service.spec for service in services.values() if stack_of(service.spec) == stack)
    return {
        spec["Name"]: Locked.of(image_of(spec))
        for spec in specs
        if not is_idle(spec) and OWNER_STOPPED_LABEL not in spec["Labels"]
        if Hold.UPDATE not in holds.of(spec)
    }


def listened(service: OldService) -> frozenset[ContainerPort] | None:
    """Returns the ports of the service's old task; ``None`` if they are unknown."""
    if service.listened is None:
        return None
    parts = (text.partition("/") for text in service.listened)
    return frozenset(ContainerPort(int(port), protocol or "tcp") for port, _, protocol in parts)


def stop(manager: Engine, journal: Journal, spared: Collection[str] = ()) -> None:
    """Stops the :func:`members`, and waits until their containers have ended. It skips completed
    services, which would run again when they are resumed."""
    present = members(manager, journal.stack, journal.update.volumes)
    names = [
        name
        for name, service in present.items()
        if not (name in spared or is_idle(service["Spec"]) or has_ended(manager, service))
    ]
    tasks = {name: manager.get("/tasks", filters={"service": [name]}) for name in names}
    for name in names:
        job_runs.stop(manager, name, partial(holds.begin, hold=Hold.UPDATE))
    for name in names:
        stopping.await_no_tasks(manager, present[name]["Spec"])
        stopping.await_no_containers(manager, present[name]["Spec"], tasks[name])


def held(manager: Engine, journal: Journal) -> list[str]:
    """Returns the services that the update has stopped, and that have not started again."""
    present = members(manager, journal.stack, journal.update.volumes)
    return [name for name, service in present.items() if Hold.UPDATE in holds.of(service["Spec"])]


def staying(manager: Engine, journal: Journal) -> list[str]:
    """Returns the :func:`held` services, except those that the new version no longer has."""
    present = members(manager, journal.stack, journal.update.volumes)
    return [
        name
        for name in held(manager, journal)
        if name in journal.needs or stack_of(present[name]["Spec"]) != journal.stack
    ]


def postpone(manager: Engine, journal: Journal) -> list[str]:
    """Leaves the :func:`held` services that lack their new image to their next rollout, and returns
    them. They get that image, so that no later rollback starts the old one on the new data."""
    present, update = members(manager, journal.stack, journal.update.volumes), journal.update

    def change(spec: ServiceSpec) -> None:
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = update.new[spec["Name"]].reference()
        spec["Labels"][Hold.UPDATE] = "0"

    names = [
        name
        for name in held(manager, journal)
        if name in update.changed
        if not is_same_image(image_of(present[name]["Spec"]), update.new[name].reference())
    ]
    for name in names:
        update_spec(manager, f"/services/{name}", change)
    return names


def start(manager: Engine, journal: Journal, names: Collection[str]) -> None:
    """Starts these stopped services, each when those that it needs are ready. Returns when all are
    ready that others need, so that the next service does not crash for lack of its database."""
    needs = {name: {*journal.needs.get(name, ())} & {*names} for name in sorted(names)}
    needed = {name for group in journal.needs.values() for name in group}
    order = TopologicalSorter(needs)
    order.prepare()
    while order.is_active():
        starting = order.get_ready()
        for name in starting:
            task_history.clear_before_start(manager, inspect_service(manager, name)["Spec"])
            update_spec(manager, f"/services/{name}", partial(holds.end, hold=Hold.UPDATE))
        for name in needed.intersection(starting):
            await_server(manager, journal, name)
        order.done(*starting)


def await_server(manager: Engine, journal: Journal, name: str) -> None:
    """Waits for a restarted service that served before. Meanwhile, the rollouts of this run
    tolerate the failures of services that may need it."""
    old = journal.services.get(name)
    if old and old.is_serving:
        with busy() as work:
            work.server = old.spec
            work.is_ready = _await_ready(manager, name, old)


def _await_ready(manager: Engine, name: str, old: OldService) -> bool:
    """Waits until a service runs and listens as before, and returns whether it does. A failure ends
    the wait, because the service may need one that starts later."""
    earlier = progress_of(manager, name, ignores_update=True).failed.keys()
    for _ in poll(LISTEN_TIMEOUT_SECONDS, every=_POLL_SECONDS):
        progress = progress_of(manager, name, ignores_update=True)
        if progress.failed.keys() - earlier or not wants_tasks(
            inspect_service(manager, name)["Spec"]
        ):
            return False
        if progress.converged and progress.running and _listens_as_before(manager, name, old):
            return True
    return False


def _listens_as_before(manager: Engine, name: str, old: OldService) -> bool:
    ports = _tcp_ports(old)
    return not ports or not ports.isdisjoint(opened_ports(manager, name) or ())


def _tcp_ports(old: OldService) -> frozenset[ContainerPort]:
    # A client's UDP socket looks like a server's.
    return frozenset(port for port in listened(old) or () if port.protocol == "tcp")


def revert(manager: Engine, journal: Journal, echo: Callable[[str], None]) -> None:
    """Gives each service that the update has changed its old definition, and leaves it stopped. A
    label on it makes the next `up` send its spec, which Pulumi's state may count as deployed."""
    reverted: dict[str, ServiceSpec] = {}
    for name, service in members(manager, journal.stack, journal.update.volumes).items():
        spec, old = service["Spec"], journal.services.get(name)
        if old and old.id == service["ID"] and not is_idle(old.spec):
            if _differs(old.spec, spec):
                reverted[name] = _stopped(old.spec, image_of(spec), has_ended=old.has_ended)
        elif stack_of(spec) == journal.stack and not is_idle(spec):
            reverted[name] = _withdrawn(spec)
    # Swarm refuses a port of the routing mesh even if a service without tasks has it.
    others = [
        one["Spec"] for one in manager.get("/services") if one["Spec"]["Name"] not in reverted
    ]
    for (name, spec), other in product(reverted.items(), others):
        for port in _give_way(spec, other):
            echo(f"{name} starts without its port {port}, which {other['Name']} has now")
    for name, spec in reverted.items():
        if "ports" in changed_keys(spec, inspect_service(manager, name)["Spec"]):
            update_spec(manager, f"/services/{name}", _drop_ports)
    for name, spec in reverted.items():
        resuming.with_free_ports(partial(update_service, manager, name, spec, ""))


def _give_way(spec: ServiceSpec, other: ServiceSpec) -> list[int]:
    """Removes the ports of the routing mesh that the ``other`` service has, and returns them."""
    taken = _mesh_ports(other)
    lost = {key: port for key, port in _mesh_ports(spec).items() if key in taken}
    for port in lost.values():
        spec.get("EndpointSpec", {}).get("Ports", []).remove(port)
    return [number for number, _ in lost]


def _mesh_ports(spec: ServiceSpec) -> dict[tuple[int, str], PortSpec]:
    return {
        (number, port["Protocol"]): port
        for port in spec.get("EndpointSpec", {}).get("Ports") or ()
        if (number := port.get("PublishedPort")) and port.get("PublishMode") != "host"
    }


def _differs(old: ServiceSpec, present: ServiceSpec) -> bool:
    """Compares two specs, apart from the update's own stop."""
    specs = [deepcopy(spec) for spec in (old, present)]
    for spec in specs:
        holds.begin(spec, Hold.UPDATE)
    return bool(changed_keys(*specs))


def _stopped(old: ServiceSpec, tried: str, *, has_ended: bool) -> ServiceSpec:
    spec = deepcopy(old)
    holds.begin(spec, Hold.UPDATE, has_ended=has_ended)
    spec["Labels"][ROLLED_BACK_LABEL] = tried
    return spec


def _withdrawn(new: ServiceSpec) -> ServiceSpec:
    """Returns the spec of a service that came with the new version, so that it starts no task."""
    spec = _stopped(new, image_of(new), has_ended=True)
    spec["Labels"][Hold.UPDATE] = "0"
    _drop_ports(spec)
    return spec


def _drop_ports(spec: ServiceSpec) -> None:
    spec.get("EndpointSpec", {}).pop("Ports", None)


def start_old(manager: Engine, journal: Journal, show: Callable[[str], None]) -> str:
    """Starts the services after :func:`revert`. Returns why they are unhealthy, if they are."""
    olds = {name: old.spec for name, old in journal.services.items() if not is_idle(old.spec)}
    names = [name for name in held(manager, journal) if name in olds]
    # One that an earlier update has left stopped may be older than the data which that has kept.
    start(manager, journal, [name for name in names if Hold.UPDATE not in holds.of(olds[name])])
    return "\n".join(_faults(manager, journal, show))


def _faults(manager: Engine, journal: Journal, show: Callable[[str], None]) -> Iterator[str]:
    for name, service in members(manager, journal.stack, journal.update.volumes).items():
        old = journal.services.get(name)
        # The handover reports on its own services.
        if not old or not old.is_serving or held_spec.record_of(service["Spec"]):
            continue
        has_check = declares_health_check(old.spec["TaskTemplate"])
        ports = AwaitedPorts() if has_check else AwaitedPorts(ports=_tcp_ports(old))
        try:
            startup = Startup(ports=ports, may_serve=True)
            wait_converged(manager, name, ignores_earlier_update=True, startup=startup, show=show)
        except ServiceFailedError as error:
            yield str(error)


def has_ended(manager: Engine, service: ServiceObject) -> bool:
    """Returns whether the service's tasks have completed, as a migration's do."""
    progress = progress_of(manager, service["Spec"]["Name"], ignores_update=True)
    return is_done(ended=progress.ended, wanted=progress.wanted, is_kept=is_kept_ended(service))


def is_idle(spec: ServiceSpec) -> bool:
    """Returns whether the docker provider has created the service, and no rollout has followed."""
    return image_of(spec) == downgrade_inputs.NO_IMAGE
