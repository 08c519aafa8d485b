"""Looks at all phones as they are now, for the table and the problems of `status`."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from cloudlet.operations.nodes import WHAT, SwarmNode, first_list, list_nodes_from
from cloudlet.operations.parallel import Answers, gather, no_answer
from cloudlet.operations.problems import Problem
from components.config.lab import PhoneConfig
from components.dial import MAJORITY_LOST, WAYS_OUT
from components.images.registry_place import unreachable_hint
from components.members import quorum
from components.phones import battery
from components.phones.survey import Survey, survey
from components.project.hints import hint
from components.remote.ssh import Host, PhoneError

from . import disk_usage

# Longer than we wait for a phone that is off or whose Docker does not answer, so that the table has
# the real reason.
SECONDS = 6.0
# For a phone that accepted the connection; one that is off has failed by then.
SLOW_SECONDS = 30.0
DOCKER_SECONDS = 4.0
NOTHING = "-"
# Above this temperature, a battery ages fast and may swell; below this charge, the phone may soon
# be off.
HOT_CELSIUS = 45.0
EMPTY_PERCENT = 20
# With less, Docker cannot pull a usual image, and a database soon cannot write.
FULL_DISK_MB = 200


class SlowError(PhoneError):
    """The phone is on, but its survey did not end in time."""


@dataclass(frozen=True, kw_only=True)
class ClusterStatus:
    """A lab at one moment: each phone or the reason why not, and the managers' list.

    ``nodes`` is ``None`` if no manager gave its list; then ``no_nodes`` has the reason. ``listing``
    are the managers that gave their list, even if they answer other questions slowly.
    ``full_disks`` has the advice for each phone whose disk is full.
    """

    phones: Mapping[str, Survey | PhoneError]
    nodes: Sequence[SwarmNode] | None
    no_nodes: str
    listing: frozenset[str] = frozenset()
    full_disks: Mapping[str, str] = field(default_factory=dict[str, str])


def collect(
    hosts: Sequence[Host],
    managers: Sequence[Host],
    seconds: float = SECONDS,
    slow: float = SLOW_SECONDS,
) -> ClusterStatus:
    """Asks all phones at the same time, and all managers for their list.

    It ends within ``seconds``, or within ``slow`` if a phone that is on needs longer.
    """
    jobs: dict[tuple[str, str], Callable[[], Survey | list[SwarmNode]]] = {
        ("phone", host.name): partial(survey, host, patience=DOCKER_SECONDS) for host in hosts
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
    speaking = [host for host in managers if not isinstance(phones[host.name], PhoneError)]
    return ClusterStatus(
        phones=phones,
        nodes=nodes,
        no_nodes="" if nodes is not None else no_answer(WHAT, speaking, lists, seconds),
        listing=frozenset(name for name, got in lists.items() if not isinstance(got, PhoneError)),
        full_disks={it.name: disk_usage.advice(it) for it in hosts if _is_full(phones[it.name])},
    )


def _is_full(seen: Survey | PhoneError) -> bool:
    free = seen.free_disk_mb if isinstance(seen, Survey) else None
    return free is not None and free < FULL_DISK_MB


def rows(phones: Mapping[str, PhoneConfig], cluster: ClusterStatus) -> Iterator[tuple[str, ...]]:
    """A line of the table for each phone."""
    for name, phone in phones.items():
        seen = cluster.phones[name]
        node = node_of(name, seen, cluster.nodes or ())
        yield (
            name,
            node.role if node else phone.role,
            _state(seen, node, cluster),
            phone.address,
            *(
                NOTHING if isinstance(seen, PhoneError) else value(seen)
                for value in FROM_PHONE.values()
            ),
        )


def node_of(phone: str, seen: Survey | PhoneError, nodes: Sequence[SwarmNode]) -> SwarmNode | None:
    """The phone's node: the one with the id that the phone reports, or else the one with its
    name."""
    believed = "" if isinstance(seen, PhoneError) else seen.swarm.node_id
    return next(
        (node for node in nodes if node.id == believed),
        next((node for node in nodes if node.phone == phone), None),
    )


def problems(
    phones: Mapping[str, PhoneConfig], cluster: ClusterStatus, registry: str = ""
) -> Iterator[Problem]:
    """What is wrong with phones and members. ``registry`` is the phone with the lab's registry."""
    # A problem on this computer, such as a missing key, is the same for each phone.
    yield from {it.message: it for it in _of_phones(cluster)}.values()
    if registry and isinstance(cluster.phones[registry], PhoneError):
        there = (name for name, seen in cluster.phones.items() if not isinstance(seen, PhoneError))
        yield Problem(
            kind="registry", subject=registry, message=unreachable_hint(registry, next(there, "…"))
        )
    if cluster.no_nodes:
        yield Problem(kind="no-manager", subject="", message=cluster.no_nodes)
        return
    nodes = cluster.nodes or ()
    if few := _too_few(cluster):
        yield Problem(kind="majority-lost", subject="", message=few)
    members = [(name, node_of(name, seen, nodes)) for name, seen in cluster.phones.items()]
    for name, node in members:
        if fault := _of_member(phones[name], cluster.phones[name], node):
            yield Problem(kind="member", subject=name, message=f"{name} {fault}")
    known = {node.id for _, node in members if node}
    for node in nodes:
        if node.id in known:
            continue
        name = node.phone or node.hostname
        if node.phone in phones:
            what = f"an old entry of {name} ({node.id}, {node.state})"
        else:
            what = f"{name} ({node.id}, {node.state}), which is not in the lab's file"
        yield Problem(
            kind="unknown-node",
            subject=name,
            message=f"The swarm also lists {what}; run `docker node rm --force {node.id}` on a "
            "manager to remove it",
        )


def _of_member(phone: PhoneConfig, seen: Survey | PhoneError, node: SwarmNode | None) -> str:
    """How the phone's place in the swarm differs from the lab's file, after the phone's name."""
    repair = f"`{hint('refresh up')}`"
    # Otherwise, a different problem already has the cause.
    works = isinstance(seen, Survey) and seen.docker.state == "running"
    if node is None:
        return f"is no member of the swarm; with {repair} it joins" if works else ""
    if node.role != phone.role:
        return f"must be a {phone.role}; {repair} changes its role"
    if node.drained:
        return (
            f"runs no services for now, because its battery is {node.drained}; the phones bring "
            "it back by themselves"
        )
    if _has_left(seen, node):
        return f"has left the swarm; with {repair} it joins again"
    if works and (node.state != "ready" or (node.role == "manager" and not node.reachable)):
        return (
            "answers you, but the managers do not reach it; if this does not change, check its "
            f"wifi, and run `{hint('drill-reboot', phone=node.phone)}`"
        )
    if node.availability != phone.availability:
        return (
            f"has the availability {node.availability}, but the lab's file says "
            f"{phone.availability}; {repair} changes it"
        )
    return ""


def batteries(ceiling: int, cluster: ClusterStatus, *, untried: bool = False) -> list[str]:
    """A sentence for each phone that may not stop charging at ``ceiling`` percent."""
    if ceiling == battery.FULL:
        return []
    return [
        battery.untried_warning(name, used=untried)
        if seen.battery_untried_switch
        else battery.warning(name)
        for name, seen in cluster.phones.items()
        if isinstance(seen, Survey) and not seen.battery_can_stop
    ]


def _of_phones(cluster: ClusterStatus) -> Iterator[Problem]:
    for name, seen in cluster.phones.items():
        if isinstance(seen, PhoneError):
            yield Problem(kind="phone-silent", subject=name, message=str(seen))
            continue
        for kind, fault in _conditions(name, seen, cluster.full_disks.get(name, "")):
            yield Problem(kind=kind, subject=name, message=f"{name}: {fault}")


def _conditions(phone: str, seen: Survey, full_disk: str) -> Iterator[tuple[str, str]]:
    if why := _without_docker(phone, seen.docker.state):
        yield "docker", why
    elif seen.unreached:
        reboot = hint("drill-reboot", phone=phone)
        yield "overlay", f"it cannot reach {seen.unreached}; if this lasts, run `{reboot}`"
    if seen.battery_celsius is not None and seen.battery_celsius >= HOT_CELSIUS:
        yield "battery-hot", f"its battery has {seen.battery_celsius:.0f} °C; cool the phone"
    if seen.battery_percent is not None and seen.battery_percent < EMPTY_PERCENT:
        yield "battery-low", f"its battery has {seen.battery_percent} %; check its charger"
    if _is_full(seen):
        yield "disk-full", f"its disk has {seen.free_disk_mb} MB free; {full_disk}"


def _without_docker(phone: str, state: str) -> str:
    """What to do about a phone whose Docker does not run."""
    match state:
        case "stopped":
            return f"Docker is stopped; `{hint('refresh up')}` starts it, now and at each boot"
        case "missing":
            return f"Docker is missing; `{hint('refresh up')}` installs it"
        case "silent":
            return (
                "Docker does not answer; if this does not change, reboot the phone with "
                f"`{hint('drill-reboot', phone=phone)}`"
            )
        case _:
            return ""


def _too_few(cluster: ClusterStatus) -> str:
    """A sentence if too few managers answer. A leader still gives its list for a moment."""
    managers = [node for node in cluster.nodes or () if node.role == "manager"]
    silent = {name for name, seen in cluster.phones.items() if isinstance(seen, PhoneError)}
    slow = {name for name, seen in cluster.phones.items() if isinstance(seen, SlowError)}
    off = silent - slow - cluster.listing
    verdict = quorum.check_current(
        managers={node.id for node in managers},
        reachable={node.id for node in managers if node.reachable and node.phone not in off},
    )
    return "" if verdict.keeps_majority else f"{MAJORITY_LOST}: {verdict.reason}. {WAYS_OUT}"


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


def _state(seen: Survey | PhoneError, node: SwarmNode | None, cluster: ClusterStatus) -> str:
    if cluster.nodes is None:
        return "does not answer" if isinstance(seen, PhoneError) else "unknown"
    if node is None:
        return "no answer, not a member" if isinstance(seen, PhoneError) else "no member"
    words = [node.state]
    if isinstance(seen, PhoneError):
        words.insert(0, "no answer")
    elif seen.docker.state != "running":
        # The managers still call the phone ready until they miss its heartbeats.
        words.insert(0, f"Docker {seen.docker.state}")
    elif _has_left(seen, node):
        words.append("left")
    if node.leader:
        words.append("leader")
    if node.availability != "active":
        words.append(node.availability)
    return ", ".join(words)


def _has_left(seen: Survey | PhoneError, node: SwarmNode) -> bool:
    """Whether the phone reports that it is not this node; if its Docker does not answer, False."""
    if isinstance(seen, PhoneError) or seen.docker.state != "running":
        return False
    return seen.swarm.node_id != node.id


def _with(unit: str, value: float | None) -> str:
    return NOTHING if value is None else f"{value}{unit}"


def _wifi(seen: Survey) -> str:
    wifi = seen.wifi
    return NOTHING if wifi is None else f"{wifi.ssid or 'off'} {_with(' %', wifi.signal)}".strip()


def _memory(seen: Survey) -> str:
    return _with(f" of {_with(' MB', seen.memory_mb)}", seen.free_memory_mb)


# The columns with values that a phone reports, by title. To show a value of `Survey`, add a line
# here.
FROM_PHONE: Mapping[str, Callable[[Survey], str]] = {
    "Docker": lambda seen: (
        seen.docker.version if seen.docker.state == "running" else seen.docker.state
    ),
    "containers": lambda seen: _with("", seen.docker.containers),
    "free memory": _memory,
    "free disk": lambda seen: _with(" MB", seen.free_disk_mb),
    "battery": lambda seen: _with(" %", seen.battery_percent),
    "temperature": lambda seen: _with(" °C", seen.battery_celsius),
    "wifi signal": _wifi,
}
COLUMNS = ("phone", "role", "state", "address", *FROM_PHONE)
