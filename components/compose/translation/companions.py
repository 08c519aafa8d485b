"""Warns of services that manage other containers through Docker's socket, as under Compose."""

import re

from components.compose.identifiers import RESTART_UNHEALTHY_LABEL
from components.compose.keys.labels import is_on
from components.compose.keys.schedules import SCHEDULE
from components.compose.model import Service, StackSpec

from .draft import Draft
from .project_name import mentions
from .run_time import settings_of

_HEALER = re.compile(r"autoheal|deunhealth")
_SCHEDULER = re.compile(r"ofelia|chadburn")
_NAMES_CONTAINER = re.compile(
    r"(?:\bdocker +\w+ |container(?:s|_names?)?\"? *[=:/]).*", re.IGNORECASE
)


def check_companions(spec: StackSpec, draft: Draft) -> None:
    """Warns of each service that waits for unhealthy containers, or finds containers by name."""
    for key, service in spec.services.items():
        place, uses_docker = draft.places[key], _uses_docker(service)
        # A label counts too, because the companion may be in another stack.
        marks = " ".join([service.image * uses_docker, *service.container_labels])
        if _HEALER.search(marks) and not is_on(service.labels, RESTART_UNHEALTHY_LABEL):
            place.warn(
                "under compose:, Docker calls no container unhealthy, so a companion restarts "
                f'none; write {RESTART_UNHEALTHY_LABEL}: "yes" under deploy.labels of each service '
                "that Swarm should restart"
            )
        pairs = {**service.environment, **service.container_labels}
        every = "\n".join([settings_of(service, spec), *map("=".join, pairs.items())])
        # Elsewhere, the name is usually a hostname or a title.
        text = "\n".join(_NAMES_CONTAINER.findall(every))
        named = [name.bare for name in draft.container_names if mentions(text, [name.text()])]
        if (uses_docker and named) or _SCHEDULER.search(marks):
            missing = " or ".join(named) if uses_docker and named else "by its container_name"
            place.warn(
                f"Swarm names containers itself, so Docker's socket finds no container {missing}; "
                f"for a job, write a service with the application's image, volumes and {SCHEDULE}"
            )


def _uses_docker(service: Service) -> bool:
    has_socket = any(mount.source.endswith("/docker.sock") for mount in service.mounts)
    return has_socket or "DOCKER_HOST" in service.environment
