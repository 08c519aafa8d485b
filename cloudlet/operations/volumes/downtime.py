"""Stops the services of volumes whose contents are replaced, and starts them again."""

from collections.abc import Callable, Collection, Mapping
from functools import partial

from cloudlet.operations.errors import OperationError
from components.base.polling import wait_until
from components.compose.units import SECOND
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.swarm_api import update_spec
from components.services import holds, job_runs, jobs, missed_stops, stopping
from components.services.holds import Hold
from components.services.readiness.health_checks import checked_tasks
from components.services.readiness.task_records import (
    is_given_up,
    is_wanted,
    last_of_replicas,
    may_restart,
)
from components.services.sending import wants_tasks
from components.storage.unfinished.decision import awaits_rollout
from components.storage.volumes import anonymous_volumes, in_swarm, on_phones
from components.storage.volumes.in_swarm import services_of

from .homes import Homes

# Added to a service's stop_grace_period.
STOP_TIMEOUT_SECONDS = 60.0
# A service is down from the end of its container until the next poll.
_STOP_POLL_SECONDS = 0.1
# By volume, the phones on which no container may still use that volume.
Holders = Mapping[str, Collection[str]]


def refuse_unnamed_data(
    lab_homes: Homes, volumes: Collection[str], stacks: Collection[str]
) -> None:
    """Raises PhoneError if stopping the volumes' services in ``stacks`` would delete other data."""
    if lab_homes.swarm_id and stacks:
        with lab_homes.manager() as manager:
            anonymous_volumes.refuse_stop(
                manager, lab_homes.answering, services_of(manager, volumes), stacks
            )


def stop(lab_homes: Homes, holders: Holders, echo: Callable[[str], None]) -> None:
    """Stops the volumes' services, and waits until no container uses the volumes. Raises
    OperationError if a container keeps running."""
    on_phones.refuse_unmanaged(lab_homes.hosts, holders)
    grace = 0
    if lab_homes.swarm_id:
        with lab_homes.manager() as manager:
            for name, spec in services_of(manager, holders).items():
                grace = max(grace, spec["TaskTemplate"]["ContainerSpec"].get("StopGracePeriod", 0))
                tasks = checked_tasks(manager, name)
                # New data may be just what a service needs that Swarm no longer restarts.
                failed = [*filter(is_given_up, last_of_replicas(spec, tasks))]
                # Skip a one-time service, such as a migration: resuming would run it again.
                should_run = any(map(is_wanted, tasks)) or any(map(may_restart, failed))
                if should_run or jobs.schedule_of(spec):
                    echo(f"stopping {name}")
                    change = partial(holds.begin, hold=Hold.MOVE)
                    job_runs.stop(manager, name, change, echo)
                    missed_stops.repeat(manager, name)
                elif holds.of(spec) or not wants_tasks(spec):
                    # Another hold may end too early, and only a hold keeps `run` off the volume.
                    change = partial(holds.begin, hold=Hold.MOVE)
                    update_spec(manager, f"/services/{name}", change)
                elif failed:
                    echo(
                        f"{name} has failed, and stays stopped; afterwards, "
                        f"`{hint('restart', service=name)}` runs it again"
                    )
                if jobs.schedule_of(spec):
                    # A run that has just begun has no container yet.
                    stopping.await_no_tasks(manager, spec)
    seconds = grace / SECOND + STOP_TIMEOUT_SECONDS
    if not wait_until(lambda: not users(lab_homes, holders), seconds, every=_STOP_POLL_SECONDS):
        raise OperationError(
            f"the data is still in use by {', '.join(users(lab_homes, holders))}; stop that first"
        )


def stopped(lab_homes: Homes, volumes: Collection[str]) -> list[str]:
    """Returns the services that cloudlet has stopped to replace the data in these volumes."""
    if not lab_homes.swarm_id:
        return []
    with lab_homes.manager() as manager:
        return in_swarm.stopped(manager, volumes)


def resume(lab_homes: Homes, volumes: Collection[str]) -> list[str]:
    """Starts the :func:`stopped` services that nothing else holds, and returns their names."""
    if not lab_homes.swarm_id:
        return []
    with lab_homes.manager() as manager:
        return in_swarm.resume(manager, volumes)


def describe_held(manager: Engine, volumes: Collection[str]) -> list[str]:
    """Returns a line for each of the volumes' services that a different command keeps stopped."""
    specs = services_of(manager, volumes)
    return [awaits_rollout(name) for name, spec in sorted(specs.items()) if holds.of(spec)]


def users(lab_homes: Homes, holders: Holders) -> list[str]:
    """Returns each service or container that runs with one of the volumes, with its phone."""
    return [
        f"{user} on {phone}"
        for volume, phones in holders.items()
        for phone in phones
        for user in on_phones.users(lab_homes.hosts[phone]).get(volume, ())
    ]
