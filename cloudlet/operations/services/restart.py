"""Replaces the tasks of services by new ones, as ``docker service update --force`` does."""

from collections.abc import Callable

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from components.remote.engine_api import engine
from components.remote.swarm_api import update_spec
from components.services.readiness.waiting import wait_restarted
from components.services.rollback import restart_tasks
from components.storage.volumes import anonymous_volumes

from . import run_job, running, service_lookup


def restart(lab: RecordedLab, name: str, echo: Callable[[str], None]) -> None:
    """Restarts a service, or those of a stack one after the other, and waits until they run.

    Raises:
        OperationError: there is no such service, or it has no tasks.
        PhoneError: the new tasks do not start; the services after this one are not restarted.
    """
    manager, snapshot = running.ask_manager(lab.managers, phones=lab.hosts)
    chosen = service_lookup.services(name, snapshot, lab.recorded)
    service_lookup.refuse_stopped(chosen[0])
    if len(chosen) == 1:
        service_lookup.refuse_completed(chosen[0])
    if any(service.stack == name != service.name for service in chosen):
        # A job, such as a migration, runs again only if the user names it.
        chosen = [
            service
            for service in chosen
            if not (service.job or service.ended or service.scheduled or service.resting)
        ]
    chosen = [service for service in chosen if service.wanted or service.scheduled]
    if not chosen:
        raise OperationError(f"{name} has no task to restart")
    for service in chosen:
        echo(f"restarting {service.name}")
        with engine(manager) as client:
            if service.scheduled:
                run_job.run_once(client, service.name, echo, replaces=True)
                continue
            anonymous_volumes.refuse_stop(
                client, lab.hosts, [service.name], lab.configured.all_stacks
            )
            update_spec(client, f"/services/{service.id}", restart_tasks)
            wait_restarted(client, service.name, lab.hosts)
        echo(f"{service.name} {'has completed' if service.job else 'runs again'}")
