"""Sends a spec that needs the ports or networks which another service has just given up."""

from collections.abc import Callable
from functools import partial

from components.base.retries import attempts
from components.remote.engine_api import Engine, EngineError
from components.remote.ssh import PhoneError
from components.remote.swarm_api import update_spec

from . import held_spec

# Swarm frees a port of the routing mesh a moment after its service has dropped it.
_PORT_PAUSES = (0.2, 0.5, 1, 2, 4, 8)


def resume(manager: Engine, service: str) -> None:
    """Sends the spec that a service had before its handover. Raises PhoneError."""
    change = partial(held_spec.resume, find_network=partial(_find_network, manager))
    with_free_ports(partial(update_spec, manager, f"/services/{service}", change))


def with_free_ports(send: Callable[[], None]) -> None:
    """Calls ``send``, and repeats that while Swarm still counts a port as in use."""
    for is_last in attempts(_PORT_PAUSES):
        try:
            send()
            return
        except EngineError as error:
            if is_last or "already in use" not in error.reason:
                raise


def _find_network(manager: Engine, names: list[str]) -> str:
    ids = {
        network["Name"]: network["Id"]
        for network in manager.get("/networks")
        if network["Scope"] == "swarm"
    }
    for name in names:
        if name in ids:
            return ids[name]
    raise PhoneError(f"the network {names[-1]} does not exist yet")
