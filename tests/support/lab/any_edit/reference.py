"""What a fresh deployment of a lab's files creates, from the real program with Pulumi's mocks.

The program has no state there, so no earlier edit can affect the result. Each series begins and
ends with a real fresh deployment, which must equal this reference, too.
"""

import json
import logging
from collections.abc import Mapping
from typing import Any

import pulumi
from pulumi.runtime.settings import SETTINGS

from cloudlet.program import deploy
from components.compose.identifiers import MARK_LABEL
from components.compose.units import whole_numbers
from components.mocks import Mocks
from components.pulumi_compat import without_source_positions
from components.run import begin_run
from components.services.specs import marks
from tests.support.lab.any_edit.comparison import Objects, objects


def fresh_deployment(settings: Mapping[str, Any], lab_name: str) -> Objects:
    """``settings`` are the lab's, in plain text. Raises pulumi.RunError for an invalid lab."""
    config = {
        f"cloudlet:{key}": value if isinstance(value, str) else json.dumps(value)
        for key, value in settings.items()
    }
    mocks = Mocks()
    # The real `up` prints the same warnings.
    quiet = logging.getLogger(__name__)
    quiet.setLevel(logging.ERROR)
    pulumi.runtime.set_mocks(mocks, project="cloudlet", stack=lab_name, preview=False, logger=quiet)
    pulumi.runtime.set_all_config(config, [*config])
    begin_run()
    try:
        with without_source_positions():
            pulumi.runtime.test(_program)()
    finally:
        pulumi.runtime.set_all_config({}, [])
        SETTINGS.monitor = None  # pyright: ignore[reportAttributeAccessIssue]
    return objects(_as_docker_lists(mocks))


def _program() -> None:
    deploy()


def _as_docker_lists(mocks: Mocks) -> dict[str, list[Any]]:
    """Returns the registered resources in the form of Docker's API."""
    lists: dict[str, list[Any]] = {"services": [], "networks": [], "secrets": [], "configs": []}
    for resource in mocks.resources:
        inputs, docker_id = resource.inputs, f"{resource.name}-id"
        match resource.type.rpartition(":")[2]:
            case "Rollout":
                lists["services"].append({"Spec": _marked(whole_numbers(inputs["spec"]))})
            case "Network":
                lists["networks"].append(_network(docker_id, inputs))
            case "Secret":
                spec = {"Name": inputs["name"], "Labels": _labels(inputs)}
                lists["secrets"].append({"ID": docker_id, "Spec": spec})
            case "ServiceConfig":
                spec = {"Name": inputs["name"], "Labels": _labels(inputs), "Data": inputs["data"]}
                lists["configs"].append({"ID": docker_id, "Spec": spec})
            case "External":
                name = inputs["made_name"] or inputs["object"]
                lists.setdefault("externals", []).append({"ID": docker_id, "Name": name})
    return lists


def _marked(spec: dict[str, Any]) -> dict[str, Any]:
    """A service gets its mark when it is created, and each rollout keeps it."""
    mark = marks.of_service(spec["Name"], next(iter(spec["Mode"])))
    return spec | {"Labels": spec["Labels"] | {MARK_LABEL: mark}}


def _network(docker_id: str, inputs: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "Id": docker_id,
        "Name": inputs["name"],
        "Scope": "swarm",
        "Driver": inputs["driver"],
        "Attachable": inputs.get("attachable"),
        "Internal": inputs.get("internal"),
        "Labels": _labels(inputs),
        "IPAM": {"Config": [{"Subnet": pool["subnet"]} for pool in inputs.get("ipamConfigs", ())]},
    }


def _labels(inputs: Mapping[str, Any]) -> dict[str, str]:
    return {label["label"]: label["value"] for label in inputs.get("labels", ())}
