"""A secret or config with placeholders that Docker fills in for each task (``template_driver``).

The docker provider cannot make such objects.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Literal

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, ReadResult, Resource

from components.dynamic import Provider
from components.remote.engine_api import EngineError
from components.remote.swarm_api import Access, manager_of


class TemplatedContentProvider(Provider):
    """Inputs ``kind`` (secrets or configs), ``name`` (in the swarm; new content has another),
    ``spec`` (Docker's, a secret), ``managers``, ``swarm_id``. The resource's id is Docker's."""

    replaces = ("kind", "name")

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        found = super().diff(_id, _olds, _news)
        # The services use the old object until they have changed to the new one.
        found.delete_before_replace = False
        return found

    def create(self, props: dict[str, Any]) -> CreateResult:
        with manager_of(props) as manager:
            answer = manager.request("POST", f"/{props['kind']}/create", {}, props["spec"])
        return CreateResult(json.loads(answer)["ID"], dict(props))

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Fails without a manager, as the docker provider does."""
        with manager_of(props) as manager:
            try:
                manager.get(f"/{props['kind']}/{id_}")
            except EngineError as error:
                if error.status == 404:
                    return ReadResult(None, {})
                raise
        return ReadResult(id_, props)

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        with manager_of(_props) as manager:
            try:
                manager.delete(f"/{_props['kind']}/{_id}")
            except EngineError as error:
                if error.status != 404:
                    raise


@dataclass(frozen=True, kw_only=True)
class TemplatedContentArgs:
    """``data`` is base64, as for the docker provider."""

    kind: Literal["secrets", "configs"]
    name: str
    data: pulumi.Input[str]
    labels: Mapping[str, pulumi.Input[str]]
    driver: str
    access: Access


class TemplatedContent(Resource, module="cloudlet", name="TemplatedContent"):
    """``id`` is Docker's."""

    def __init__(
        self, name: str, args: TemplatedContentArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        spec = {
            "Name": args.name,
            "Labels": dict(args.labels),
            "Data": args.data,
            "Templating": {"Name": args.driver},
        }
        super().__init__(
            TemplatedContentProvider(),
            name,
            {
                "kind": args.kind,
                "name": args.name,
                "spec": pulumi.Output.secret(spec),
                **args.access.to_inputs(),
            },
            opts,
        )
