"""Repeats the handovers that the rollback of an update has undone.

Rollouts that succeed before their trial fails are in Pulumi's state, which therefore records their
handover as finished. Only the swarm shows that the predecessor has its ports and volumes again.
"""

from components.compose.identifiers import NAMESPACE_LABEL, ROLLED_BACK_LABEL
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
    if not (reverted := {one["Spec"]["Name"]: one["Spec"] for one in services}):
        return planned
    recorded = service_plan.deployed(_saved(swarm_id))
    # What each service has again, although its last rollout gave it up.
    freed = {
        name: Claims.from_spec(reverted[name]) - recorded[name]
        for name in reverted.keys() & recorded.keys()
    }
    service, needed = spec["Name"], Claims.from_spec(spec)
    leaving = freed.pop(service, Claims()) - needed
    present = predecessors.all_specs(manager).get(service)
    if present and wants_tasks(present):
        needed -= Claims.from_spec(present)

    props = (planned or HandoverProps()).copy()
    stopping: list[str] = []
    if any(exclusive(leaving, claims) for name, claims in recorded.items() if name != service):
        props["stops_first"] = True
        stopping.append(service)
    for name, claims in freed.items():
        if not exclusive(claims, needed):
            continue
        props["volumes"] = sorted({*props.get("volumes", ()), *claims.volumes & needed.volumes})
        # The plan has each predecessor that the files have lost.
        if name not in props.get("stops", ()):
            props["stops"] = [*props.get("stops", ()), name]
            props["staying"] = [*props.get("staying", ()), name]
            stopping.append(name)
    if stopping and "guarded_stacks" not in props:
        stacks = {reverted[name].get("Labels", {}).get(NAMESPACE_LABEL, "") for name in stopping}
        props["guarded_stacks"] = sorted(stacks)
    return props or planned


def _saved(swarm_id: str) -> Saved:
    return identities.of_stacks(targeting.state(), swarm_id)
