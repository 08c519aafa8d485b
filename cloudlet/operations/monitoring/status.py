"""Fetches each phone's status report and the list of swarm nodes, for the command `status`."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from cloudlet.operations.nodes import WHAT, SwarmNode, first_list, list_nodes_from, no_answer
from components.base.polling import wait_until
from components.phones.survey import Survey, survey
from components.remote.parallel import Answers, gather, query_reachable
from components.remote.ssh import Host, PhoneError, UnreachableError

from . import disk_usage

# Longer than the timeouts for an unreachable phone or Docker, so that the table has the real error.
TIMEOUT_SECONDS = 6.0
# For a phone that accepted the connection; one that is off has failed by then.
SLOW_TIMEOUT_SECONDS = 30.0
DOCKER_TIMEOUT_SECONDS = 4.0
# Swarm's managers begin an election 10 to 20 s after they have lost their leader.
ELECTION_TIMEOUT_SECONDS = 25.0
# With less, Docker cannot pull a usual image, and a database soon cannot write.
FULL_DISK_MB = 200


class SlowError(PhoneError):
    """The phone accepted the connection, but its status query timed out."""


@dataclass(frozen=True, kw_only=True)
class ClusterStatus:
    """Each phone's status report (survey) or error, and the swarm's nodes.

    ``nodes`` is ``None`` if no manager listed them; then ``no_nodes`` has the error. ``listing``
    names the managers that listed the nodes, even if their survey timed out. ``full_disks`` has
    cleanup advice for each phone whose disk is full.
    """

    phones: Mapping[str, Survey | PhoneError]
    nodes: Sequence[SwarmNode] | None
    no_nodes: str
    listing: frozenset[str] = frozenset()
    full_disks: Mapping[str, str] = frozendict()

    @property
    def surveys(self) -> dict[str, Survey]:
        return {name: answer for name, answer in self.phones.items() if isinstance(answer, Survey)}

    @property
    def out_of_service(self) -> set[str]:
        """The phones that are unreachable, or whose Docker is stopped."""
        off = {name for name, answer in self.phones.items() if isinstance(answer, UnreachableError)}
        return off | {
            name for name, report in self.surveys.items() if report.docker.state == "stopped"
        }


def collect(
    hosts: Sequence[Host],
    managers: Sequence[Host],
    seconds: float = TIMEOUT_SECONDS,
    slow: float = SLOW_TIMEOUT_SECONDS,
) -> ClusterStatus:
    """Fetches each phone's status report and each manager's node list, in parallel. The timeout is
    ``seconds``, but a phone that has accepted the connection gets ``slow`` seconds to report."""
    jobs: dict[tuple[str, str], Callable[[], Survey | list[SwarmNode]]] = {
        ("phone", host.name): partial(
            survey, host, query_timeout=DOCKER_TIMEOUT_SECONDS, with_links=True
        )
        for host in hosts
    }
    jobs |= {("list", host.name): partial(list_nodes_from, host, seconds) for host in managers}

    def enough(answers: Answers[tuple[str, str], Survey | list[SwarmNode]]) -> bool:
        surveyed = all(("phone", host.name) in answers for host in hosts)
        return surveyed and first_list(_lists(answers).values()) is not None

    answers = gather(jobs, lambda job: slow if job[0] == "phone" else seconds, enough)
    lists = _lists(answers)
    nodes = first_list(lists.values())
    phones = {host.name: _answer(answers, host.name, slow) for host in hosts}
    # The reason why a manager does not answer is printed once.
    reachable = [host for host in managers if not isinstance(phones[host.name], PhoneError)]
    return ClusterStatus(
        phones=phones,
        nodes=nodes,
        no_nodes="" if nodes is not None else no_answer(WHAT, reachable, lists, seconds),
        listing=frozenset(name for name, got in lists.items() if not isinstance(got, PhoneError)),
        full_disks={
            host.name: disk_usage.advice(host) for host in hosts if is_full(phones[host.name])
        },
    )


def await_new_leader(cluster: ClusterStatus, managers: Sequence[Host]) -> bool:
    """Waits for an election if the leader seems to be off. Returns whether there is a new one."""
    left = [host for host in managers if host.name not in cluster.out_of_service]
    if cluster.nodes is not None or not len(managers) / 2 < len(left) < len(managers):
        return False
    return wait_until(
        lambda: bool(
            query_reachable(list_nodes_from, {host.name: host for host in left}, TIMEOUT_SECONDS)
        ),
        ELECTION_TIMEOUT_SECONDS,
        every=1,
    )


def is_full(seen: Survey | PhoneError) -> bool:
    """Returns whether the phone reports a full disk."""
    free = seen.free_disk_mb if isinstance(seen, Survey) else None
    return free is not None and free < FULL_DISK_MB


def node_of(phone: str, seen: Survey | PhoneError, nodes: Sequence[SwarmNode]) -> SwarmNode | None:
    """Returns the node with the id that the phone reports, or else with the phone's name."""
    reported_id = "" if isinstance(seen, PhoneError) else seen.swarm.node_id
    return next(
        (node for node in nodes if node.id == reported_id),
        next((node for node in nodes if node.phone == phone), None),
    )


def _answer(
    answers: Answers[tuple[str, str], Survey | list[SwarmNode]], phone: str, seconds: float
) -> Survey | PhoneError:
    answer = answers.get(("phone", phone))
    if isinstance(answer, Survey | PhoneError):
        return answer
    return SlowError(f"{phone} did not answer within {seconds:.0f} s; it is on, but slow")


def _lists(
    answers: Answers[tuple[str, str], Survey | list[SwarmNode]],
) -> dict[str, list[SwarmNode] | PhoneError]:
    return {
        name: answer
        for (kind, name), answer in answers.items()
        if kind == "list" and not isinstance(answer, Survey)
    }


def has_left(seen: Survey | PhoneError, node: SwarmNode) -> bool:
    """Returns whether a phone's running Docker reports a node id other than that of ``node``."""
    if isinstance(seen, PhoneError) or seen.docker.state != "running":
        return False
    return seen.swarm.node_id != node.id
