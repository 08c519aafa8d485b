"""Keeps ``no-new-privileges`` away from engines that would drop it without an error.

Swarm has the setting since Docker 25 (API 1.44). An older manager drops it from the service, and an
older worker from the container. Any phone may become a manager, so all of them need it.
"""

import re
from collections.abc import Iterable

from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_api import name_of
from components.remote.swarm_objects import ServiceSpec

from .drift import value_at

_FIRST_DOCKER = 25


def is_too_old(docker_version: str) -> bool:
    """Returns whether this version is known to drop the setting."""
    major = re.match(r"\d+", docker_version)
    return major is not None and int(major[0]) < _FIRST_DOCKER


def refusal(phones: Iterable[str]) -> str:
    """Returns the error for a service with the setting, in a swarm with these old ``phones``."""
    return (
        f"security_opt: no-new-privileges needs Docker {_FIRST_DOCKER} on all phones, but "
        f"{', '.join(phones)} would ignore it; run `{hint('upgrade')}` and `{hint('refresh')}`, "
        "or remove the option"
    )


def check(manager: Engine, spec: ServiceSpec) -> None:
    """Raises PhoneError if a node of the swarm would drop the setting from this spec."""
    if not value_at(spec, "security_opt"):
        return
    if old := [
        name_of(node)
        for node in manager.get("/nodes")
        if is_too_old(node.get("Description", {}).get("Engine", {}).get("EngineVersion", ""))
    ]:
        raise PhoneError(f"{spec['Name']}: {refusal(old)}")
