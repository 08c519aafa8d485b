"""Finds a reachable Swarm manager, and reads and updates nodes and services through it."""

from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from copy import deepcopy
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from components.base.polling import Deadline, clock
from components.base.retries import attempts
from components.compose.identifiers import PHONE_LABEL
from components.dial import ELECTION_SECONDS, LEADERLESS, no_answer
from components.project.hints import hint
from components.remote import pace
from components.remote.engine_api import (
    TEMPORARY_ERRORS,
    Engine,
    EngineError,
    NoLeaderError,
    engine,
)
from components.remote.manager_client import OUTAGE_TIMEOUT_SECONDS, ManagerClient
from components.remote.ssh import Host, NoAnswerError, PhoneError, UnreachableError
from components.remote.swarm_objects import NodeObject, NodeSpec, ServiceObject, ServiceSpec
from components.run import shared

if TYPE_CHECKING:
    import pulumi

# The address on which a manager listens for other nodes.
LISTEN = "0.0.0.0:2377"
# When a second manager joins the only one, there is no leader for part of a second.
ELECTION_POLL_SECONDS = 0.1
SILENT_POLL_SECONDS = 1.0
# An unreachable phone is skipped for this long, because each attempt waits for a timeout.
AVOID_SECONDS = 30.0
# Retries of an update that conflicts with a concurrent one.
CONFLICT_PAUSES = (0, 0, 0, 0)
_NOT_MANAGER = "is not a manager"

# By the name of a phone: why it cannot serve as a manager, if that is known.
_Failures = Mapping[str, PhoneError | None]


class NoManagerError(PhoneError):
    """No manager of the swarm is reachable, or the reachable ones have no quorum."""


@dataclass(frozen=True, kw_only=True)
class Access:
    """What a dynamic resource needs to reach a swarm: its id and each manager's SSH settings."""

    swarm_id: pulumi.Output[str]
    reachable_through: pulumi.Output[list[dict[str, Any]]]

    def to_inputs(self) -> dict[str, Any]:
        # The key is `managers`, because running labs have that name in their state.
        return {"managers": self.reachable_through, "swarm_id": self.swarm_id}


class _ManagerCache:
    """What this run has learned about the managers. Times are by the monotonic clock."""

    def __init__(self) -> None:
        # By swarm id: its current managers.
        self.known: dict[str, Sequence[Mapping[str, Any]]] = {}
        # By swarm id: the name of the manager that responded last.
        self.last_used: dict[str, str] = {}
        # By swarm id: until when no caller waits for the swarm again.
        self.lost_until: dict[str, float] = {}
        # By host and port: until when a phone counts as unreachable, and the error.
        self.unreachable: dict[tuple[str, int], tuple[float, PhoneError]] = {}


def clear_manager_cache() -> None:
    """Discards the cached list of managers, and their cached failures."""
    cache = shared(_ManagerCache)
    cache.known.clear()
    cache.lost_until.clear()
    cache.unreachable.clear()


def manager_of(props: Mapping[str, Any]) -> AbstractContextManager[Engine]:
    """Opens a Docker client for any working manager, given a dynamic resource's properties."""
    return any_manager(hosts_of(props), props["swarm_id"])


def hosts_of(props: Mapping[str, Any]) -> list[Host]:
    """Returns the managers in a resource's properties, then any others that this run knows of.

    A resource that is deleted has the properties of an earlier run, and all its managers may have
    been replaced, or have new addresses, since then.
    """
    given: list[Mapping[str, Any]] = props["managers"]
    known = shared(_ManagerCache).known.get(props.get("swarm_id", ""), ())
    by_name = {manager["name"]: manager for manager in (*given, *known)}
    return [Host.from_inputs(manager) for manager in by_name.values()]


def set_known_managers(swarm_id: str, recorded: Sequence[Mapping[str, Any]]) -> None:
    """Caches the current managers, so that all Pulumi resources of this run can connect to them."""
    shared(_ManagerCache).known[swarm_id] = tuple(recorded)


def any_manager(
    hosts: Sequence[Host], swarm_id: str, *, ask_last: str = ""
) -> AbstractContextManager[Engine]:
    """Opens a Docker client for one of ``hosts`` that is a manager of the swarm ``swarm_id``.

    It first tries the most recently used manager. It tries the phone named ``ask_last`` last, since
    the caller may be about to demote or drain it. It waits for a leader election, and skips phones
    that were recently unreachable. In a run that changes the lab, the client repeats a request that
    gets no answer, and may change to another manager for that.

    Raises:
        NoManagerError: no host is usable. The message has each host's error and the next steps.
    """
    find = partial(_find_manager, hosts, swarm_id, ask_last)
    return _repeating(find) if pace.allows_stalls() else find()


@contextmanager
def _repeating(find: Callable[[], AbstractContextManager[Engine]]) -> Generator[Engine]:
    with closing(ManagerClient(find)) as client:
        yield client


@contextmanager
def _find_manager(hosts: Sequence[Host], swarm_id: str, ask_last: str) -> Generator[Engine]:
    search = _Search(swarm_id, ask_last)
    while True:
        failures = {host.name: _recent_failure(host) for host in hosts}
        for host in search.candidates(hosts, failures):
            with ExitStack() as opened:
                try:
                    client = opened.enter_context(engine(host))
                    _require_manager(client, swarm_id)
                except PhoneError as error:
                    failures[host.name] = error
                    _avoid_if_unreachable(host, error)
                    continue
                shared(_ManagerCache).last_used[swarm_id] = host.name
                yield client
                return
        search.await_next_round(failures)


class _Search:
    """Decides which phones one search for a manager asks in each round, and when it gives up."""

    def __init__(self, swarm_id: str, ask_last: str) -> None:
        cache = shared(_ManagerCache)
        self._swarm_id, self._ask_last = swarm_id, ask_last
        self._last_used = cache.last_used.get(swarm_id, "")
        # A swarm that has answered in this run probably comes back.
        self._awaits_return = pace.allows_stalls() and bool(self._last_used)
        seconds = OUTAGE_TIMEOUT_SECONDS if self._awaits_return else ELECTION_SECONDS
        is_lost = clock.now() < cache.lost_until.get(swarm_id, 0.0)
        self._deadline = Deadline(0.0 if is_lost else seconds)
        self._is_first_round = True
        self._awaited = ""

    def candidates(self, hosts: Sequence[Host], failures: _Failures) -> list[Host]:
        """Returns the phones to ask, in order. It leaves out those with a failure, unless all have
        one or the search waits for that phone."""
        usable = [host for host in hosts if not failures[host.name] or host.name == self._awaited]
        return sorted(
            usable or hosts,
            key=lambda host: (host.name == self._ask_last, host.name != self._last_used),
        )

    def await_next_round(self, failures: _Failures) -> None:
        """Pauses after a round without a manager. Raises NoManagerError if waiting is useless."""
        reasons = [str(error) for error in failures.values() if error]
        leaderless = any(reason.endswith(LEADERLESS) for reason in reasons)
        if not (leaderless or self._is_last_used_silent(failures)):
            raise NoManagerError(no_answer(reasons, leaderless=False) + _if_swarm_is_lost(reasons))
        if self._is_out_of_time():
            shared(_ManagerCache).lost_until[self._swarm_id] = clock.now() + AVOID_SECONDS
            raise NoManagerError(no_answer(reasons, leaderless=leaderless))
        # The silent phone may be the only manager.
        self._awaited = "" if leaderless else self._last_used
        clock.sleep(ELECTION_POLL_SECONDS if leaderless else SILENT_POLL_SECONDS)

    def _is_last_used_silent(self, failures: _Failures) -> bool:
        error = failures.get(self._last_used)
        return self._awaits_return and isinstance(error, UnreachableError | NoAnswerError)

    def _is_out_of_time(self) -> bool:
        if self._is_first_round and pace.allows_stalls():
            # A stalled leader may have taken all the time, and the election only begins now.
            self._deadline.restart()
        self._is_first_round = False
        return self._deadline.expired


def _if_swarm_is_lost(reasons: Sequence[str]) -> str:
    """Returns the next steps if each phone answers, but none is a manager. Workers alone show no
    loss, because a caller may have left out the managers that are off."""
    is_blank = any(reason.endswith(_not_manager_in("inactive")) for reason in reasons)
    if not (is_blank and all(_NOT_MANAGER in reason for reason in reasons)):
        return ""
    return (
        ". If the only manager was replaced or has left, the swarm is lost. If you have a backup, "
        f"run `{hint('restore', file='<file>')}`. Otherwise `{hint('take-over')}` creates a new "
        "swarm"
    )


def _not_manager_in(state: str) -> str:
    return f"{_NOT_MANAGER} (its swarm state is {state})"


def _avoid_if_unreachable(host: Host, error: PhoneError) -> None:
    if isinstance(error, UnreachableError):
        until = clock.now() + AVOID_SECONDS
        shared(_ManagerCache).unreachable[host.host, host.port] = (until, error)


def _recent_failure(host: Host) -> PhoneError | None:
    until, error = shared(_ManagerCache).unreachable.get((host.host, host.port), (0.0, None))
    return error if clock.now() < until else None


def _require_manager(client: Engine, swarm_id: str) -> None:
    if reason := _not_manager(client, swarm_id):
        raise PhoneError(f"{client.phone}: {reason}")


def _not_manager(client: Engine, swarm_id: str) -> str | None:
    try:
        state = swarm_state(client)
        if not state["ControlAvailable"]:
            return _not_manager_in(state["LocalNodeState"])
        if not cluster_id(state):
            return LEADERLESS
        if cluster_id(state) != swarm_id:
            return f"manages a different swarm ({cluster_id(state)})"
        # A manager without a quorum still serves /info, but not /swarm.
        client.get("/swarm")
    except EngineError as error:
        is_leaderless = isinstance(error, NoLeaderError) or error.status in (500, 503)
        return LEADERLESS if is_leaderless else error.reason
    return None


def swarm_state(client: Engine) -> dict[str, Any]:
    """Returns the phone's own view of its swarm membership: ``Swarm`` from ``GET /info``."""
    return client.get("/info")["Swarm"]


def cluster_id(state: dict[str, Any]) -> str:
    """Returns the swarm's id; empty on a worker, and if there is no leader."""
    cluster: dict[str, Any] = state.get("Cluster") or {}
    return cluster.get("ID", "")


def inspect_service(client: Engine, service: str) -> ServiceObject:
    """Returns the service with this name or id."""
    return client.get(f"/services/{service}")


def inspect_node(client: Engine, node_id: str) -> NodeObject:
    """Returns the node as the managers know it."""
    return client.get(f"/nodes/{node_id}")


def has_joined(node: NodeObject) -> bool:
    """Returns whether the node's join succeeded. Swarm keeps listing a node whose join failed."""
    return bool(node["Description"].get("Hostname") or node.get("ManagerStatus"))


def nodes_by_id(client: Engine) -> dict[str, NodeObject]:
    """Returns the objects of ``GET /nodes`` by node id."""
    return {node["ID"]: node for node in client.get("/nodes")}


def down_node_ids(nodes: Iterable[NodeObject]) -> set[str]:
    """Returns the ids of the nodes that the managers cannot reach."""
    return {node["ID"] for node in nodes if node["Status"]["State"] == "down"}


def name_of(node: NodeObject) -> str:
    """Returns a node's phone name from the node's label, or the node id if it has no such label.

    The hostname is not used, because phones of one model often share it.
    """
    labels: dict[str, str] = node["Spec"].get("Labels") or {}
    return labels.get(PHONE_LABEL) or node["ID"]


def leader_of(manager: Engine) -> tuple[str, str]:
    """Returns the id and name of the leader; both are empty if there is no leader."""
    try:
        nodes = nodes_by_id(manager)
    except NoLeaderError, NoManagerError:
        return "", ""
    for key, node in nodes.items():
        status = node.get("ManagerStatus") or {}
        if status.get("Leader"):
            return key, name_of(node)
    return "", ""


def manager_reachability(client: Engine) -> dict[str, str]:
    """Returns each manager's status by name: ``reachable``, ``unreachable`` or ``unknown``."""
    return {
        name_of(node): status.get("Reachability", "unknown")
        for node in nodes_by_id(client).values()
        if (status := node.get("ManagerStatus"))
    }


def update_spec(
    client: Engine,
    path: str,
    change: Callable[[Any], None],
    *,
    even_unchanged: bool = False,
    query: Mapping[str, Any] | None = None,
) -> None:
    """Applies ``change`` to the spec of the swarm, node or service at ``path``, and retries on
    conflicts. ``query`` has further parameters of the update.

    An unchanged spec is sent only with ``even_unchanged``, which resumes a paused service update.
    """
    sent = None
    for is_last in attempts(CONFLICT_PAUSES):
        item = client.get(path)
        spec = item["Spec"]
        if spec == sent:
            # The conflict was with this very update, whose first reply was lost.
            return
        before = deepcopy(spec)
        change(spec)
        if spec == before and not even_unchanged:
            return
        sent = None if spec == before else spec
        try:
            client.post(f"{path}/update", spec, version=item["Version"]["Index"], **(query or {}))
            return
        except EngineError as error:
            if "out of sequence" not in error.reason or is_last:
                raise


def force_update(spec: ServiceSpec) -> None:
    """Changes a service's spec so that Swarm replaces all tasks, like ``--force``."""
    spec["TaskTemplate"]["ForceUpdate"] = spec["TaskTemplate"].get("ForceUpdate", 0) + 1


def update_node(client: Engine, node_id: str, change: Callable[[NodeSpec], None]) -> None:
    """Applies the function ``change`` to a node's spec, and retries on a version conflict."""
    update_spec(client, f"/nodes/{node_id}", change)


def delete_node(client: Engine, node_id: str) -> None:
    """Removes a node from the swarm. Retries, because this fails just after a demotion."""
    for is_last in attempts([0.5] * 19):
        try:
            client.delete(f"/nodes/{node_id}", force=True)
            return
        except EngineError as error:
            if error.status == 404:
                return
            # The client has already repeated a request that failed for a temporary reason.
            if is_last or isinstance(error, TEMPORARY_ERRORS):
                raise
