"""Stops a service's tasks and deletes the service, also if its rollout has failed.

The docker provider fails to delete a service that is gone, as after a killed run. So Pulumi only
forgets a ``docker.Service``. A ``Rollout`` cannot delete it either, because Pulumi records no
resource whose creation fails. A ``Drain`` is created before the rollout, and that cannot fail.
"""

from collections.abc import Mapping
from typing import Any, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, Resource

from components.dynamic import Provider, echo_once, targeting
from components.dynamic.props import SwarmProps
from components.handover.claims import Claims
from components.handover.service_plan import CLAIMS, STOPPED
from components.pulumi_compat import recorded_inputs
from components.remote.engine_api import suppress_status
from components.remote.swarm_api import Access, inspect_service, manager_of
from components.services import carriers, stopping
from components.services.specs.docker_spec import is_job
from components.state.stacks import DockerObject
from components.unrecorded import sweep


class _Outputs(TypedDict):
    service_id: str  # empty for a job


class _Inputs(_Outputs, SwarmProps):
    service: str


class DrainProvider(Provider):
    """Removes a service on delete. The resource's id is the service's name."""

    replaces = ("service_id",)

    def create(self, props: _Inputs) -> CreateResult:
        # The managers stay out of the outputs, to keep the Pulumi state small.
        return CreateResult(props["service"], {"service_id": props["service_id"]})

    def delete(self, _id: str, _props: _Outputs) -> None:
        props: dict[str, Any] = {**recorded_inputs(), **_props}
        if targeting.is_swarm_lost(props["swarm_id"]):
            return
        with manager_of(props) as manager:
            carriers.sweep(manager)
            with suppress_status(404):
                if not _props["service_id"]:
                    # A service may have taken the job's name by now.
                    if is_job((service := inspect_service(manager, _id))["Spec"]):
                        stopping.remove(manager, service["ID"])
                elif _has_own_deletion(_props["service_id"]):
                    stopping.drain(manager, _props["service_id"])
                else:
                    stopping.remove(manager, _props["service_id"])
            sweep.remove_postponed(manager, _id, echo_once)


class Drain(Resource, module="cloudlet", name="Drain"):
    """A resource whose deletion removes a service. Creating it has no effect. Its inputs
    record what the rollout is about to take, and from whom."""

    def __init__(
        self,
        name: str,
        *,
        service: str,
        service_id: pulumi.Input[str],
        access: Access,
        claims: Claims | None = None,
        predecessors: pulumi.Input[Mapping[str, str] | None] = None,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "service": service,
            "service_id": service_id,
            CLAIMS: claims.to_input() if claims else None,
            STOPPED: predecessors,
            **access.to_inputs(),
        }
        super().__init__(DrainProvider(), name, inputs, opts)


def _has_own_deletion(service_id: str) -> bool:
    """Returns whether the service's resource deletes it, as in the state of an older release."""
    recorded = DockerObject.all(targeting.state())
    return any(old.id == service_id and not old.is_retained for old in recorded)
