"""Creates, updates, reads and deletes Swarm services."""

import contextlib
from collections.abc import Mapping
from typing import Final

from components.base.polling import clock, poll

from .client import Client, filters
from .conversions import DURATION
from .engine_form import service_spec, service_state
from .errors import PluginError
from .images import pin, registry_auth
from .objects import READ_DELAY_SECONDS
from .schema import Values
from .schema_service import SERVICE

_ENDPOINT_TIMEOUT_SECONDS: Final = 30.0
_DRAIN_TIMEOUT_SECONDS: Final = 120.0
_DRAIN_EXTRA_SECONDS: Final = 10.0
_FINAL_STATES: Final = ("complete", "shutdown", "failed", "rejected", "remove", "orphaned")


class ServiceManager:
    """Manages Swarm services. `credentials` maps registry names to the provider's logins."""

    resource = SERVICE

    def __init__(self, credentials: Mapping[str, Values]) -> None:
        self._credentials = credentials

    def create(self, client: Client, values: Values) -> str:
        spec = service_spec(values)
        auth = self._auth(values)
        pin(client, spec, auth)
        return client.post("/services/create", spec, headers={"X-Registry-Auth": auth})["ID"]

    def read(self, client: Client, resource_id: str, values: Values) -> Values | None:
        clock.sleep(READ_DELAY_SECONDS)
        service = self._find(client, resource_id, values.get("name", ""))
        if service is None:
            return None
        # Docker does not store these two plugin settings, so they keep their recorded values.
        plugin_settings = {key: values.get(key) for key in ("auth", "convergeConfig")}
        return service_state(service) | plugin_settings

    def update(self, client: Client, resource_id: str, values: Values) -> None:
        before = client.get(f"/services/{resource_id}")
        client.post(
            f"/services/{resource_id}/update",
            service_spec(values),
            {"version": before["Version"]["Index"]},
            headers={"X-Registry-Auth": self._auth(values)},
        )

    def delete(self, client: Client, resource_id: str, values: Values) -> None:
        client.delete(f"/services/{resource_id}")
        container = (values.get("taskSpec") or {}).get("containerSpec") or {}
        grace = DURATION.send(container.get("stopGracePeriod")) / 10**9
        if grace:
            _drain(client, resource_id, min(grace + _DRAIN_EXTRA_SECONDS, _DRAIN_TIMEOUT_SECONDS))

    def _auth(self, values: Values) -> str:
        image: str = values["taskSpec"]["containerSpec"]["image"]
        return registry_auth(image, values.get("auth"), self._credentials)

    def _find(self, client: Client, service_id: str, name: str) -> Values | None:
        for _ in poll(_ENDPOINT_TIMEOUT_SECONDS, every=0.2):
            service = client.inspect(f"/services/{service_id}") or _named(client, name)
            if service is None or _endpoint_known(service):
                return service
        raise PluginError(
            f"service {name}: Swarm reported no endpoint within {_ENDPOINT_TIMEOUT_SECONDS:.0f} s; "
            "try again"
        )


def _endpoint_known(service: Values) -> bool:
    """Returns whether Swarm has set the service's endpoint mode, which takes a moment."""
    endpoint = (service.get("Endpoint") or {}).get("Spec") or {}
    return bool(endpoint.get("Mode") or (service["Spec"].get("EndpointSpec") or {}).get("Mode"))


def _named(client: Client, name: str) -> Values | None:
    """Finds a Swarm service by name, like pulumi-docker if the id in Pulumi's state is stale."""
    services = client.get("/services", filters(name=[name])) if name else []
    return next((service for service in services if service["Spec"]["Name"] == name), None)


def _drain(client: Client, service_id: str, limit: float) -> None:
    """Waits up to `limit` seconds for a removed service's tasks to stop; a timeout is ignored."""
    with contextlib.suppress(PluginError):
        for _ in poll(limit, every=0.3):
            # Lists all tasks, because Docker refuses to filter by a removed service.
            tasks = [task for task in client.get("/tasks") if task.get("ServiceID") == service_id]
            if all(task["Status"].get("State") in _FINAL_STATES for task in tasks):
                return
