"""The resource for one phone's membership of the swarm.

A phone is a member if a manager lists its node id, and the phone itself reports the same id.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address
from typing import Any, NotRequired

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, ReadResult, Resource, UpdateResult
from pulumi.output import contains_unknowns

from components.compose.identifiers import DRAINED_LABEL
from components.dynamic import Provider, echo, echo_once, plan_words, reporting_phone_errors
from components.dynamic.memo import cached
from components.dynamic.props import HostProps, SwarmProps
from components.phones.survey import cached_survey, invalidate_survey
from components.project.program_terms import phone_setting
from components.remote.engine_api import Engine
from components.remote.host_cache import remember
from components.remote.manager_client import until_answered
from components.remote.ssh import Host
from components.remote.swarm_api import (
    Access,
    NoManagerError,
    any_manager,
    hosts_of,
    manager_of,
    nodes_by_id,
    update_node,
)
from components.remote.swarm_objects import NodeObject, NodeSpec
from components.services.readiness.settling import await_tasks
from components.storage.volumes.in_swarm import data_labels

from . import joining, leaving, portainer_agents, unlisted

# DOWN: the phone is reachable, but the managers get no heartbeat. LEFT: the managers do not list
# the phone, it reports another node id, or its promotion has failed.
READY, DOWN, LEFT = "ready", "down", "left"
# A refresh reads all memberships at almost the same time.
NODE_CACHE_SECONDS = 5.0


class _Props(SwarmProps):
    phone: HostProps
    address: str
    role: str
    availability: str
    labels: dict[str, str]
    leaders: list[str]  # the names of the managers in the lab's file
    state: NotRequired[str]  # READY as an input; a refresh may find DOWN or LEFT


class MembershipProvider(Provider):
    """Joins, updates and removes a swarm node. The resource's id is the node id."""

    updates = ("phone", "managers", "role", "availability", "labels", "state")
    replaces = ("swarm_id", "address")
    identified_by = "id"

    def create(self, props: _Props) -> CreateResult:
        remember(props["phone"])
        host = Host.from_inputs(props["phone"])

        def join(manager: Engine) -> str:
            node_id = joining.join(
                host,
                props,
                manager,
                address=props["address"],
                role=props["role"],
                staying=props["leaders"],
            )
            joining.remove_stale_nodes(manager, node_id, host.name)
            _set_spec(manager, node_id, host.name, props)
            unlisted.evict_raft_members(manager, hosts_of(props), props["swarm_id"])
            await_tasks(manager)
            return node_id

        node_id = _with_manager(props, join)
        invalidate_survey(host)
        return CreateResult(node_id, dict(props))

    def diff(self, _id: str, _olds: _Props, _news: _Props) -> DiffResult:
        remember(_news["phone"])
        if _olds["address"] != _news["address"] and not contains_unknowns(_news["address"]):
            echo_once(
                f"{_olds['phone']['name']}: its address changes from {_olds['address']} to "
                f"{_news['address']}. Swarm cannot change a member's address, so the phone leaves "
                "the swarm and joins again"
            )
        result = super().diff(_id, {"state": READY, **_olds}, _news)
        if _olds.get("state") == LEFT:
            result.replaces = [*(result.replaces or ()), "state"]
        return result

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        yield from super().reasons(olds, news)
        name = olds["phone"]["name"]
        if changes := ", ".join(plan_words.member_changes(olds, news)):
            yield f"{name}: {changes}"
        if olds.get("state") == DOWN:
            yield f"{name}: down in the swarm → ready"

    def read(self, id_: str, props: _Props) -> ReadResult:
        host = Host.from_inputs(props["phone"])
        listed = cached(
            ("nodes", props["swarm_id"]), lambda: _list_nodes(props), NODE_CACHE_SECONDS
        )
        if listed is None:
            return ReadResult(id_, dict(props))
        node = listed.get(id_)
        mismatch = _node_id_mismatch(host, id_)
        if node is None:
            echo(f"{host.name}: the managers no longer list it")
        elif mismatch:
            echo(f"{host.name}: the managers list it as node {id_}, but the phone {mismatch}")
        if node is None and mismatch:
            # Pulumi's dynamic host reads an id of None with empty properties as "deleted".
            return ReadResult(None, {})
        if node is None or mismatch:
            # The managers still list it, so it must be removed even if the phone does not join
            # again.
            return ReadResult(id_, {**props, "state": LEFT})
        if _has_failed_promotion(host, node):
            # Swarm cannot take such a promotion back.
            echo(f"{host.name}: its promotion to manager has failed, so it must join again")
            return ReadResult(id_, {**props, "state": LEFT})
        spec = node["Spec"]
        labels: dict[str, str] = spec.get("Labels") or {}
        # A phone's own programs drained the node temporarily, which is not drift.
        drained = DRAINED_LABEL in labels
        unmanaged = {DRAINED_LABEL, *data_labels(spec)}
        seen: dict[str, Any] = {
            # The actual role: an interrupted run may have changed only the role in the spec.
            "role": "manager" if node.get("ManagerStatus") else "worker",
            "availability": props["availability"] if drained else spec["Availability"],
            "labels": {key: value for key, value in labels.items() if key not in unmanaged},
            "address": _address(host, node, props["address"]),
            "state": _state(host, node),
        }
        return ReadResult(id_, {**props, **seen})

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        host = Host.from_inputs(_news["phone"])

        def change(manager: Engine) -> None:
            _set_spec(manager, _id, host.name, _news)
            demoted = (_olds["role"], _news["role"]) == ("manager", "worker")
            goes_down = demoted and leaving.goes_down_after_demotion(manager, _id, host)
            if goes_down or _olds.get("state") == DOWN:
                joining.wait_until_ready(manager, _id, host)
            if _olds["role"] != _news["role"]:
                portainer_agents.restart(manager, _id, host)
            await_tasks(manager)

        _with_manager(_news, change)
        return UpdateResult(dict(_news))

    def delete(self, _id: str, _props: _Props) -> None:
        host = Host.from_inputs(_props["phone"])
        try:
            # If this fails halfway, the next run continues.
            _with_manager(_props, lambda manager: _remove(manager, _id, host, _props))
        except NoManagerError as error:
            echo_once(str(error))
            if _props["role"] == "worker":
                leaving.leave(host, _id)


@dataclass(frozen=True, kw_only=True)
class MembershipArgs:
    """The settings of one swarm node. ``phone`` has the phone's SSH settings, and ``address`` is
    the IP address that it advertises. ``role`` is manager or worker, and ``availability`` is
    active, pause or drain. ``managers`` are the names of all phones with the role manager."""

    phone: pulumi.Input[dict[str, Any]]
    address: pulumi.Input[str]
    access: Access
    role: str
    labels: pulumi.Input[dict[str, str]]
    availability: str
    managers: Sequence[str]


class Membership(Resource, module="cloudlet", name="Membership"):
    """The phone's membership of the swarm; the resource's id is its node id."""

    def __init__(
        self, name: str, args: MembershipArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        inputs = {
            "phone": args.phone,
            "address": args.address,
            "role": args.role,
            "availability": args.availability,
            "labels": args.labels,
            "leaders": list(args.managers),
            "state": READY,
            **args.access.to_inputs(),
        }
        super().__init__(MembershipProvider(), name, inputs, opts)


def _with_manager[T](props: _Props, work: Callable[[Engine], T]) -> T:
    """Calls ``work`` with a manager's client, and again after a temporary error. The client repeats
    its own requests, but not those to the joining or leaving phone."""

    def attempt() -> T:
        name = props["phone"]["name"]
        with any_manager(hosts_of(props), props["swarm_id"], ask_last=name) as manager:
            return work(manager)

    return until_answered(attempt)


def _remove(manager: Engine, node_id: str, host: Host, props: _Props) -> None:
    if not leaving.is_last_manager(manager, node_id):
        gone = props.get("state") == LEFT
        leaving.remove(manager, node_id, host, props["swarm_id"], gone=gone)
        unlisted.evict_raft_members(manager, hosts_of(props), props["swarm_id"])
        await_tasks(manager)
        if props["role"] == "manager":
            leaving.delete_certificate_keys(host)


def _set_spec(manager: Engine, node_id: str, name: str, props: _Props) -> None:
    def change(spec: NodeSpec) -> None:
        before: dict[str, str] = spec.get("Labels") or {}
        labels = {**props["labels"], **data_labels(spec)}
        spec.update(Availability=props["availability"], Labels=labels)
        if DRAINED_LABEL in before and props["availability"] == "active":
            spec["Availability"] = "drain"
            spec["Labels"][DRAINED_LABEL] = before[DRAINED_LABEL]

    def change_without_activating(spec: NodeSpec) -> None:
        availability = spec["Availability"]
        change(spec)
        if spec["Availability"] == "active":
            spec["Availability"] = availability

    if props["role"] == "manager":
        # The label comes first, so that the next run knows the node if the promotion fails. Tasks
        # come last, because Portainer's agent reads the role only at its start.
        update_node(manager, node_id, change_without_activating)
        leaving.promote(manager, node_id, name)
        update_node(manager, node_id, change)
    else:
        update_node(manager, node_id, change)
        leaving.demote(manager, node_id, name, props["swarm_id"], staying=props["leaders"])


def _list_nodes(props: _Props) -> dict[str, NodeObject] | None:
    with reporting_phone_errors(), manager_of(props) as manager:
        return nodes_by_id(manager)
    return None


def _node_id_mismatch(host: Host, node_id: str) -> str:
    """Describes the node id that the phone itself reports, if it is not ``node_id``; else empty.

    An unreachable phone or a stopped Docker is no mismatch, because it may be temporary.
    """
    now = cached_survey(host)
    if now is None or not now.swarm.state or now.swarm.node_id == node_id:
        return ""
    return f"itself is node {now.swarm.node_id}" if now.swarm.node_id else "itself is in no swarm"


def _has_failed_promotion(host: Host, node: NodeObject) -> bool:
    """A promotion may take half a minute, so only the phone's own error shows a failure."""
    now = cached_survey(host)
    return leaving.awaits_promotion(node) and now is not None and now.swarm.state == "error"


def _state(host: Host, node: NodeObject) -> str:
    """Returns READY or DOWN for a node. An unreachable phone counts as READY, as it may be off.

    A rebooted phone is DOWN while the leader lists it as ``unknown`` or its own Docker reports
    ``pending``. DOWN makes `up` wait for the node. Waiting for its tasks would not work, because
    the managers still list the tasks from before the reboot as running.
    """
    now = cached_survey(host)
    if now is None:
        return READY
    heard = node["Status"]["State"] == "ready" and now.swarm.state != "pending"
    return READY if heard and now.docker.state == "running" else DOWN


def _address(host: Host, node: NodeObject, recorded: str) -> str:
    """Returns the node's advertised address; if that cannot be read, returns the one in Pulumi's
    state (``recorded``). The phone itself is queried, because managers see only the address from
    which a worker connects, which may be a different one."""
    now = cached_survey(host)
    managing = node.get("ManagerStatus") or {}
    advertised = now.swarm.address if now else ""
    for reported in (advertised, managing.get("Addr", "").rpartition(":")[0]):
        if _is_usable(reported):
            return reported
    heard = node["Status"].get("Addr", "")
    moved = _is_usable(heard) and heard != recorded and node["Status"]["State"] == "ready"
    if now is None and moved:
        echo(
            f"{host.name} does not answer, but the managers reach it at {heard}. If this is its "
            f"new address, write {heard} into {phone_setting(host.name, 'address')}"
        )
    return recorded


def _is_usable(text: str) -> bool:
    try:
        address = IPv4Address(text)
    except ValueError:
        return False
    return not (address.is_unspecified or address.is_loopback)
