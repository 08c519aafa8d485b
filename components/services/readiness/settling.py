"""Waits until Swarm has rescheduled all tasks after phones joined or left.

A rollout waits only for services that it changes. Without this wait, an `up` that rejoins a
phone to the swarm would end while services still lack tasks.
"""

from collections.abc import Collection, Sequence

from components.base.polling import poll
from components.dynamic import echo
from components.remote.engine_api import Engine, NoLeaderError
from components.remote.ssh import PhoneError
from components.remote.swarm_api import down_node_ids, name_of
from components.remote.swarm_objects import NodeObject, ServiceObject, TaskObject
from components.run import shared
from components.services.sending import wants_tasks

from .convergence import assess, update_state
from .task_records import restarts_within, tasks_by_service

SETTLE_TIMEOUT_SECONDS = 60.0
STABLE_POLLS = 2


class _TimedOut(set[str]):
    """The services and phones that this run has already waited for until a timeout."""


def await_tasks(manager: Engine, only: Collection[str] | None = None) -> None:
    """Waits until all services, or ``only`` some, have their tasks. A timeout prints the others.

    It skips services that timed out before, cannot be scheduled, or have a paused update. An
    unreachable manager is no error: the caller's change, such as adding a phone, is already done.
    """
    timed_out = shared(_TimedOut)
    missing: set[str] = set()
    stable_polls = 0
    for _ in poll(SETTLE_TIMEOUT_SECONDS, every=0.5):
        try:
            services = manager.get("/services", status=True)
            if not any(wants_tasks(service["Spec"]) for service in services):
                return
            nodes = manager.get("/nodes")
            unknown = _unknown_nodes(nodes)
            lacking = services_lacking_tasks(services, manager.get("/tasks"), down_node_ids(nodes))
        except NoLeaderError:
            stable_polls = 0
            continue
        except PhoneError:
            return
        if only is not None:
            lacking.intersection_update(only)
        missing = (unknown | lacking) - timed_out
        stable_polls = 0 if missing else stable_polls + 1
        # At the first poll, Swarm may not have begun to move the tasks.
        if stable_polls == STABLE_POLLS:
            return
    if missing:
        timed_out.update(missing)
        cause = "phones joined or left" if only is None else "a volume got its phone"
        echo(
            f"{', '.join(sorted(missing))}: still not ready {SETTLE_TIMEOUT_SECONDS:.0f} s "
            f"after {cause}; continuing"
        )


def _unknown_nodes(nodes: Sequence[NodeObject]) -> set[str]:
    """Returns the names of the phones that have not yet reported to a new leader.

    Swarm gives them no task, so a service seems unschedulable. It also lists their tasks as
    running, even those that a reboot has ended. Nodes without a hostname are left out: they never
    registered, so they have no tasks, and after a failed join they never report.
    """
    named = [node for node in nodes if node["Description"].get("Hostname")]
    return {name_of(node) for node in named if node["Status"]["State"] == "unknown"}


def services_lacking_tasks(
    services: Collection[ServiceObject], tasks: Sequence[TaskObject], down: Collection[str] = ()
) -> set[str]:
    """Returns the names of the services that lack tasks and can still get them.

    ``services`` and ``tasks`` are the responses of ``GET /services?status=true`` and
    ``GET /tasks``. ``down`` has the ids of unreachable nodes.
    """
    names: set[str] = set()
    grouped = tasks_by_service(tasks)
    for service in services:
        if not {"Replicated", "Global"} & service["Spec"]["Mode"].keys():
            continue
        service_tasks = grouped[service["ID"]]
        progress = assess(service, service_tasks, down)
        # Not `progress.updating`, which is false if the update only waits for a phone that is down.
        is_updating = update_state(service) == "updating"
        is_blocked = is_updating or progress.stop_message or progress.waiting
        # During its restart delay, Swarm does not count a global service's task as desired.
        restarts = any(restarts_within(task, SETTLE_TIMEOUT_SECONDS) for task in service_tasks)
        if not is_blocked and (restarts or progress.running < progress.desired):
            names.add(service["Spec"]["Name"])
    return names
