"""Creates, reads and deletes networks, secrets and configs. Docker cannot update them."""

import base64
import time
from typing import Any, Final, Protocol

from .client import Client
from .conversions import LABELS
from .engine_form import network_request, network_state
from .errors import ApiError, PluginError
from .schema import Resource
from .schema_objects import CONFIG, NETWORK, SECRET

Values = dict[str, Any]

# Swarm can delete a network only after its last task is gone, which takes some seconds.
_RELEASE_LIMIT: Final = 60.0
_RELEASE_PAUSE: Final = 0.5
_ALLOCATION_LIMIT: Final = 30.0


class Manager(Protocol):
    """What the server does with resources of one type. `values` carry no markers."""

    resource: Resource

    def create(self, client: Client, values: Values, /) -> str:
        """Creates what a plan says, and returns its id."""
        ...

    def read(self, client: Client, resource_id: str, values: Values, /) -> Values | None:
        """What is there, or None if it is gone. Raises when that cannot be told."""
        ...

    def update(self, _client: Client, _resource_id: str, _values: Values, /) -> None:
        raise PluginError(f"a {self.resource.title} cannot be updated, only replaced")

    def delete(self, client: Client, resource_id: str, values: Values, /) -> None:
        """Removes it; that it is gone already is fine."""
        ...


class Networks(Manager):
    """Networks, of a swarm or of one Engine."""

    resource = NETWORK

    def create(self, client: Client, values: Values) -> str:
        return client.post("/networks/create", network_request(values))["Id"]

    def read(self, client: Client, resource_id: str, _values: Values) -> Values | None:
        deadline = time.monotonic() + _ALLOCATION_LIMIT
        while True:
            network = client.inspect(f"/networks/{resource_id}")
            # Swarm gives a new network its driver and addresses a moment after it exists.
            if network is None or network.get("Driver") or time.monotonic() > deadline:
                return None if network is None else network_state(network)
            time.sleep(_RELEASE_PAUSE / 5)

    def delete(self, client: Client, resource_id: str, _values: Values) -> None:
        deadline = time.monotonic() + _RELEASE_LIMIT
        while True:
            try:
                client.delete(f"/networks/{resource_id}")
                break
            except ApiError as error:
                # A service may be deleted at the same time. The official plugin waits for two
                # seconds before it tries.
                waiting = "active endpoints" in str(error) or "in use by" in str(error)
                if not waiting or time.monotonic() > deadline:
                    raise
            time.sleep(_RELEASE_PAUSE)
        # Swarm forgets the network at once, but the name is free only when this node lets go too.
        while client.inspect(f"/networks/{resource_id}") and time.monotonic() < deadline:
            time.sleep(_RELEASE_PAUSE)


class _Contents(Manager):
    """What secrets and configs have in common."""

    def create(self, client: Client, values: Values) -> str:
        data = values.get("data")
        if values.get("dataRaw") is not None:
            data = base64.b64encode(values["dataRaw"].encode()).decode()
        body = {"Name": values["name"], "Data": data, "Labels": LABELS.send(values.get("labels"))}
        return client.post(f"/{self.resource.title}s/create", body)["ID"]

    def delete(self, client: Client, resource_id: str, _values: Values) -> None:
        client.delete(f"/{self.resource.title}s/{resource_id}")


class Secrets(_Contents):
    """Secrets, whose `data` is base64 as the Engine takes it and is never read back."""

    resource = SECRET

    def read(self, client: Client, resource_id: str, values: Values) -> Values | None:
        secret = client.inspect(f"/secrets/{resource_id}")
        if secret is None:
            return None
        # Docker never shows a secret's data, and the official plugin does not read its labels. So
        # both keep their recorded values.
        kept = {"data": values.get("data"), "labels": values.get("labels")}
        return {"id": secret["ID"], "name": secret["Spec"]["Name"], **kept}


class Configs(_Contents):
    """Configs: `data` as base64, or `dataRaw` as plain text."""

    resource = CONFIG

    def read(self, client: Client, resource_id: str, values: Values) -> Values | None:
        config = client.inspect(f"/configs/{resource_id}")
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
    """What the program's function getNetwork returns. Raises PluginError if there is none."""
    network = client.inspect(f"/networks/{name}")
    if network is None:
        raise PluginError(f"getNetwork: there is no network {name}")
    state = network_state(network)
    keys = ("driver", "id", "internal", "ipamConfigs", "name", "options", "scope")
    return {key: state[key] for key in keys}
