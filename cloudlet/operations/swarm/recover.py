"""`recover`: lets one manager continue alone after the swarm has permanently lost its quorum."""

from collections.abc import Callable, Sequence

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import LIST_TIMEOUT_SECONDS, list_nodes_from
from cloudlet.operations.prompts import confirm
from cloudlet.operations.volumes import homes
from components.base import quorum
from components.members import addresses
from components.phones.survey import survey
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.parallel import query_reachable
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import cluster_id, swarm_state
from components.state import state_edits

from . import carry_over, sole_manager


def recover(lab: DeployedLab, phone: str, echo: Callable[[str], None], *, yes: bool) -> None:
    """Makes the phone the swarm's only manager, after confirmation.

    Raises:
        OperationError: the swarm has quorum, the phone is not a manager of this swarm, or the user
            declined.
    """
    host = lab.host(phone)
    _refuse_others(lab, host)
    _refuse_with_quorum(host, lab.managers)
    others = [manager.name for manager in lab.managers if manager.name != phone]
    confirm(
        f"{phone} will continue as the only manager, with its own copy of the swarm's data. If you "
        "can switch most managers on again, do that instead: then nothing is lost.\nThe other "
        f"managers ({', '.join(others) or 'none'}) will come back as workers. If some of them are "
        "off, leave them off until this command ends."
        + "".join(f"\n{line}" for line in homes.warnings(lab)),
        yes=yes,
    )
    lab_homes = homes.find_deployed_homes(lab)
    ran = carry_over.running_images(lab_homes.answering)
    sole_manager.force_new_cluster(lab, host)
    try:
        carry_over.after_recovery(lab, host, lab_homes, ran, echo)
    except PhoneError as error:
        echo(f"warning: {error}. `{hint('refresh up')}` repeats the changes that {phone} missed")
    state = state_edits.with_volumes_to_check(lab.stack.read_state())
    state = state_edits.with_known_manager(state, phone)
    lab.stack.replace_state(state_edits.as_workers(state, others))
    echo(
        f"{phone} leads the swarm alone. Now switch the other managers on and run "
        f"`{hint('up', stack=lab.stack.name)}`, which makes them managers again"
    )


def _refuse_others(lab: DeployedLab, host: Host) -> None:
    with engine(host) as client:
        state = swarm_state(client)
    if not state["ControlAvailable"]:
        raise OperationError(
            f"{host.name} is not a manager (its swarm state is {state['LocalNodeState']}); choose "
            "a manager, because only managers have the swarm's data"
        )
    address = lab.configured.phones[host.name].address
    if state.get("NodeAddr", address) != address and addresses.lost_address(survey(host)):
        raise OperationError(
            f"Swarm still advertises {host.name} at {state['NodeAddr']}, and a recovery would keep "
            "that address; choose a manager whose address has not changed. If there is none, "
            f"`{hint('take-over')}` creates a new swarm"
        )
    known = cluster_id(state)
    if known and lab.swarm_id and known != lab.swarm_id:
        raise OperationError(f"{host.name} manages a different swarm ({known}), not this lab's")


def _refuse_with_quorum(host: Host, others: Sequence[Host]) -> None:
    """Raises OperationError if the swarm has quorum. Queries all managers, because ``host`` may
    only be partitioned; recovering it would then start a second swarm with the same services."""
    asked = {manager.name: manager for manager in (host, *others)}
    for nodes in query_reachable(list_nodes_from, asked, LIST_TIMEOUT_SECONDS).values():
        managers = [node for node in nodes if node.is_manager]
        answering, needed = sum(node.reachable for node in managers), quorum.majority(len(managers))
        # A leader keeps listing nodes for a moment after it has lost its quorum.
        if answering >= needed:
            raise OperationError(
                f"nothing to recover: the swarm has quorum, as {answering} of "
                f"{len(managers)} managers answer and {needed} are enough"
            )
