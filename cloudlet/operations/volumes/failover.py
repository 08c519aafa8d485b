"""Changes the home of a protected stack. The phones do the work, so a kill harms nothing."""

import time
from collections.abc import Callable, Collection
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from components.compose.spelling import misspelt
from components.project.hints import hint
from components.remote.ssh import PhoneError
from components.remote.swarm_api import any_manager, name_of, nodes_by_id, wait_until
from components.services.waiting import wait_converged
from components.volumes import in_swarm, standby
from components.volumes.standby import Protected

from .copies import ago

# The old home's lease must end, and the managers may have to elect a leader.
TAKEOVER_SECONDS = 300.0
Print = Callable[[str], None]


def fail_over(lab: DeployedLab, stack: str, echo: Print, *, yes: bool) -> None:
    """Makes the standby the home; after a question, if the home cannot send its last writes."""
    found = standby.ask(lab.hosts)
    if stack not in found:
        raise OperationError(_why_unprotected(stack, lab.configured.stores))
    protected, record = found[stack], found[stack].record
    if protected.fact(record.home, "data") != "live":
        _take_over(lab, protected, echo, yes=yes)
    elif record.has_standby:
        hand_over(lab, protected, record.standby, echo)
    else:
        raise OperationError(f"{stack} has no standby; `{hint('status')}` has the reason")


def _why_unprotected(stack: str, configured: Collection[str]) -> str:
    if stack in configured:
        return (
            f"no phone that answers protects {stack}; `{hint('status')}` shows which phones "
            f"answer, and `{hint('up')}` switches failover on"
        )
    near = misspelt(stack, configured)
    remedy = f"write failover: true for the stack, and run `{hint('up')}`"
    return f"the lab's file protects no stack {stack}; " + (
        f"did you mean {near}?" if near else remedy
    )


def hand_over(lab: DeployedLab, protected: Protected, target: str, echo: Print) -> None:
    """The home stops the services, and sends their last writes to ``target``."""
    stack, record = protected.stack, protected.record
    if record.home not in protected.reports:
        raise OperationError(standby.takeover_hint(stack, record.home))
    if target != record.home:
        _check_target(lab, protected, target)
        echo(f"{record.home} hands {stack} over to {target}")
        standby.on(lab.hosts[record.home], stack, "want", target, *record)
        try:
            standby.wait(lab.hosts, stack, lambda now: now.record.home == target, "search")
        except PhoneError as error:
            standby.on(lab.hosts[record.home], stack, "want", "", *record)
            raise OperationError(f"{error}\nNo data is lost, and {stack} stays there") from None
    _await(lab, protected, target, echo)


def _take_over(lab: DeployedLab, protected: Protected, echo: Print, *, yes: bool) -> None:
    stack, record = protected.stack, protected.record
    received = {key: int(it["received"]) for key, it in protected.reports.items() if it["received"]}
    if not received:
        raise OperationError(
            f"neither {record.home} nor a phone with a snapshot of {stack} answers; switch one on"
        )
    target = max(received, key=lambda phone: (phone == record.standby, received[phone]))
    _check_target(lab, protected, target)
    confirm(
        f"{record.home} cannot hand {stack} over. {target} takes over with the snapshot that it "
        f"got {ago(received[target], time.time())}. Newer writes stay on {record.home}.",
        yes=yes,
    )
    standby.on(lab.hosts[target], stack, "want", target, *record)
    echo(f"waiting until {record.home} has surely stopped")
    ask = partial(standby.ask, {target: lab.hosts[target]}, [stack])
    wait_until(lambda: ask()[stack].fact(target, "wanted") != target, TAKEOVER_SECONDS, every=2)
    standby.on(lab.hosts[target], stack, "want", "", *record)
    if (home := ask()[stack].record.home) != target:
        raise OperationError(
            f"{home} stays the home of {stack}: it still speaks to {target}, or no manager answers"
        )
    _await(lab, protected, target, echo)


def _check_target(lab: DeployedLab, protected: Protected, target: str) -> None:
    if target not in protected.fact(target, "fitting").split():
        raise OperationError(
            f"{target} does not answer, or did not fit {protected.stack} at the last "
            f"`{hint('up')}`. To change a constraint, first allow the old and the new phones"
        )
    with any_manager(lab.managers, lab.swarm_id) as manager:
        nodes = [node for node in nodes_by_id(manager).values() if name_of(node) == target]
    if not any(node["Spec"]["Availability"] == "active" for node in nodes):
        raise OperationError(f"Swarm starts no task on {target}; `{hint('status')}` has the reason")


def _await(lab: DeployedLab, protected: Protected, target: str, echo: Print) -> None:
    with any_manager(lab.managers, lab.swarm_id) as manager:
        standby.wait(lab.hosts, protected.stack, lambda now: now.serves(manager))
        echo(f"{target} has {', '.join(protected.volumes)}")
        for service in in_swarm.services_of(manager, protected.volumes):
            wait_converged(manager, service)
            echo(f"{service} runs on {target}")
