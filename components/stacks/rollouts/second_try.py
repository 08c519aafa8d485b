"""Repeats a rollout once if it has failed for a race in Docker.

Docker may fail to mount a task's secrets or configs, and retries by itself from 29.4.1 on:
https://github.com/moby/moby/issues/48783. Swarm may stall the update of a global service.
"""

from collections.abc import Callable

from components.dynamic import echo_once
from components.remote.engine_api import Engine
from components.remote.swarm_api import force_update, inspect_service, update_spec
from components.services.readiness.convergence import update_state
from components.services.readiness.waiting import ServiceFailedError, StalledError
from components.services.rollback import roll_back
from components.services.sending import update_service
from components.services.specs.adoption import keep_equivalent_parts

from .rollout_changes import labelled
from .rollout_props import RolloutInputs

_ERROR = "unable to remount dir as readonly"


def wait_with_retry(
    manager: Engine, props: RolloutInputs, wait: Callable[[], None], *, rolls_back: bool
) -> None:
    """Calls ``wait``. After such a fault of Docker, starts the new version and calls it again."""
    try:
        wait()
    except StalledError:
        fault = "Swarm has stalled its update"
    except ServiceFailedError as error:
        # The later lines are the service's own log.
        if _ERROR not in str(error).partition("\n")[0]:
            raise
        fault = "Docker has failed to mount its secrets or configs"
    else:
        return
    name = props["service"]
    echo_once(f"{name}: {fault}; trying once more")
    if rolls_back:
        # Swarm keeps one earlier spec. That must be the old version, if the new one is faulty.
        roll_back(manager, name, has_crashed=True)
    running = inspect_service(manager, name)
    if update_state(running).startswith("rollback"):
        spec = keep_equivalent_parts(labelled(props), running["Spec"])
        update_service(manager, name, spec, props.get("login", ""))
    else:
        update_spec(manager, f"/services/{name}", force_update)
    wait()
