"""Joins a phone to the swarm, after it has left any old swarm."""

from collections.abc import Collection
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from threading import Lock, Semaphore
from typing import Any

from components.base.polling import poll, wait_past_stall, wait_until
from components.dynamic import echo
from components.dynamic.props import SwarmProps
from components.project.hints import hint
from components.remote.engine_api import NO_LEADER, Engine, EngineError, NoLeaderError, engine
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, connect
from components.remote.swarm_api import (
    LISTEN,
    cluster_id,
    delete_node,
    has_joined,
    inspect_node,
    name_of,
    nodes_by_id,
    swarm_state,
    update_node,
)
from components.remote.swarm_objects import NodeObject
from components.run import shared

from . import addresses, leaving, reaching

JOIN_TIMEOUT_SECONDS = 60.0
READY_TIMEOUT_SECONDS = 60.0
# Docker starts a stopped node again after at most 30 s.
RESTART_TIMEOUT_SECONDS = 35.0
# Each join polls a manager. With 27 at once, a slow one no longer admits the phones in time.
PARALLEL_JOINS = 4
_NO_ALPN = "missing selected ALPN property"


class _OldManagerError(PhoneError):
    """The phone's Docker refuses the TLS handshake of a manager with Docker 27 or older."""


class _OpenJoins:
    """The phones whose swarm joins this run has begun, and that have not yet succeeded."""

    def __init__(self) -> None:
        self.phones: set[str] = set()
        self.mutex = Lock()
        self.turns = Semaphore(PARALLEL_JOINS)


def join(
    host: Host,
    props: SwarmProps,
    manager: Engine,
    *,
    address: str,
    role: str,
    staying: Collection[str] = (),
) -> str:
    """Joins the phone to the swarm, unless it is a member already. Returns its node id.

    Every phone joins as a worker. One that joins as a manager gives up and forgets its node if the
    leader answers late, although Raft may count it already; with a single manager, the quorum is
    then lost. A promoted worker keeps its node, and Docker asks the leader again. The node starts
    paused, so that no task starts before it has its role and labels.

    ``role`` is the phone's role in the lab's file. ``staying`` names the managers that this `up`
    does not demote.

    Raises:
        PhoneError: the phone manages a different swarm, reaches no manager, or did not become ready
            in time; or the IP addresses of all managers have changed since they joined.
    """
    _refuse_moved_swarm(manager, props)
    attempt = partial(_join, host, props, manager, address=address, role=role, staying=staying)
    try:
        return attempt()
    except _OldManagerError:
        # A Docker that ran before the phone's setup lacks ACCEPT_OLD_MANAGERS of engine.sh.
        echo(f"{host.name}: restarting Docker, so that it accepts a manager with an older Docker")
        with connect(host) as session:
            run_script(session, "restart_docker.sh")
        return attempt()


def _join(
    host: Host,
    props: SwarmProps,
    manager: Engine,
    *,
    address: str,
    role: str,
    staying: Collection[str],
) -> str:
    with shared(_OpenJoins).turns, engine(host) as phone:
        state = _state_past_restart(phone)
        if state["NodeID"] and (listed := nodes_by_id(manager).get(state["NodeID"])):
            if not _must_join_again(listed, state, role):
                # The reply to this run's own request may have been lost.
                is_open = host.name in shared(_OpenJoins).phones
                return _await_join(manager, phone) if is_open else state["NodeID"]
            echo(f"{host.name}: its last join or promotion did not finish, so it joins again")
            # In this order, because Swarm refuses to delete a node that has entered Raft meanwhile.
            delete_node(manager, state["NodeID"])
            phone.post("/swarm/leave", force=True)
        elif state["LocalNodeState"] != "inactive":
            _leave_old_swarm(host, phone, state, props, address)
        _refuse_old_raft_addresses(manager, props)
        _begin_join(manager, host.name)
        token = manager.get("/swarm")["JoinTokens"]["Worker"]
        remote = _remote_addresses(manager, staying)
        request = {
            "ListenAddr": LISTEN,
            "AdvertiseAddr": address,
            "RemoteAddrs": remote,
            "JoinToken": token,
            "Availability": "pause",
        }
        try:
            has_ended = _request_join(phone, request)
        except NoLeaderError as error:
            _explain_old_manager(host.name, error.reason)
            # Docker returns the same error if the phone cannot reach any manager.
            reaching.require_manager(host, remote)
            raise
        if not has_ended:
            reaching.require_manager(host, remote)
        return _await_join(manager, phone)


def _await_join(manager: Engine, phone: Engine) -> str:
    """Waits until the managers list the phone as ready, and returns its node id."""
    state: dict[str, Any] = {}

    def is_ready() -> bool:
        nonlocal state
        state = swarm_state(phone)
        # Docker does not repeat a join that has failed in the background.
        if state["LocalNodeState"] == "error" and NO_LEADER.search(state.get("Error", "")):
            _explain_old_manager(phone.phone, state["Error"])
            raise NoLeaderError(phone.phone, HTTPStatus.SERVICE_UNAVAILABLE, state["Error"])
        node = nodes_by_id(manager).get(state["NodeID"]) if state["NodeID"] else None
        return node is not None and node["Status"]["State"] == "ready"

    if wait_past_stall(is_ready, JOIN_TIMEOUT_SECONDS, every=0.1):
        _end_join(manager, phone.phone)
        return state["NodeID"]
    raise PhoneError(
        f"{phone.phone} joined the swarm, but was not ready within {JOIN_TIMEOUT_SECONDS:.0f} s "
        f"({state.get('Error') or state['LocalNodeState']}); check that the phone "
        "reaches ports 2377 and 7946 of the managers, and that the phone's clock is right"
    )


def _explain_old_manager(name: str, reason: str) -> None:
    if _NO_ALPN in reason:
        raise _OldManagerError(
            f"{name} cannot join the swarm, because its Docker refuses a manager whose Docker is "
            f"older than 28. Upgrade Docker on the managers, and run `{hint('up')}` again"
        )


def _refuse_moved_swarm(manager: Engine, props: SwarmProps) -> None:
    known = {phone["address"]: Host.from_inputs(phone) for phone in props["managers"]}
    if swarm_state(manager).get("NodeAddr") not in known:
        addresses.refuse_moved_swarm(known)


def _refuse_old_raft_addresses(manager: Engine, props: SwarmProps) -> None:
    known = {phone["address"]: Host.from_inputs(phone) for phone in props["managers"]}
    if not any(address.rpartition(":")[0] in known for address in _remote_addresses(manager, ())):
        addresses.refuse_moved_swarm(known, for_join=True)


def _state_past_restart(phone: Engine) -> dict[str, Any]:
    """Returns the phone's swarm state. Between two attempts to enter Raft, Docker stops the node,
    and reports no node id."""
    state: dict[str, Any] = {}
    for _ in poll(RESTART_TIMEOUT_SECONDS):
        state = swarm_state(phone)
        if state["NodeID"] or not state.get("Error", "").startswith("manager stopped"):
            break
    return state


def _must_join_again(listed: NodeObject, state: dict[str, Any], role: str) -> bool:
    # A manager that is already in the Raft group must not leave: that could break the quorum.
    if listed.get("ManagerStatus"):
        return False
    # Swarm refuses to demote a node whose promotion has failed.
    return _is_still_joining(state) or (leaving.awaits_promotion(listed) and role == "worker")


def _is_still_joining(state: dict[str, Any]) -> bool:
    known: list[dict[str, str]] = state.get("RemoteManagers") or []
    return state["LocalNodeState"] == "pending" and [other["NodeID"] for other in known] == [""]


def _begin_join(manager: Engine, name: str) -> None:
    with shared(_OpenJoins).mutex:
        _remove_failed_joins(manager)
        shared(_OpenJoins).phones.add(name)


def _end_join(manager: Engine, name: str) -> None:
    """Records that the phone's join has succeeded. After a timeout, Docker continues to join in the
    background, so this is not called then."""
    with shared(_OpenJoins).mutex:
        shared(_OpenJoins).phones.discard(name)
        # The join has succeeded, even if a leader election makes this cleanup fail.
        with suppress(PhoneError):
            _remove_failed_joins(manager)


def _remove_failed_joins(manager: Engine) -> None:
    """Deletes the nodes of failed joins. The node of a join in progress looks the same, so this
    does nothing while another phone is joining."""
    if shared(_OpenJoins).phones:
        return
    for node_id, node in nodes_by_id(manager).items():
        if not has_joined(node):
            delete_node(manager, node_id)
            echo(f"removed the entry {node_id} of a failed join from the managers' list")


def _request_join(phone: Engine, request: dict[str, Any]) -> bool:
    """Asks the phone's Docker to join the swarm, and returns whether the join finished. Docker
    responds after at most 20 s, and then continues in the background."""
    try:
        phone.post("/swarm/join", request)
    except EngineError as error:
        if "continue in the background" not in error.reason:
            raise
        return False
    return True


def wait_until_ready(manager: Engine, node_id: str, host: Host) -> None:
    """Waits until a node that was down is ready again. A timeout only prints a warning.

    Swarm creates a global service's tasks only on ready nodes. Without this wait, a deployment
    would count as complete before the service runs on this node.
    """

    name = host.name

    def state() -> str:
        # After a quick reboot, the managers list the node as ready before it has reconnected.
        with suppress(PhoneError), engine(host) as phone:
            if swarm_state(phone)["LocalNodeState"] == "pending":
                return "pending"
        return inspect_node(manager, node_id)["Status"]["State"]

    if not wait_until(lambda: state() == "ready", READY_TIMEOUT_SECONDS):
        echo(
            f"{name}: after {READY_TIMEOUT_SECONDS:.0f} s, its state in the swarm is still "
            f"{state()}. Reboot it with `{hint('drill-reboot', phone=name)}`"
        )


def remove_stale_nodes(manager: Engine, node_id: str, name: str) -> None:
    """Deletes the old nodes of the phone ``name``, whose current node is ``node_id``.

    Any other node with the phone's label is stale, even if it is still listed as ready. So is an
    unlabelled node that is down and has the phone's hostname, which an interrupted join leaves.
    Labelled nodes of other phones stay, because phones of one model often share a hostname.
    """
    nodes = nodes_by_id(manager)
    hostname = nodes[node_id]["Description"].get("Hostname")
    for other_id, other_node in nodes.items():
        unlabelled = name_of(other_node) == other_id
        is_abandoned = (
            unlabelled
            and other_node["Status"]["State"] == "down"
            and other_node["Description"].get("Hostname") == hostname
        )
        if other_id != node_id and (name_of(other_node) == name or is_abandoned):
            # Swarm refuses to demote a manager that is not in the Raft group.
            if other_node.get("ManagerStatus"):
                update_node(manager, other_id, lambda spec: spec.update(Role="worker"))
            delete_node(manager, other_id)
            echo(f"{name}: removed its old entry {other_id} from the managers' list")


def _leave_old_swarm(
    host: Host, phone: Engine, state: dict[str, Any], props: SwarmProps, address: str
) -> None:
    # The phone was off when the lab got a new router. No other manager can reach it any more.
    is_stranded = not cluster_id(state) and state.get("NodeAddr") not in (None, "", address)
    if state["ControlAvailable"] and not is_in_swarm(state, props) and not is_stranded:
        other = cluster_id(state)
        named = f" ({other})" if other else ""
        raise PhoneError(
            f"{host.name} manages a different swarm{named}. If nobody needs that swarm, run "
            f"`docker swarm leave --force` on {host.name}"
        )
    echo(f"{host.name}: leaving its old swarm")
    phone.post("/swarm/leave", force=True)


def is_in_swarm(state: dict[str, Any], props: SwarmProps) -> bool:
    """Returns whether a phone with this swarm state belongs to the lab's swarm. Workers, and
    managers without a quorum, report no swarm id; they belong to it if they know the address of one
    of the lab's managers."""
    if cluster_id(state):
        return cluster_id(state) == props["swarm_id"]
    lab_managers = {manager["address"] for manager in props["managers"]}
    others: list[dict[str, str]] = state.get("RemoteManagers") or []
    return any(other["Addr"].rpartition(":")[0] in lab_managers for other in others)


def _remote_addresses(manager: Engine, staying: Collection[str]) -> list[str]:
    """Returns the reachable managers' addresses, those in ``staying`` first. Docker joins through
    the first address only, and hangs if that manager stops meanwhile."""
    nodes = sorted(nodes_by_id(manager).values(), key=lambda node: name_of(node) not in staying)
    statuses = [status for node in nodes if (status := node.get("ManagerStatus"))]
    return [
        status.get("Addr", "") for status in statuses if status.get("Reachability") == "reachable"
    ]
