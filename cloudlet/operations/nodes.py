"""Queries the managers, which are the authority on the swarm's nodes and services."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from components.compose.identifiers import DRAINED_LABEL, PHONE_LABEL
from components.remote.engine_api import engine
from components.remote.parallel import gather
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import has_joined, nodes_by_id
from components.remote.swarm_objects import NodeObject

from .errors import OperationError

LIST_TIMEOUT_SECONDS = 8.0
# By then, a new leader has had a heartbeat from each node, or marks it as down.
HEARTBEAT_TIMEOUT_SECONDS = 40.0
# Completes the error message for the case that no manager answers.
WHAT = "list the swarm's nodes"


@dataclass(frozen=True, kw_only=True)
class SwarmNode:
    """One node, as `docker node ls` lists it.

    ``phone`` is the phone's name in its lab; empty if cloudlet did not add the node. ``state`` is
    ready, down, unknown or disconnected. ``reachable`` is a manager's Raft reachability. ``index``
    grows with every change of the node. ``drained`` is the word ``hot`` or ``empty`` if the node
    was drained automatically because of its battery.
    """

    id: str
    phone: str
    hostname: str
    role: str
    state: str
    availability: str
    leader: bool
    reachable: bool
    index: int
    drained: str = ""
    joined: bool = True
    labels: Mapping[str, str] = field(default_factory=dict[str, str], compare=False)

    @property
    def is_manager(self) -> bool:
        """Whether the node counts for the quorum: it is a manager, and its join succeeded."""
        return self.role == "manager" and self.joined


def parse(nodes: Iterable[NodeObject]) -> list[SwarmNode]:
    """Parses the response of Docker's ``GET /nodes``."""
    parsed: list[SwarmNode] = []
    for node in nodes:
        manages = node.get("ManagerStatus") or {}
        labels: dict[str, str] = node["Spec"].get("Labels") or {}
        parsed.append(
            SwarmNode(
                id=node["ID"],
                phone=labels.get(PHONE_LABEL, ""),
                hostname=node["Description"].get("Hostname", ""),
                role=node["Spec"]["Role"],
                state=node["Status"]["State"],
                availability=node["Spec"]["Availability"],
                leader=manages.get("Leader", False),
                reachable=manages.get("Reachability") == "reachable",
                index=node["Version"]["Index"],
                drained=labels.get(DRAINED_LABEL, ""),
                joined=has_joined(node),
                labels=labels,
            )
        )
    return parsed


def are_known(nodes: Iterable[SwarmNode]) -> bool:
    """Returns whether the managers know every node's state; after a leader election, it is briefly
    ``unknown``. A node whose join failed is ignored, because it stays ``unknown``."""
    return all(node.state != "unknown" for node in nodes if node.joined)


def list_nodes_from(host: Host, seconds: float = LIST_TIMEOUT_SECONDS) -> list[SwarmNode]:
    """Returns the swarm's nodes from this manager.

    Raises:
        PhoneError: the phone is unreachable or is not a manager, or the swarm has no quorum.
    """
    with engine(host, seconds) as client:
        return parse(nodes_by_id(client).values())


def list_nodes(managers: Sequence[Host]) -> list[SwarmNode]:
    """Queries all managers in parallel, and returns the nodes from the first that answers.

    Raises:
        OperationError: no manager answers; the message has each one's error.
    """
    return first_answer(managers, list_nodes_from, LIST_TIMEOUT_SECONDS, WHAT)[1]


def first_list(answers: Iterable[list[SwarmNode] | PhoneError]) -> list[SwarmNode] | None:
    """Returns the first node list among the managers' answers; None if all are errors."""
    return next((answer for answer in answers if not isinstance(answer, PhoneError)), None)


def first_answer[T](
    managers: Sequence[Host], ask: Callable[[Host, float], T], seconds: float, what: str
) -> tuple[Host, T]:
    """Queries all managers in parallel, and returns the first that answers, with its answer.

    Raises:
        OperationError: no manager answers; ``what`` completes the message "no manager can".
    """
    answers = gather(
        {host.name: partial(ask, host, seconds) for host in managers},
        seconds,
        lambda answers: not all(isinstance(answer, PhoneError) for answer in answers.values()),
    )
    for host in managers:
        if host.name in answers and not isinstance(answer := answers[host.name], PhoneError):
            return host, answer
    raise OperationError(no_answer(what, managers, answers, seconds))


def no_answer(
    what: str, managers: Sequence[Host], answers: Mapping[str, object], seconds: float
) -> str:
    """Returns the error message for the query ``what``, with each manager's error."""
    timed_out = f"gave no answer within {seconds:.0f} s"
    advice = ". Try again; if this persists, the majority of the managers may be down"
    reasons = [str(answers.get(host.name, f"{host.name}: {timed_out}")) for host in managers]
    text = f"no manager can {what}" + (f": {'; '.join(reasons)}" if reasons else "")
    return text + (advice if any(host.name not in answers for host in managers) else "")
