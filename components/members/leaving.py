"""Promotes, demotes and removes swarm nodes without losing the quorum.

It changes one manager at a time, checks the quorum first, and waits until the change is complete.
"""

from collections.abc import Callable, Collection
from contextlib import suppress
from typing import Any

from components import dial
from components.base import quorum
from components.base.polling import poll, wait_past_stall, wait_until
from components.dynamic import echo, reporting_phone_errors
from components.project.hints import hint
from components.project.program_terms import lab_source, role_setting
from components.remote.engine_api import Engine, NoLeaderError, engine
from components.remote.logins import connect
from components.remote.manager_client import until_answered
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import (
    delete_node,
    has_joined,
    name_of,
    nodes_by_id,
    swarm_state,
    update_node,
)
from components.remote.swarm_objects import NodeObject
from components.run import RunLock, shared

DRAIN_TIMEOUT_SECONDS = 120.0
ROLE_TIMEOUT_SECONDS = 40.0
# Usually two seconds. If the node was a manager a moment ago, Swarm first waits twice for 16 s.
VOTE_TIMEOUT_SECONDS = 90.0
# Three heartbeats of 5 s, and a margin.
DROP_OUT_TIMEOUT_SECONDS = 20.0
# A task in one of these states has a running container, or will soon have one.
ACTIVE_STATES = ("starting", "running")


class RoleChangeLock(RunLock):
    """A lock that allows only one promotion or demotion at a time, to protect the quorum."""


class FailedPromotionError(PhoneError):
    """A promoted node has not entered the Raft group. Swarm can delete, but not demote it."""


def awaits_promotion(node: NodeObject) -> bool:
    """Returns whether the node is promoted, but has not entered the Raft group."""
    return node["Spec"]["Role"] == "manager" and not node.get("ManagerStatus")


def promote(manager: Engine, node_id: str, name: str) -> None:
    """Promotes the node, and waits until it is a reachable manager. Raises PhoneError."""
    # A manager need not wait for the promotions of others.
    if is_reachable(nodes_by_id(manager)[node_id]):
        return
    with shared(RoleChangeLock):
        node = nodes_by_id(manager)[node_id]
        if is_reachable(node):
            return
        # A phone that was just switched on needs some heartbeats until it counts as ready.
        # One whose promotion fails may be down, too, because Docker keeps restarting its node.
        if not awaits_promotion(node) and not wait_past_stall(
            lambda: state_of(manager, node_id) == "ready", ROLE_TIMEOUT_SECONDS
        ):
            raise PhoneError(
                f"{name} is {state_of(manager, node_id)}, so it cannot become a manager; switch "
                f"it on, or write {role_setting('worker')} for it in {lab_source()}"
            )
        update_node(manager, node_id, lambda spec: spec.update(Role="manager"))
        if not wait_past_stall(
            lambda: is_reachable(nodes_by_id(manager)[node_id]), VOTE_TIMEOUT_SECONDS, every=0.1
        ):
            raise PhoneError(
                f"{name} did not become a manager within {VOTE_TIMEOUT_SECONDS:.0f} s, and its "
                "services may stop until it does. Check that it is on and that no firewall blocks "
                f"its port 2377, and run `{hint('up')}` again. Or write {role_setting('worker')} "
                f"for it in {lab_source()}, and run `{hint('refresh up')}`"
            )


def demote(
    manager: Engine, node_id: str, name: str, swarm_id: str, *, staying: Collection[str] = ()
) -> None:
    """Demotes the node to a worker. If the quorum requires it, managers that are down are demoted
    first, except those in ``staying``. Raises PhoneError if the quorum would still break."""
    with shared(RoleChangeLock):
        node = nodes_by_id(manager)[node_id]
        if node["Spec"]["Role"] == "worker" and not node.get("ManagerStatus"):
            return
        _ensure_quorum(manager, node_id, name, staying)
        _become_worker(manager, node_id)
        # Connections to the swarm through this phone must find another manager.
        dial.forget(swarm_id)


def goes_down_after_demotion(manager: Engine, node_id: str, host: Host) -> bool:
    """Waits, and returns whether Swarm changes the state of a just demoted node to down.

    The node sent its heartbeats through its own manager process, which now stops. It may miss more
    than three while it looks for another manager, and Swarm lists it as ready until then.
    """

    def is_down() -> bool:
        return state_of(manager, node_id) == "down"

    if is_down():
        return False
    # The manager process may stop some seconds after Swarm lists the node as a worker.
    with suppress(PhoneError), engine(host) as phone:
        wait_until(
            lambda: is_down() or not swarm_state(phone)["ControlAvailable"], ROLE_TIMEOUT_SECONDS
        )
    return wait_until(is_down, DROP_OUT_TIMEOUT_SECONDS, every=0.5)


def remove(manager: Engine, node_id: str, host: Host, swarm_id: str, *, gone: bool = False) -> None:
    """Removes a phone from the swarm: drain, demote, leave, and delete the node. Set ``gone`` if
    the phone no longer runs this node, and so reports no tasks to wait for. Raises PhoneError if
    the removal would break the quorum."""
    node = nodes_by_id(manager).get(node_id)
    if node is None:
        leave(host, node_id)
        return
    if name_of(node) not in (host.name, node_id):
        # The phone is a member under its new name in the lab's config file.
        return
    if node.get("ManagerStatus"):
        with shared(RoleChangeLock):
            _ensure_quorum(manager, node_id, host.name, ())
    update_node(manager, node_id, lambda spec: spec.update(Availability="drain"))
    if not gone and settled_state(manager, node_id) == "ready":
        wait_drained(manager, node_id, host.name)
    if node.get("ManagerStatus") or not gone:
        with suppress(FailedPromotionError):
            demote(manager, node_id, host.name, swarm_id)
    if nodes_by_id(manager)[node_id]["Spec"]["Role"] == "manager":
        # In this order, because Swarm refuses to delete a node that has entered Raft meanwhile.
        delete_node(manager, node_id)
        leave(host, node_id)
    else:
        leave(host, node_id)
        delete_node(manager, node_id)


def settled_state(manager: Engine, node_id: str) -> str:
    """Returns the node's state, after waiting out the ``unknown`` that follows an election."""
    wait_until(lambda: state_of(manager, node_id) != "unknown", ROLE_TIMEOUT_SECONDS)
    return state_of(manager, node_id)


def state_of(manager: Engine, node_id: str) -> str:
    """Returns the node's state: ready, down, unknown or disconnected."""
    return nodes_by_id(manager)[node_id]["Status"]["State"]


def leave(host: Host, node_id: str) -> None:
    """Runs ``docker swarm leave`` on the phone, unless it now has a different node id."""
    leave_if(host, lambda state: state["NodeID"] in (node_id, ""))


def leave_if(host: Host, belongs: Callable[[dict[str, Any]], bool]) -> None:
    """Runs ``docker swarm leave`` on the phone, if ``belongs`` returns true for the ``Swarm``
    section of its ``docker info``. For an unreachable phone it only prints the error; the resource
    ``Contact`` later tells the user how to remove that phone."""

    def attempt() -> None:
        with engine(host) as phone:
            state = swarm_state(phone)
            if state["LocalNodeState"] != "inactive" and belongs(state):
                phone.post("/swarm/leave", force=True)

    with reporting_phone_errors():
        until_answered(attempt)


def delete_certificate_keys(host: Host) -> None:
    """Deletes the ACME keys on a removed manager. It only prints an error, as in `leave`."""
    with reporting_phone_errors(), connect(host) as session:
        run_script(session, "certificate_keys.sh")


def is_reachable(node: NodeObject) -> bool:
    """Returns whether the node is a manager that the other managers can reach."""
    status = node.get("ManagerStatus") or {}
    return status.get("Reachability") == "reachable"


def is_last_manager(manager: Engine, node_id: str) -> bool:
    """Returns whether no other node is a manager, or is about to become one."""
    nodes = filter(has_joined, nodes_by_id(manager).values())
    return {node["ID"] for node in nodes if node["Spec"]["Role"] == "manager"} == {node_id}


def _check_removal(manager: Engine, node_id: str, name: str) -> quorum.QuorumCheck:
    managers: set[str] = set()
    reachable: set[str] = set()
    for key, node in nodes_by_id(manager).items():
        if node.get("ManagerStatus"):
            label = name if key == node_id else name_of(node)
            managers.add(label)
            if is_reachable(node):
                reachable.add(label)
    return quorum.check_removal(managers=managers, reachable=reachable, leaving={name})


def _ensure_quorum(manager: Engine, node_id: str, name: str, staying: Collection[str]) -> None:
    if not _check_removal(manager, node_id, name).keeps_majority:
        for dead_id, node in nodes_by_id(manager).items():
            dead = bool(node.get("ManagerStatus")) and node["Status"]["State"] == "down"
            if dead and dead_id != node_id and name_of(node) not in staying:
                # Its node stays, because its own membership may be changing it at this moment.
                _become_worker(manager, dead_id)
                echo(
                    f"{name_of(node)} is down. cloudlet made it a worker, because the "
                    f"swarm would otherwise lose its majority without {name}"
                )
    verdict = _check_removal(manager, node_id, name)
    if not verdict.keeps_majority:
        raise PhoneError(f"{name} stays a manager: {verdict.reason}")


def _await_promotion(manager: Engine, node_id: str) -> None:
    if not wait_past_stall(
        lambda: not awaits_promotion(nodes_by_id(manager)[node_id]), VOTE_TIMEOUT_SECONDS
    ):
        name = name_of(nodes_by_id(manager)[node_id])
        command = hint("shell", phone=name, cmd="docker swarm leave --force")
        raise FailedPromotionError(
            f"{name} was promoted, but has not become a manager, so Swarm cannot make it a worker "
            f"again. Run `{command}`, and then `{hint('refresh up')}`"
        )


def _become_worker(manager: Engine, node_id: str) -> None:
    _await_promotion(manager, node_id)
    update_node(manager, node_id, lambda spec: spec.update(Role="worker"))
    leaderless: NoLeaderError | None = None

    def done() -> bool:
        nonlocal leaderless
        try:
            node = nodes_by_id(manager)[node_id]
        except NoLeaderError as error:
            # Before a leader becomes a worker, the others elect a new leader.
            leaderless = error
            return False
        leaderless = None
        return not node.get("ManagerStatus")

    if not wait_past_stall(done, ROLE_TIMEOUT_SECONDS):
        raise leaderless or PhoneError(
            f"{name_of(nodes_by_id(manager)[node_id])} still counts as a manager after "
            f"{ROLE_TIMEOUT_SECONDS:.0f} s; run `{hint('up')}` again"
        )


def wait_drained(manager: Engine, node_id: str, name: str) -> None:
    """Waits until a drained node runs no tasks. A timeout only prints a warning."""
    left = -1
    for _ in poll(DRAIN_TIMEOUT_SECONDS, every=0.5):
        tasks = manager.get("/tasks", filters={"node": [node_id]})
        working = sum(task["Status"]["State"] in ACTIVE_STATES for task in tasks)
        if working and working != left:
            echo(f"{name}: {working} task{'s' if working > 1 else ''} left")
        left = working
        # A phone that has just died counts as ready for some seconds, and its tasks never stop.
        if working == 0 or state_of(manager, node_id) == "down":
            return
    echo(f"{name}: {left} tasks did not stop within {DRAIN_TIMEOUT_SECONDS:.0f} s; continuing")
