"""Stops a stack's services without Pulumi, for a `stop` whose deployment was refused or failed.

A stop starts nothing, so it needs no valid files, and only the check that it deletes no data.
"""

from collections.abc import Callable

from components.remote import host_cache
from components.remote.engine_api import Engine
from components.remote.swarm_objects import ServiceSpec
from components.services import holds, job_runs, stopping
from components.services.readiness.convergence import is_kept_ended
from components.services.specs.docker_spec import stack_of
from components.stacks.rollouts import rollout_changes
from components.storage.volumes import anonymous_volumes


def stop(manager: Engine, stack: str, echo: Callable[[str], None]) -> bool:
    """Waits until the stack has no task. Returns whether the swarm has it. Raises PhoneError."""
    services = [one for one in manager.get("/services") if stack_of(one["Spec"]) == stack]
    specs: list[ServiceSpec] = [one["Spec"] for one in services if not is_kept_ended(one)]
    names = [spec["Name"] for spec in specs]
    anonymous_volumes.refuse_stop(manager, host_cache.all_hosts(manager), names, [stack])
    for spec in specs:
        job_runs.stop(manager, spec["Name"], _stop_until_rollout, echo)
    for spec in specs:
        stopping.await_no_tasks(manager, spec)
    return bool(services)


def _stop_until_rollout(spec: ServiceSpec) -> None:
    holds.stop_for_owner(spec)
    rollout_changes.mark_unrecorded(spec)
