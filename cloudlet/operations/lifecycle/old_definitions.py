"""Removes the definitions that the first release kept, partly as plain text, in the inputs of each
``docker.Service``. No run replaces them, because Pulumi keeps an input whose changes it ignores."""

from collections.abc import Iterator, Sequence
from typing import Any

from cloudlet.operations.pulumi_cli import PulumiStack
from components.compose.identifiers import NAMESPACE_LABEL
from components.state.stacks import DeployedService

# Later releases set none of these.
_DEFINED = ("env", "args", "commands", "healthcheck", "labels")


def remove(stack: PulumiStack, saved: Sequence[Any]) -> None:
    """Edits the state if it has such inputs. Call it after `up`, which reads them to say which
    secrets to rotate."""
    if not any(_with_definition(saved)):
        return
    state = stack.read_state()
    for inputs in _with_definition(state["deployment"]["resources"]):
        image = inputs["taskSpec"]["containerSpec"]["image"]
        inputs["taskSpec"] = {"containerSpec": {"image": image}}
        if isinstance(inputs.get("labels"), list):
            inputs["labels"] = [
                label for label in inputs["labels"] if label.get("label") == NAMESPACE_LABEL
            ]
    stack.replace_state(state)


def _with_definition(saved: Sequence[Any]) -> Iterator[dict[str, Any]]:
    # A service of the user's own program has no rollout.
    service_ids = [service.service_id for service in DeployedService.all(saved)]
    for resource in saved:
        if resource["type"] == "docker:index/service:Service" and resource.get("id") in service_ids:
            container = resource["inputs"].get("taskSpec", {}).get("containerSpec", {})
            if any(map(container.get, _DEFINED)):
                yield resource["inputs"]
