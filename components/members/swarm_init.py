"""The resource for the swarm itself: it initializes a new swarm, or adopts a running one."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Any, NotRequired, TypedDict, cast

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, ReadResult, Resource, UpdateResult
from pulumi.output import contains_unknowns

from components.base import quorum, ranges
from components.base.argument_errors import ArgumentValueError
from components.base.arguments import check_plain, check_range, check_type
from components.base.polling import poll
from components.compose.units import SECOND
from components.dial import ELECTION_SECONDS, QUORUM_NEXT_STEPS
from components.dynamic import Provider, echo, echo_once, plan_words, reporting_phone_errors
from components.dynamic.props import ManagerProps
from components.project.hints import hint
from components.project.plan_data import EXPIRY_CHECK
from components.remote.engine_api import Engine, engine
from components.remote.manager_client import until_answered
from components.remote.parallel import map_all
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import (
    LISTEN,
    any_manager,
    cluster_id,
    hosts_of,
    manager_reachability,
    set_known_managers,
    swarm_state,
    update_spec,
)
lazy from components.config.addresses import Machines
lazy from components.config.keywords import check_setting

from . import addresses, node_certificates, taking_over

_HOUR = 3600 * SECOND
# How many tasks Swarm keeps of each replica, with their containers and logs. A rollback needs
# three: the task that failed, the one that was to replace it, and the one of the old version.
# A fourth lets the old version restart once. Each container takes some of a phone's small disk.
TASK_HISTORY = 4
# Marks swarms that cloudlet created or adopted. cloudlet deletes no other swarm.
MANAGED_LABEL = "cloudlet.swarm"
# The `tokenEpoch` of the present join tokens, for a computer that has no state; missing for 0.
EPOCH_LABEL = "cloudlet.token-epoch"
# Settings that a swarm cannot change later, each with its key in the lab's config file.
IMMUTABLE_SETTINGS = {
    "address_pool": "addressPool",
    "address_pool_mask": "addressPoolMask",
    "data_path_port": "dataPathPort",
}


@dataclass(frozen=True, kw_only=True)
class SwarmSettings:
    """The swarm's settings. Durations are in nanoseconds. In an existing swarm, only durations,
    ``admit``, ``encrypt`` and ``token_epoch`` can change. Raises ValueError for a value that Docker
    refuses."""

    address_pool: str = "10.20.0.0/16"
    """The range of addresses for overlay networks."""
    address_pool_mask: int = 24
    """The prefix length of each overlay network."""
    certificate_expiry: int = 8760 * _HOUR
    """How long a node's certificate is valid. A change also rotates the join tokens."""
    heartbeat: int = 5 * SECOND
    """After three missing heartbeats, Swarm starts a phone's tasks on other phones."""
    data_path_port: int = 4789
    """The UDP port of overlay networks; ``PhoneArgs`` must have the same."""
    token_epoch: int = 0
    """Changing this number rotates the join tokens."""
    admit: Sequence[str] = ()
    """Addresses and networks that reach Swarm's ports and the registry, besides the members."""
    encrypt: bool = True
    """Whether WireGuard encrypts the overlay networks and the registry between the members."""

    def __post_init__(self) -> None:
        check_plain("SwarmSettings", vars(self), "token_epoch")
        _check_admit(self.admit)
        check_type("SwarmSettings.encrypt", self.encrypt, bool)
        masks = ranges.ADDRESS_POOL_MASK.in_program
        shortest = max(masks.lowest, IPv4Network(self.address_pool).prefixlen)
        check_range(
            "SwarmSettings.address_pool_mask", self.address_pool_mask, shortest, masks.highest
        )
        check_range(
            "SwarmSettings.certificate_expiry",
            self.certificate_expiry,
            *ranges.CERTIFICATE_EXPIRY.in_program,
        )
        check_range("SwarmSettings.heartbeat", self.heartbeat, *ranges.HEARTBEAT.in_program)
        check_range(
            "SwarmSettings.data_path_port", self.data_path_port, *ranges.DATA_PATH_PORT.in_program
        )

    def to_inputs(self) -> _SettingsProps:
        return {
            "address_pool": self.address_pool,
            "address_pool_mask": self.address_pool_mask,
            # As text, because some JSON readers lose digits of so large a number.
            "certificate_expiry": str(self.certificate_expiry),
            "heartbeat": str(self.heartbeat),
            "data_path_port": self.data_path_port,
            # An input, so that `up` updates a swarm that has a different limit.
            "task_history": TASK_HISTORY,
        }


def _check_admit(admit: object) -> None:
    if not isinstance(admit, list | tuple):
        raise ArgumentValueError('SwarmSettings.admit must be a list, as in ["192.168.8.20"]')
    check_setting("SwarmSettings.admit", cast("object", admit), Sequence[Machines])


class _SettingsProps(TypedDict):
    address_pool: str
    address_pool_mask: float
    certificate_expiry: str
    heartbeat: str
    data_path_port: float
    task_history: NotRequired[float]


class _Inputs(TypedDict):
    managers: list[ManagerProps]  # the phones through which to reach the swarm
    leaders: list[str]  # the names of the managers in the lab's file
    settings: _SettingsProps
    token_epoch: float
    members: NotRequired[taking_over.Members]
    services: NotRequired[list[str]]


class _Outputs(_Inputs):
    reachability: NotRequired[dict[str, str]]  # of each manager, at the last refresh
    taken_over: NotRequired[list[str]]  # the stacks that ran before this resource
    is_new: NotRequired[bool]  # after `create`, whether it has initialized the swarm
    is_expiry_applied: NotRequired[bool]  # whether the nodes' certificates follow `settings`


class SwarmInitProvider(Provider):
    """Initializes a swarm, or adopts the one that is already running."""

    updates = ("managers", "settings", "token_epoch")
    irreplaceable = "stands for the swarm, with all its services"

    def create(self, props: _Inputs) -> CreateResult:
        managers = [host for host in props["managers"] if host["name"] in props["leaders"]]
        hosts = [Host.from_inputs(manager) for manager in managers]
        existing_id = until_answered(lambda: _existing_swarm_id(_by_address(managers)))
        swarm_id = existing_id or _initialise(hosts[0], managers[0]["address"], props)
        with any_manager(hosts, swarm_id) as client:
            if existing_id:
                stacks = _take_over(client, props)
                is_applied = node_certificates.apply_expiry(client, _by_address(props["managers"]))
            else:
                # Docker has issued the first certificate before it read the spec.
                stacks, is_applied = [], node_certificates.rotate(client)
            outputs = {
                "taken_over": stacks,
                "is_new": not existing_id,
                "is_expiry_applied": is_applied,
            }
            return CreateResult(swarm_id, {**props, **outputs, **_tokens(client)})

    def diff(self, _id: str, _olds: _Outputs, _news: _Inputs) -> DiffResult:
        known = _olds if contains_unknowns(_news["managers"]) else _news
        set_known_managers(_id, known["managers"])
        _refuse_immutable_change(_olds["settings"], _news["settings"])
        _refuse_loss_of_quorum(_olds.get("reachability") or {}, _news["leaders"])
        result = super().diff(_id, _olds, _news)
        if not _is_expiry_applied(_olds, _news):
            result.changes = True
            if not plan_words.is_for_plan():
                echo_once(f"swarm: {EXPIRY_CHECK}")
        return result

    def reasons(self, olds: _Outputs, news: _Inputs) -> Iterable[str]:
        for words in plan_words.swarm_changes(olds["settings"], news["settings"]):
            yield f"swarm: {words}"
        if olds.get("token_epoch", news["token_epoch"]) != news["token_epoch"]:
            yield "swarm: tokenEpoch changed, so both join tokens are replaced"

    def read(self, id_: str, props: _Outputs) -> ReadResult:
        seen: dict[str, Any] = {}
        with reporting_phone_errors(), any_manager(hosts_of(props), id_) as client:
            swarm = client.get("/swarm")
            seen = {"reachability": manager_reachability(client), **_tokens(client)}
            expiry = swarm["Spec"]["CAConfig"].get("NodeCertExpiry")
            is_same = expiry == int(props["settings"]["certificate_expiry"])
            if swarm.get("RootRotationInProgress") or not is_same:
                seen["is_expiry_applied"] = False
        return ReadResult(id_, {**props, **seen})

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        known = _by_address(_news["managers"])
        if known.keys() != _by_address(_olds["managers"]).keys():
            addresses.refuse_moved_swarm(known)
        rotate = _news["token_epoch"] != _olds.get("token_epoch", _news["token_epoch"])
        with any_manager(hosts_of(_news), _id) as client:
            _update(client, _news, rotate=rotate)
            is_applied = _is_expiry_applied(_olds, _news) or node_certificates.apply_expiry(
                client, known
            )
            kept = {key: _olds.get(key) for key in ("reachability", "taken_over")}
            outputs = {**kept, "is_expiry_applied": is_applied}
            return UpdateResult({**_news, **outputs, **_tokens(client)})

    def delete(self, _id: str, _props: _Outputs) -> None:
        unreachable: list[str] = []
        left = False
        for host in hosts_of(_props):
            try:
                with engine(host) as client:
                    state = swarm_state(client)
                    # A manager without a quorum does not report its swarm's id.
                    if state["ControlAvailable"] and cluster_id(state) in (_id, ""):
                        client.post("/swarm/leave", force=True)
                        left = True
                    # The resource SwarmEnd has already made the phones leave.
                    left = left or state["LocalNodeState"] == "inactive"
            except PhoneError as error:
                unreachable.append(
                    f"{error}\nWhen {host.name} is back, run `docker swarm leave --force` on it"
                )
        if not left:
            # If the last manager left, each unreachable member's own deletion has printed advice.
            for words in unreachable:
                echo(words)


class SwarmInit(Resource, module="cloudlet", name="SwarmInit"):
    """The swarm. Its id is the resource's id; ``worker_token`` and ``manager_token`` are secret."""

    worker_token: pulumi.Output[str]
    manager_token: pulumi.Output[str]
    taken_over: pulumi.Output[list[str] | None]
    is_new: pulumi.Output[bool | None]

    def __init__(
        self,
        name: str,
        *,
        reachable_through: pulumi.Input[Sequence[Mapping[str, Any]]],
        managers: Sequence[str],
        settings: SwarmSettings,
        members: taking_over.Members | None = None,
        services: Sequence[str] | None = None,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "managers": reachable_through,
            "leaders": list(managers),
            "settings": settings.to_inputs(),
            "token_epoch": settings.token_epoch,
            "members": dict(members or {}),
            "services": services,
            "taken_over": None,
            "is_new": None,
            "reachability": None,
            "worker_token": None,
            "manager_token": None,
        }
        secret = pulumi.ResourceOptions(additional_secret_outputs=["worker_token", "manager_token"])
        opts = pulumi.ResourceOptions.merge(opts, secret)
        super().__init__(SwarmInitProvider(), name, inputs, opts)


def _by_address(managers: Iterable[ManagerProps]) -> dict[str, Host]:
    return {manager["address"]: Host.from_inputs(manager) for manager in managers}


def _is_expiry_applied(olds: _Outputs, news: _Inputs) -> bool:
    is_same = olds["settings"]["certificate_expiry"] == news["settings"]["certificate_expiry"]
    return is_same and olds.get("is_expiry_applied", False)


def _refuse_immutable_change(olds: Mapping[str, Any], news: Mapping[str, Any]) -> None:
    if lines := [*immutable_changes(olds, news)]:
        raise PhoneError("\n".join(lines))


def immutable_changes(olds: Mapping[str, Any], news: Mapping[str, Any]) -> Iterator[str]:
    """Yields an error for each changed setting that Swarm reads only when it is initialized."""
    for name, key in IMMUTABLE_SETTINGS.items():
        if name in olds and news[name] != olds[name]:
            old = olds[name] if isinstance(olds[name], str) else f"{olds[name]:.0f}"
            yield (
                f"swarm.{key} cannot change in a swarm that exists; write {old} again, or remove "
                f"the lab with `{hint('down')}` and start it again"
            )


def _refuse_loss_of_quorum(seen: Mapping[str, str], managers: Sequence[str]) -> None:
    """Raises PhoneError, even in a preview, if changing to ``managers`` would break the quorum."""
    verdict = quorum.check_change(
        managers=seen.keys(),
        reachable={name for name, state in seen.items() if state == "reachable"},
        wanted=set(managers),
    )
    if not verdict.keeps_majority:
        raise PhoneError(
            f"phones: with this change the swarm would lose its majority: {verdict.reason} (at the "
            "last refresh). Keep these managers until the others are back, or make other phones "
            f"managers first. {QUORUM_NEXT_STEPS}"
        )


def _existing_swarm_id(hosts: Mapping[str, Host]) -> str:
    """Returns the id of the swarm that one of ``hosts`` (by address) manages; empty if none.

    A swarm that has permanently lost its quorum does not count. A phone that was off during a
    destroy comes back with such a swarm.
    """
    states: dict[str, dict[str, Any]] = {}
    # After a start, managers elect a leader within seconds.
    for _ in poll(ELECTION_SECONDS, every=1.0):
        states = _manager_states(hosts)
        if not any(_may_elect(address, states, hosts) for address in states):
            break
    is_alive = any(
        cluster_id(state) or _may_elect(address, states, hosts) for address, state in states.items()
    )
    if is_alive and all(state.get("NodeAddr") != address for address, state in states.items()):
        addresses.refuse_moved_swarm(hosts)
    swarms_by_phone: dict[str, str] = {}
    for address, state in states.items():
        host = hosts[address]
        if _may_elect(address, states, hosts):
            raise PhoneError(
                f"{host.name} manages a swarm that has lost its majority; start its other managers "
                f"or, to delete that swarm, run `docker swarm leave --force` on {host.name}"
            )
        if not cluster_id(state):
            echo(f"{host.name}: leaving an old swarm that has no other managers")
            with engine(host) as client:
                client.post("/swarm/leave", force=True)
        else:
            swarms_by_phone[host.name] = cluster_id(state)
    if len(set(swarms_by_phone.values())) > 1:
        listed = ", ".join(f"{name} in {swarm}" for name, swarm in swarms_by_phone.items())
        raise PhoneError(
            f"the managers are in different swarms ({listed}); run `docker swarm leave --force` on "
            "the phones whose swarm you do not need"
        )
    return next(iter(swarms_by_phone.values()), "")


def _take_over(manager: Engine, props: _Inputs) -> list[str]:
    """Applies the lab's settings to a running swarm, and returns the names of its stacks."""
    swarm, settings = manager.get("/swarm"), props["settings"]
    if MANAGED_LABEL not in (swarm["Spec"].get("Labels") or ()):
        taking_over.check_made_by_hand(manager, props.get("members", {}))
    # The phones' firewalls open this port only. A different address pool does no harm.
    _refuse_immutable_change({"data_path_port": swarm["DataPathPort"]}, settings)
    echo(f"{manager.phone}: taking over the running swarm {swarm['ID']}")

    def change(spec: dict[str, Any]) -> None:
        labels: dict[str, str] = spec.get("Labels") or {}
        spec.update(_spec(settings, spec), Labels=labels | {MANAGED_LABEL: "true"})

    update_spec(manager, "/swarm", change)
    # The computer that changed `tokenEpoch` may have been lost before its `up`.
    if _epoch_labels(props).items() - (swarm["Spec"].get("Labels") or dict[str, str]()).items():
        _update(manager, props, rotate=True)
    return taking_over.list_stacks(manager, props.get("members", {}), props.get("services"))


def _epoch_labels(props: _Inputs) -> dict[str, str]:
    return {EPOCH_LABEL: f"{props['token_epoch']:.0f}"} if props["token_epoch"] else {}


def _update(manager: Engine, props: _Inputs, *, rotate: bool) -> None:
    def change(spec: dict[str, Any]) -> None:
        labels: dict[str, str] = {**(spec.get("Labels") or {})}
        labels.pop(EPOCH_LABEL, None)
        spec.update(_spec(props["settings"], spec), Labels=labels | _epoch_labels(props))

    rotation = {"rotateWorkerToken": rotate, "rotateManagerToken": rotate}
    update_spec(manager, "/swarm", change, even_unchanged=True, query=rotation)


def _manager_states(hosts: Mapping[str, Host]) -> dict[str, dict[str, Any]]:
    def read_state(host: Host) -> dict[str, Any]:
        with engine(host) as client:
            return swarm_state(client)

    states = dict(zip(hosts, map_all(read_state, hosts.values()), strict=True))
    return {address: state for address, state in states.items() if state["ControlAvailable"]}


def _may_elect(
    address: str, states: Mapping[str, dict[str, Any]], asked: Mapping[str, Host]
) -> bool:
    """Returns whether the manager has no leader now, but an election is still possible."""
    if cluster_id(states[address]):
        return False
    others: list[dict[str, str]] = states[address].get("RemoteManagers") or []
    return not quorum.is_permanently_lost(
        managers={address, *(other["Addr"].rpartition(":")[0] for other in others)},
        asked=asked.keys(),
        still_in={other for other, state in states.items() if not cluster_id(state)},
    )


def _initialise(host: Host, address: str, props: _Inputs) -> str:
    settings, labels = props["settings"], {MANAGED_LABEL: "true", **_epoch_labels(props)}
    request = {
        "ListenAddr": LISTEN,
        "AdvertiseAddr": address,
        "DefaultAddrPool": [settings["address_pool"]],
        "SubnetSize": int(settings["address_pool_mask"]),
        "DataPathPort": int(settings["data_path_port"]),
        "Spec": {"Labels": labels, **_spec(settings, {})},
    }

    def complete(spec: dict[str, Any]) -> None:
        spec.update(_spec(settings, spec), Labels=labels)

    def attempt() -> str:
        with engine(host) as client:
            if swarm_state(client)["ControlAvailable"]:
                # An earlier attempt has made the swarm. Docker applies the spec last, and may have
                # timed out before that.
                update_spec(client, "/swarm", complete)
            else:
                taking_over.refuse_worker(client)
                client.post("/swarm/init", request)
            return client.get("/swarm")["ID"]

    return until_answered(attempt)


def _spec(settings: _SettingsProps, current: dict[str, Any]) -> dict[str, Any]:
    return {
        "Orchestration": {
            **current.get("Orchestration", {}),
            "TaskHistoryRetentionLimit": TASK_HISTORY,
        },
        "Dispatcher": {"HeartbeatPeriod": int(settings["heartbeat"])},
        "CAConfig": {
            **current.get("CAConfig", {}),
            "NodeCertExpiry": int(settings["certificate_expiry"]),
        },
    }


def _tokens(client: Engine) -> dict[str, str]:
    tokens = client.get("/swarm")["JoinTokens"]
    return {"worker_token": tokens["Worker"], "manager_token": tokens["Manager"]}
