"""Stops a service for its successor, and starts it again if that fails."""

from collections.abc import Callable, Collection, Iterator
from functools import partial
from http import HTTPStatus

from components.project.hints import hint
from components.remote import host_cache
from components.remote.engine_api import Engine, suppress_status
from components.remote.swarm_api import inspect_service, update_spec
from components.remote.swarm_objects import ServiceSpec
from components.services import held_spec, job_runs, jobs, stopping
from components.services.readiness.health_checks import declares_health_check
from components.services.readiness.port_probe import opened_ports
from components.services.readiness.ports import AwaitedPorts, ContainerPort
from components.services.readiness.task_records import is_wanted
from components.services.readiness.waiting import ServiceFailedError, Startup, wait_converged
from components.services.specs import one_time
from components.services.volume_data import restore_advice
from components.storage.unfinished.decision import why_idle
from components.storage.volumes import anonymous_volumes


def refuse_data_loss(manager: Engine, services: Collection[str], stacks: Collection[str]) -> None:
    """Raises PhoneError if a stop would delete data that the services' own rollouts would save.
    ``stacks`` are those whose images' volumes get names."""
    if services and stacks:
        anonymous_volumes.refuse_stop(manager, host_cache.all_hosts(manager), services, stacks)


def stop(
    manager: Engine,
    service: str,
    successors: Collection[str],
    applies: Callable[[ServiceSpec], bool] = lambda _: True,
    *,
    has_failed: bool = False,
    volumes: Collection[str] = (),
) -> held_spec.Record | None:
    """Stops a service, and waits until its tasks have ended. Returns its record; None if the
    service does not exist, if ``applies`` is false for its spec, or if a rollout has started it
    meanwhile. A service that ``has_failed`` gets no task when it is resumed. The successors take
    ``volumes``."""
    was_running = has_completed = False
    listened: list[int] = []

    def change(spec: ServiceSpec) -> None:
        if applies(spec):
            held_spec.begin(spec, successors, was_running=was_running, listened=listened)
            if has_completed:
                one_time.mark_ended(spec)

    def is_started() -> bool:
        return held_spec.record_of(inspect_service(manager, service)["Spec"]) is None

    with suppress_status(HTTPStatus.NOT_FOUND):
        tasks = manager.get("/tasks", filters={"service": [service]})
        spec = inspect_service(manager, service)["Spec"]
        is_active = any(map(is_wanted, tasks)) or jobs.schedule_of(spec) is not None
        was_running = is_active and not has_failed
        has_completed = one_time.has_completed(spec, tasks) and not has_failed
        opened = opened_ports(manager, service) or ()
        listened = [port.number for port in opened if port.protocol == "tcp"]
        job_runs.stop(manager, service, change)
        if is_started():
            return None
        stopping.await_no_tasks(manager, spec, is_started)
        if is_started():
            return None
        stopping.await_no_containers(manager, spec, tasks)
        # Not earlier: a second update would delete the stopping tasks, and their phones might
        # then keep the tasks' networks.
        give_up = partial(held_spec.give_up, successors=successors, volumes=volumes)
        update_spec(manager, f"/services/{service}", give_up)
        return held_spec.record_of(inspect_service(manager, service)["Spec"])
    return None


def detach(manager: Engine, service: str, networks: held_spec.OldNetworks) -> None:
    """Stops a service that is in one of these networks, and takes it out of them.

    Both the new network's hook and the service's own rollout call this. They run in different
    processes, so no lock orders them; each waits for the old tasks itself.
    """
    if stop(manager, service, (), partial(held_spec.is_attached, networks=networks)):
        update_spec(manager, f"/services/{service}", partial(held_spec.detach, networks=networks))


def all_specs(manager: Engine) -> dict[str, ServiceSpec]:
    """Returns the spec of each service, by its name."""
    return {service["Spec"]["Name"]: service["Spec"] for service in manager.get("/services")}


def edit_record(manager: Engine, service: str, change: Callable[[ServiceSpec], None]) -> None:
    """Applies ``change`` to a service's spec, if it exists and is stopped for a handover."""
    with suppress_status(HTTPStatus.NOT_FOUND):
        if held_spec.record_of(inspect_service(manager, service)["Spec"]):
            update_spec(manager, f"/services/{service}", change)


def report_start(
    manager: Engine,
    service: str,
    record: held_spec.Record,
    may_have_new_data: Callable[[ServiceSpec], bool],
) -> Iterator[str]:
    """Waits for a service that was resumed, and yields what has become of it. A backup helps only
    if the service ``may_have_new_data``; otherwise, restoring it would lose data for nothing."""
    spec = inspect_service(manager, service)["Spec"]
    if reason := why_idle(spec, record):
        yield f"the old {service} stays stopped until the next `{hint('up')}`: {reason}"
        return
    if not record["was_running"] or jobs.schedule_of(spec):
        return
    ports = AwaitedPorts() if declares_health_check(spec["TaskTemplate"]) else _awaited(record)
    startup = Startup(ports=ports, rolls_back=True, may_serve=True)
    warnings: list[str] = []
    try:
        wait_converged(
            manager, service, ignores_earlier_update=True, startup=startup, echo=warnings.append
        )
    except ServiceFailedError as error:
        yield f"the old {service} does not start either: {error}"
    else:
        if not warnings:
            yield f"the old {service} runs again; `{hint('up')}` tries the change again"
            return
        yield from (f"the old {line.removeprefix('warning: ')}" for line in warnings)
    if may_have_new_data(spec):
        yield restore_advice(spec)


def _awaited(record: held_spec.Record) -> AwaitedPorts:
    """Returns the published ports on which the old task listened, or else any of its ports."""
    published = {port["TargetPort"] for port in record.get("ports", ())}
    used = published.intersection(record["listened"])
    ports = frozenset(map(ContainerPort, used or record["listened"]))
    return AwaitedPorts(ports=ports, needs_all=bool(used))
