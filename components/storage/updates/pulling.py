"""Pulls an update's images while the old version still runs."""

from collections.abc import Collection, Mapping
from typing import Any

from components.images import image_cleanup, pull_errors, registry
from components.remote.engine_api import Engine, EngineError, engine
from components.remote.ssh import Host
from components.remote.swarm_api import name_of, nodes_by_id
from components.services.readiness.task_records import last_of_each
from components.services.readiness.verdict import PULL_TIMEOUT_SECONDS
from components.storage.volumes import in_swarm

from .steps import UpdateError
from .swarm_lab import Site


class RegistryError(UpdateError):
    """A registry is down, or limits the pulls."""


def pull(
    site: Site, stack: str, service: str, volumes: Collection[str], image: str, login: str
) -> bool:
    """Pulls a service's next image on the phones that have its tasks or its ``volumes``. Returns
    whether the image has a health check. Raises UpdateError."""
    with site.manager() as manager:
        phones = _phones(manager, service, volumes) & site.hosts.keys()
    checks = [_pull_on(site, site.hosts[phone], stack, image, login) for phone in sorted(phones)]
    return any(checks)


def _phones(manager: Engine, service: str, volumes: Collection[str]) -> set[str]:
    nodes = nodes_by_id(manager).items()
    ready = {key: name_of(node) for key, node in nodes if node["Status"]["State"] == "ready"}
    homes = in_swarm.homes(manager)
    phones = {phone for volume in volumes for phone in homes.get(volume, ())}
    if any(known["Spec"]["Name"] == service for known in manager.get("/services")):
        tasks = last_of_each(manager.get("/tasks", filters={"service": [service]}))
        phones |= {ready.get(task.get("NodeID", ""), "") for task in tasks}
    return phones & {*ready.values()}


def _pull_on(site: Site, host: Host, stack: str, image: str, login: str) -> bool:
    name, _, digest = image.partition("@")
    with engine(host, PULL_TIMEOUT_SECONDS) as client:
        try:
            inspected = client.get(f"/images/{image}/json")
        except EngineError:
            site.echo(f"{host.name} pulls {name}")
            # Otherwise the image cleanup would treat the image as the user's, and never delete it.
            if digest:
                image_cleanup.run(host, "claim", stack, digest)
            if reason := registry.pull(client, image, "", login):
                advice = pull_errors.advice(reason)
                kind = RegistryError if advice else UpdateError
                raise kind(
                    f"{host.name} cannot pull {image} ({reason}). {advice or 'Nothing was changed'}"
                ) from None
            inspected = client.get(f"/images/{image}/json")
    settings: Mapping[str, Any] = inspected.get("Config") or {}
    check: Mapping[str, Any] = settings.get("Healthcheck") or {}
    return check.get("Test", ["NONE"])[:1] not in ([], ["NONE"])
