"""Repeats the handovers that the rollback of an update has undone.

Rollouts that succeed before their trial fails are in Pulumi's state, which so has their handover as
finished. Only the swarm shows that the predecessor has its ports and volumes again.
"""

from components.compose.identifiers import ROLLED_BACK_LABEL
from components.dynamic import targeting
from components.remote.engine_api import Engine
from components.remote.swarm_objects import ServiceSpec
from components.services.sending import wants_tasks
from components.state import identities
from components.state.records import Saved

from . import predecessors, service_plan
from .claims import Claims, exclusive
from .services import HandoverProps


def with_undone(
    manager: Engine, swarm_id: str, spec: ServiceSpec, planned: HandoverProps | None
) -> HandoverProps | None:
    """Adds those handovers to the ``planned`` ones of the rollout that will send ``spec``."""
    services = manager.get("/services", filters={"label": [ROLLED_BACK_LABEL]})
    if not (reverted := {one["Spec"]["Name"]: Claims.from_spec(one["Spec"]) for one in services}):
        return planned
    freed = service_plan.taken_back(_saved(swarm_id), reverted)
    own, needed = freed.pop(spec["Name"], Claims()), Claims.from_spec(spec)
    leaving = own - needed
    present = predecessors.all_specs(manager).get(spec["Name"])
    if present and wants_tasks(present):
        needed -= Claims.from_spec(present)

    props = (planned or HandoverProps()).copy()
    if leaving.ports or leaving.volumes:
        props["stops_first"] = True
    for name, claims in freed.items():
        if exclusive(claims, needed):
            props["stops"] = sorted({*props.get("stops", ()), name})
            props["volumes"] = sorted({*props.get("volumes", ()), *claims.volumes & needed.volumes})
    return props or planned


def _saved(swarm_id: str) -> Saved:
    return identities.of_stacks(targeting.state(), swarm_id)
