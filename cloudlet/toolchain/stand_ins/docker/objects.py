"""Creates, reads and deletes networks, secrets and configs. Docker cannot update them."""

import base64
from typing import Final, Protocol

from components.base.polling import Deadline, clock, wait_until

from .client import Client
from .conversions import LABELS
from .engine_form import network_request, network_state
from .errors import ApiError, PluginError
from .schema import Resource, Values
from .schema_objects import CONFIG, NETWORK, SECRET

# The official plugin waits so long for a network's last container to stop.
_RELEASE_TIMEOUT_SECONDS: Final = 30.0
# It tries only after this time, in which a service that uses the network may be deleted.
_DELETE_DELAY_SECONDS: Final = 2.0
_RELEASE_POLL_SECONDS: Final = 0.5
# The official plugin waits so long before each read of a network or service. So a `pulumi` that is
# killed in this time after a change has not recorded it.
READ_DELAY_SECONDS: Final = 2.0


class Manager(Protocol):
    """Creates, reads and deletes one type of Docker object. `values` never has secret markers."""

    resource: Resource

    def create(self, client: Client, values: Values, /) -> str:
        """Creates the Docker object with the given properties, and returns its id."""
        ...

    def read(self, client: Client, resource_id: str, values: Values, /) -> Values | None:
        """Returns the Docker object's current properties; None makes Pulumi forget the object."""
        ...

    def update(self, _client: Client, _resource_id: str, _values: Values, /) -> None:
        raise PluginError(f"a {self.resource.title} cannot be updated, only replaced")

    def delete(self, client: Client, resource_id: str, values: Values, /) -> None:
        """Deletes the Docker object, if it exists."""
        ...


class Networks(Manager):
    """Manages Docker networks, both swarm-wide and local ones."""

    resource = NETWORK

    def create(self, client: Client, values: Values) -> str:
        return client.post("/networks/create", network_request(values))["Id"]

    def read(self, client: Client, resource_id: str, _values: Values) -> Values | None:
        clock.sleep(READ_DELAY_SECONDS)
        network = client.inspect_or_forget(f"/networks/{resource_id}")
        return None if network is None else network_state(network)

    def delete(self, client: Client, resource_id: str, _values: Values) -> None:
        path = f"/networks/{resource_id}"
        deadline = Deadline(_RELEASE_TIMEOUT_SECONDS)
        # The official plugin accepts a missing or unreadable network, but no other such object.
        while client.inspect_or_forget(path):
            try:
                client.delete(path)
                break
            except ApiError as error:
                is_early = "in use by" in str(error) and deadline.elapsed < _DELETE_DELAY_SECONDS
                waiting = "active endpoints" in str(error) or is_early
                if not waiting or deadline.expired:
                    raise
            clock.sleep(_RELEASE_POLL_SECONDS)
        # Swarm removes the network immediately, but its name is free only after this node has, too.
        wait_until(
            lambda: not client.inspect_or_forget(path),
            deadline.remaining,
            every=_RELEASE_POLL_SECONDS,
        )


class _DataManager(Manager):
    def create(self, client: Client, values: Values) -> str:
        data = values.get("data")
        if values.get("dataRaw") is not None:
            data = base64.b64encode(values["dataRaw"].encode()).decode()
        body = {"Name": values["name"], "Data": data, "Labels": LABELS.send(values.get("labels"))}
        return client.post(f"/{self.resource.title}s/create", body)["ID"]

    def delete(self, client: Client, resource_id: str, _values: Values) -> None:
        client.delete(f"/{self.resource.title}s/{resource_id}")


class Secrets(_DataManager):
    """Manages Docker secrets. `data` is base64, as the Engine expects, and is never read back."""

    resource = SECRET

    def read(self, client: Client, resource_id: str, values: Values) -> Values | None:
        secret = client.inspect_or_forget(f"/secrets/{resource_id}")
        if secret is None:
            return None
        # Docker never shows a secret's data, and the official plugin does not read its labels. So
        # both keep their recorded values.
        kept = {"data": values.get("data"), "labels": values.get("labels")}
        return {"id": secret["ID"], "name": secret["Spec"]["Name"], **kept}


class Configs(_DataManager):
    """Manages Docker configs, which have `data` as base64, or `dataRaw` as plain text."""

    resource = CONFIG

    def read(self, client: Client, resource_id: str, values: Values) -> Values | None:
        config = client.inspect_or_forget(f"/configs/{resource_id}")
        if config is None:
            return None
        spec = config["Spec"]
        data: str = spec.get("Data") or ""
        result: Values = {"data": data, "dataRaw": None}
        if values.get("dataRaw"):
            raw = base64.b64decode(data).decode(errors="replace")
            result = {"data": values.get("data"), "dataRaw": raw}
        labels = LABELS.read(spec.get("Labels") or {})
        return {"id": config["ID"], "name": spec["Name"], "labels": labels, **result}


def network_by_name(client: Client, name: str) -> Values:
    """Implements the Pulumi function getNetwork. Raises PluginError for a missing network."""
    network = client.inspect(f"/networks/{name}")
    if network is None:
        raise PluginError(f"getNetwork: there is no network {name}")
    state = network_state(network)
    keys = ("driver", "id", "internal", "ipamConfigs", "name", "options", "scope")
    return {key: state[key] for key in keys}
