"""Queries a manager for services that cloudlet did not deploy; finds none if the query fails."""

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import open_without_secrets
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.recorded import RecordedState

from . import foreign, running

TIMEOUT_SECONDS = 5.0


def stacks(stack: PulumiStack) -> list[str] | None:
    """Lists the Swarm stacks and services not deployed by cloudlet; ``None`` if no manager
    answers."""
    swarm_and_state = _query(stack)
    return foreign.by_stack(foreign.services(*swarm_and_state)) if swarm_and_state else None


def warnings(stack: PulumiStack) -> list[str]:
    """Returns warnings about services that have local volumes and that cloudlet did not deploy.
    Without a manager there are none, as nothing can move those services then."""
    swarm_and_state = _query(stack)
    return foreign.warnings(*swarm_and_state) if swarm_and_state else []


def _query(stack: PulumiStack) -> tuple[running.SwarmSnapshot, RecordedState] | None:
    try:
        lab = open_without_secrets(stack)
        if not lab.recorded.outputs:
            return running.NOTHING, RecordedState()
        return running.ask_manager(lab.managers, TIMEOUT_SECONDS)[1], lab.recorded
    except OperationError:
        return None
