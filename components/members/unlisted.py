"""Evicts removed managers that are still members of the Raft group.

After ``docker node demote`` and ``docker node rm --force`` of a running manager, that manager
rejoins the Raft group within half a minute. Swarm evicts it only when the leader changes (swarmkit,
``manager/role_manager.go``). Until then it counts as a member even if it is off. With three listed
managers, the quorum is then three of four members, so none of the three may fail.
"""

from collections.abc import Sequence

from components import dial
from components.base.polling import wait_until
from components.dynamic import echo
from components.remote.engine_api import Engine, EngineError
from components.remote.ssh import Host
from components.remote.swarm_api import (
    any_manager,
    leader_of,
    nodes_by_id,
    swarm_state,
    update_node,
)
from components.run import shared

from .leaving import RoleChangeLock, is_reachable

# An engine's /info lists a removed manager for some seconds longer than /nodes does.
PROPAGATION_TIMEOUT_SECONDS = 10.0
# Swarm picks the next leader at random among the managers that seem alive, as a removed one does
# once its phone has rejoined. Swarm gives up on such a manager after 25 s, and picks again.
TRANSFER_TIMEOUT_SECONDS = 120.0
# Usually two seconds. At worst, Swarm waits twice for 16 s before the node votes again.
REJOIN_TIMEOUT_SECONDS = 90.0


def evict_raft_members(manager: Engine, hosts: Sequence[Host], swarm_id: str) -> None:
    """Evicts Raft members that are not in the node list. Their manager processes must be stopped.

    To do so, it forces one leader change among ``hosts``, which moves no task. If that fails, it
    only tells the user to restart Docker on the leader.
    """
    if wait_until(lambda: not _unlisted(manager), PROPAGATION_TIMEOUT_SECONDS):
        return
    with shared(RoleChangeLock):
        leader_id, name = leader_of(manager)
        with any_manager(hosts, swarm_id, ask_last=name) as other:
            ended = other.phone != name and _transfer_leadership(other, leader_id, name)
        dial.forget(swarm_id)
    if not ended:
        echo(
            "the swarm still counts a removed manager. To correct this, wait until all managers "
            f"are up, and restart Docker on {name or 'the leader'}"
        )


def _transfer_leadership(other: Engine, leader_id: str, name: str) -> bool:
    """Briefly demotes the leader through the manager ``other``, to force an election. Returns
    whether removed managers have left Raft and the old leader is a manager again."""
    echo(f"{name} lets another manager lead, because Swarm forgets removed managers only then")
    try:
        update_node(other, leader_id, lambda spec: spec.update(Role="worker"))
    except EngineError as error:
        echo(str(error))
        return False
    # The node becomes a worker some seconds after it leaves the Raft group. If it is promoted again
    # before that, tasks that are constrained to managers stay on it.
    wait_until(
        lambda: leader_of(other)[0] not in ("", leader_id), TRANSFER_TIMEOUT_SECONDS, every=0.1
    )
    update_node(other, leader_id, lambda spec: spec.update(Role="manager"))

    def is_complete() -> bool:
        return not _unlisted(other) and is_reachable(nodes_by_id(other)[leader_id])

    return wait_until(is_complete, REJOIN_TIMEOUT_SECONDS)


def _unlisted(manager: Engine) -> set[str]:
    """Returns the ids of managers that are in the engine's /info, but not in /nodes.

    A joining manager appears in /nodes first, so /info is read first to avoid a false match.
    """
    known = {other["NodeID"] for other in swarm_state(manager).get("RemoteManagers") or ()}
    return known - nodes_by_id(manager).keys()
