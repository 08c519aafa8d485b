"""Finds the problems of phones and swarm nodes, for `status`. Does no I/O."""

from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.problems import Problem
from components.base import quorum
from components.config.lab import PhoneConfig
from components.dial import MAJORITY_LOST, QUORUM_NEXT_STEPS
from components.images.registry_place import unreachable_hint
from components.members import addresses
from components.phones.survey import Survey
from components.project.hints import hint
from components.project.program_terms import lab_source, phone_setting
from components.remote.ssh import PhoneError

from .status import ClusterStatus, SlowError, has_left, is_full, node_of

# A hotter battery ages fast and may swell. With less charge, the phone may soon turn off.
HOT_CELSIUS = 45.0
EMPTY_PERCENT = 20
# What each probe of the watchdog checks, by its name in the phones' scripts.
PROBE_SUBJECTS = {
    "announcements": "that healthy tasks get their service's name",
    "comparison": "what the other phones reach",
    "firewall": "Docker's firewall rules",
    "ingress": "the addresses in the ingress network",
    "members": "Docker's contact with the other phones",
    "names": "the names of services",
    "networks": "the overlay networks",
    "peers": "that the phone is in its overlay networks",
    "pings": "the addresses of tasks",
    "table": "which tasks a network has",
}


def problems(
    phones: Mapping[str, PhoneConfig],
    cluster: ClusterStatus,
    registry: str = "",
    deployed: Collection[str] = (),
) -> Iterator[Problem]:
    """Yields phone and node problems. ``registry`` names the phone that runs the image registry,
    and ``deployed`` the phones in Pulumi's state."""
    # A problem on this computer, such as a missing key, is the same for each phone.
    yield from {problem.message: problem for problem in _of_phones(cluster)}.values()
    if registry and isinstance(cluster.phones[registry], PhoneError):
        text = unreachable_hint(registry, next(iter(cluster.surveys), "…"))
        yield Problem(kind="registry", subject=registry, message=text)
    configured = {name: phone.address for name, phone in phones.items()}
    if moved := addresses.moved_managers(cluster.phones, configured):
        # The advice for missing nodes and for a lost quorum would not help.
        yield Problem(kind="address-changed", subject="", message=addresses.advice(moved))
        return
    yield from _changed_addresses(configured, cluster)
    yield from _links(configured, cluster)
    if cluster.no_nodes:
        yield Problem(kind="no-manager", subject="", message=cluster.no_nodes)
        return
    nodes = cluster.nodes or ()
    if few := _quorum_problem(cluster):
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
        remedy = f"run `docker node rm --force {node.id}` on a manager to remove it"
        if node.phone in phones:
            what = f"an old entry of {name} ({node.id}, {node.state})"
        else:
            what = f"{name} ({node.id}, {node.state}), which is not in {lab_source()}"
            if node.phone in deployed:
                remedy = f"`{hint('up')}` checks that no service needs its volumes, and removes it"
        text = f"The swarm also lists {what}; {remedy}"
        yield Problem(kind="unknown-node", subject=name, message=text)


def _changed_addresses(configured: Mapping[str, str], cluster: ClusterStatus) -> Iterator[Problem]:
    for name, seen in cluster.surveys.items():
        if lost := addresses.lost_address(seen):
            repair = f"`{hint('refresh up')}`"
            remedy = (
                f"with {repair} it joins again"
                if configured[name] in seen.addresses
                else (
                    "check its wifi, or write its new address into "
                    f"{phone_setting(name, 'address')}, and run {repair}"
                )
            )
            text = f"Swarm advertises {name} at {lost}, which the phone no longer has; {remedy}"
            yield Problem(kind="address-changed", subject=name, message=text)


def _links(configured: Mapping[str, str], cluster: ClusterStatus) -> Iterator[Problem]:
    """Yields the links among answering phones that are broken or unencrypted. A phone with many
    such links is named once, with the other ends."""
    at = {configured[name]: name for name in cluster.surveys}

    def pairs(addresses: Callable[[Survey], Sequence[str]]) -> set[frozenset[str]]:
        return {
            frozenset((name, at[address]))
            for name, seen in cluster.surveys.items()
            for address in addresses(seen)
            if address in at
        }

    broken = pairs(lambda seen: seen.broken_links)
    for name, others in _by_phone(broken):
        text = (
            f"{name}: its WireGuard link to {others} does not work, so their containers do not "
            f"reach each other; run `{hint('refresh up')}`"
        )
        yield Problem(kind="link-broken", subject=name, message=text)
    for name, others in _by_phone(pairs(lambda seen: seen.plain_links) - broken):
        text = f"{name}: its link to {others} is not encrypted yet; `{hint('up')}` encrypts it"
        yield Problem(kind="link-plain", subject=name, message=text)


def _by_phone(pairs: set[frozenset[str]]) -> Iterator[tuple[str, str]]:
    """Yields the phone with the most of these links and their other ends, until none is left."""
    while pairs:
        counts = Counter(name for pair in pairs for name in pair)
        name = max(sorted(counts), key=counts.__getitem__)
        own = {pair for pair in pairs if name in pair}
        yield name, ", ".join(sorted(other for pair in own for other in pair - {name}))
        pairs = pairs - own


def _of_member(phone: PhoneConfig, seen: Survey | PhoneError, node: SwarmNode | None) -> str:
    """Describes how a phone's node differs from the lab config. The caller prepends its name."""
    repair = f"`{hint('refresh up')}`"
    # If Docker does not run, another problem already reports the cause.
    works = isinstance(seen, Survey) and seen.docker.state == "running"
    if node is None:
        return f"is no member of the swarm; with {repair} it joins" if works else ""
    if node.role != phone.role:
        return f"must be a {phone.role}; {repair} changes its role"
    if node.drained:
        return (
            f"runs no services for now, because its battery is {node.drained}; the phones "
            "reactivate it automatically"
        )
    if has_left(seen, node):
        return f"has left the swarm; with {repair} it joins again"
    if works and (node.state != "ready" or (node.role == "manager" and not node.reachable)):
        return (
            "answers you, but the managers do not reach it; if this does not change, check its "
            f"wifi, and run `{hint('drill-reboot', phone=node.phone)}`"
        )
    if node.availability != phone.availability:
        return (
            f"has the availability {node.availability}, but {lab_source()} says "
            f"{phone.availability}; {repair} changes it"
        )
    return ""


def unproven_probes(cluster: ClusterStatus) -> list[str]:
    """Returns a note for each probe of a phone's watchdog that has only ever failed."""
    return [
        f"{name}: the watchdog cannot check {PROBE_SUBJECTS.get(probe, probe)}, and repairs no "
        f"such fault, because this probe has never succeeded with Docker "
        f"{seen.facts.get('docker_version', 'on this phone')}; if services fail there, run "
        f"`{hint('drill-reboot', phone=name)}`, and otherwise upgrade cloudlet"
        for name, seen in cluster.surveys.items()
        if seen.docker.state == "running"
        for probe in seen.unproven_probes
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
    if is_full(seen):
        yield "disk-full", f"its disk has {seen.free_disk_mb} MB free; {full_disk}"


def _without_docker(phone: str, state: str) -> str:
    match state:
        case "stopped":
            return f"Docker is stopped; `{hint('refresh up')}` starts it, now and at each boot"
        case "missing":
            return f"Docker is missing; `{hint('refresh up')}` installs it"
        case "silent":
            return (
                "Docker is slow or does not answer; if this does not change, reboot the phone with "
                f"`{hint('drill-reboot', phone=phone)}`"
            )
        case _:
            return ""


def _quorum_problem(cluster: ClusterStatus) -> str:
    """Returns a message if the swarm has just lost its quorum, while its leader still answers."""
    managers = [node for node in cluster.nodes or () if node.is_manager]
    unreachable = cluster.phones.keys() - cluster.surveys.keys()
    slow = {name for name, seen in cluster.phones.items() if isinstance(seen, SlowError)}
    off = unreachable - slow - cluster.listing
    verdict = quorum.check_current(
        managers={node.id for node in managers},
        reachable={node.id for node in managers if node.reachable and node.phone not in off},
    )
    return (
        "" if verdict.keeps_majority else f"{MAJORITY_LOST}: {verdict.reason}. {QUORUM_NEXT_STEPS}"
    )
