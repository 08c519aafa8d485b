"""Builds the minimal arguments to create a ``docker.Service``; its full spec is sent later."""

from typing import Any, Final

import pulumi
import pulumi_docker as docker

from components.compose import Service
from components.compose.identifiers import MARK_LABEL, NAMESPACE_LABEL, NOWHERE

from . import marks

# The rollout sets these. The mode is not among them: Swarm cannot change it, so the plan must show
# a new service.
IGNORED: Final = (
    "taskSpec",
    "endpointSpec",
    "updateConfig",
    "rollbackConfig",
    "labels",
    "auth",
    "mode.replicated.replicas",
)
# Swarm cannot change a service's mode in place. In a state that pulumi-docker 5.1.0 has refreshed,
# an old ``global: true`` stays as if it were the default, so only ``replicated`` shows the change.
REPLACING: Final = ("mode.global", "mode.replicated")


def service_args(stack: str, service: Service, image: pulumi.Input[str]) -> dict[str, Any]:
    """Returns the arguments of a :class:`docker.Service` that runs no tasks yet."""
    name, is_global = f"{stack}_{service.name}", service.mode == "global"
    return {
        "name": name,
        "labels": [
            docker.ServiceLabelArgs(label=MARK_LABEL, value=marks.of_service(name, service.mode)),
            docker.ServiceLabelArgs(label=NAMESPACE_LABEL, value=stack),
        ],
        "mode": docker.ServiceModeArgs(global_=True)
        if is_global
        else docker.ServiceModeArgs(replicated=docker.ServiceModeReplicatedArgs(replicas=0)),
        "task_spec": docker.ServiceTaskSpecArgs(
            container_spec=docker.ServiceTaskSpecContainerSpecArgs(image=image),
            placement=docker.ServiceTaskSpecPlacementArgs(constraints=[NOWHERE])
            if is_global
            else None,
        ),
    }
