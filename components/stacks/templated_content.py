"""A secret or config with placeholders that Docker fills in for each task (``template_driver``).

The docker provider cannot create such objects.
"""

import json
from collections.abc import Mapping
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, ReadResult, Resource

from components.dynamic import Provider
from components.dynamic.props import SwarmProps
from components.remote.engine_api import suppress_status
from components.remote.swarm_api import Access, manager_of


class SpecProps(SwarmProps):
    """The properties of a swarm object that cloudlet creates through Docker's API."""

    kind: str  # as in the paths of Docker's API, such as secrets
    name: str  # in the swarm; new content has a different one
    spec: dict[str, Any]  # the body for Docker's API (secret)


class TemplatedContentProvider(Provider):
    """Creates and deletes the secret or config. The resource's id is Docker's id of the object."""

    replaces = ("kind", "name")
    identified_by = "id"
    # The services use the old object until they have changed to the new one.
    deletes_first = False

    def create(self, props: SpecProps) -> CreateResult:
        with manager_of(props) as manager:
            answer = manager.request("POST", f"/{props['kind']}/create", {}, props["spec"])
        return CreateResult(json.loads(answer)["ID"], dict(props))

    def read(self, id_: str, props: SpecProps) -> ReadResult:
        """Checks that the secret or config exists. Fails if no Swarm manager is reachable."""
        with manager_of(props) as manager, suppress_status(404):
            manager.get(f"/{props['kind']}/{id_}")
            return ReadResult(id_, dict(props))
        return ReadResult(None, {})

    def delete(self, _id: str, _props: SpecProps) -> None:
        with manager_of(_props) as manager, suppress_status(404):
            manager.delete(f"/{_props['kind']}/{_id}")


class TemplatedContent(Resource, module="cloudlet", name="TemplatedContent"):
    """A secret or config with a template driver. ``id`` is Docker's id of the object."""

    def __init__(
        self,
        name: str,
        *,
        kind: str,
        spec: Mapping[str, Any],
        access: Access,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {"kind": kind, "name": spec["Name"], "spec": pulumi.Output.secret(spec)}
        super().__init__(TemplatedContentProvider(), name, {**inputs, **access.to_inputs()}, opts)
