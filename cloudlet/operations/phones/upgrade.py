"""Upgrades the phones' system packages, draining and rebooting one phone at a time."""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from typing import Any

from cloudlet.operations.errors import OperationError
from cloudlet.operations.failover import standbys, switchover
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import (
    HEARTBEAT_TIMEOUT_SECONDS,
    SwarmNode,
    are_known,
    list_nodes,
)
from cloudlet.operations.prompts import confirm
from cloudlet.operations.services.running import ask_manager
from cloudlet.operations.volumes import mounted
from components.base.errors import CloudletError
from components.base.polling import poll
from components.compose import Placement
from components.members.leaving import wait_drained
from components.phones import settings_text
from components.phones.survey import survey
from components.placement import constraints
from components.project.hints import hint
from components.project.program_terms import lab_source
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, connect
from components.remote.swarm_api import any_manager, update_node
from components.remote.swarm_objects import NodeSpec
from components.services.readiness.settling import await_tasks

from . import packages, reboot

# A database may have to repair its files first.
SERVICES_TIMEOUT_SECONDS = 300.0
_NAMES_SHOWN = 4

Echo = Callable[[str], None]


def upgrade(
    lab: DeployedLab,
    phone: str,
    echo: Echo,
    *,
    seconds: float = reboot.TIMEOUT_SECONDS,
    yes: bool = False,
    checked: Mapping[str, Sequence[str]] | None = None,
) -> list[str]:
    """Upgrades each phone that has outdated packages, or only ``phone``; returns their names.

    A phone may take ``seconds`` for its reboot. Each one is drained first, and the next one waits
    until the services run again. With ``checked``, which has each phone's outdated packages, only
    those phones are upgraded, and they do not check again.

    Raises:
        OperationError: a phone is not ready before the start, or is unhealthy after its upgrade.
    """
    chosen = [lab.host(phone).name] if phone else list(lab.hosts if checked is None else checked)
    short = services_lacking_tasks(lab)
    done: list[str] = []
    asked = yes
    nodes = members(lab)
    unfinished = {name for name in chosen if is_unfinished(lab, nodes[name])}
    for name in order([nodes[name] for name in chosen], unfinished):
        # Read again: the previous phone may have been the leader, or a service may have moved.
        node = members(lab)[name]
        new = packages.upgradable(lab.host(name)) if checked is None else checked[name]
        if not new and name not in unfinished:
            echo(f"{name}: nothing to upgrade")
            continue
        echo(f"{name}: {_describe_packages(new)}")
        if not asked:
            _ask_about_volumes(lab, chosen)
            asked = True
        _upgrade_phone(lab, node, echo, seconds)
        _await_services(lab, name, short)
        echo(f"{name}: in service again")
        done.append(name)
    return done


def order(nodes: Collection[SwarmNode], unfinished: Collection[str]) -> list[str]:
    """Returns the upgrade order: phones with an ``unfinished`` upgrade, which may be broken; then
    workers, whose loss costs least if the packages are bad; then managers, the leader last."""

    def rank(node: SwarmNode) -> tuple[bool, bool, bool, str]:
        return node.phone not in unfinished, node.role == "manager", node.leader, node.phone

    return [node.phone for node in sorted(nodes, key=rank)]


def unpinned_volumes(
    lab: DeployedLab, volumes: mounted.VolumeInventory, phones: Collection[str]
) -> list[str]:
    """Returns the volumes in use on ``phones`` whose service Swarm may reschedule on another phone,
    without its data. The file of spread replicas allows that for their image's ``VOLUME``."""
    nodes = [
        constraints.Node(name=name, role=phone.role, labels=phone.labels)
        for name, phone in lab.configured.phones.items()
    ]
    return [
        held.volume.name
        for held in volumes.held
        if held.containers
        and held.phone in phones
        and not (held.volume.everywhere or held.volume.is_spread)
        and not held.volume.home
        and len(constraints.candidates(Placement(constraints=held.volume.constraints), nodes) or ())
        > 1
    ]


def is_unfinished(lab: DeployedLab, node: SwarmNode) -> bool:
    """Returns whether the phone's last upgrade has not ended, or the phone is still drained."""
    drained = node.availability != _configured_availability(lab, node.phone)
    return drained or packages.is_unfinished(lab.host(node.phone))


def _configured_availability(lab: DeployedLab, phone: str) -> str:
    return lab.configured.phones[phone].availability


def _describe_packages(new: Sequence[str]) -> str:
    if not new:
        return "finishing an upgrade that was interrupted"
    more = f" and {len(new) - _NAMES_SHOWN} more" if len(new) > _NAMES_SHOWN else ""
    count = f"{len(new)} package{'s' * (len(new) > 1)} to upgrade"
    return f"{count}: {', '.join(new[:_NAMES_SHOWN])}{more}"


def members(lab: DeployedLab) -> dict[str, SwarmNode]:
    """Returns the swarm node of each phone. Raises OperationError if a phone is not ready, because
    no other phone may be taken down then."""
    nodes: dict[str, SwarmNode] = {}
    for _ in poll(HEARTBEAT_TIMEOUT_SECONDS, every=1.0):
        with suppress(OperationError):
            nodes.update({node.phone: node for node in list_nodes(lab.managers)})
        if nodes and are_known(nodes.values()):
            break
    if not nodes:
        list_nodes(lab.managers)
    missing = [
        f"{name} is {_why_not_ready(nodes.get(name))}"
        for name in lab.hosts
        if name not in nodes or nodes[name].state != "ready" or nodes[name].drained
    ]
    if missing:
        raise OperationError(
            f"{', '.join(missing)}. cloudlet upgrades phones only while all phones are ready, "
            f"because the other phones must take over the services. `{hint('status')}` has the "
            f"reason. Repair the phone, or remove its line from {lab_source()}"
        )
    return nodes


def _why_not_ready(node: SwarmNode | None) -> str:
    if node is None:
        return "not in the swarm"
    return f"drained, because its battery is {node.drained}" if node.drained else node.state


def _ask_about_volumes(lab: DeployedLab, phones: Collection[str]) -> None:
    leaving = unpinned_volumes(lab, mounted.find(lab), phones)
    if leaving:
        confirm(
            f"The services with {mounted.describe_volumes(leaving)} may move to another phone, "
            "and find an empty volume there. The data stays where it is. To keep such a service on "
            "its phone, write a placement constraint into its compose file first. Upgrade now?",
            yes=False,
        )


def _upgrade_phone(lab: DeployedLab, node: SwarmNode, echo: Echo, seconds: float) -> None:
    host = lab.host(node.phone)
    before = _condition(lab, host)
    # A drained phone fails over automatically, but perhaps not before the reboot.
    for protected in standbys.collect(lab).values():
        if protected.record.home == node.phone and protected.record.has_standby:
            switchover.hand_over(lab, protected, protected.record.standby, echo)
    _drain(lab, node, echo)
    try:
        _install(host)
        reboot.drill(lab, host.name, echo, seconds)
        _check(lab, host, before)
        packages.finish(host)
    except CloudletError as error:
        raise OperationError(f"{error}\n{_explain_interruption(lab, node, before)}") from None
    _set_availability(lab, node, _configured_availability(lab, host.name))


def _install(host: Host) -> None:
    try:
        packages.install(host)
    except PhoneError as error:
        raise OperationError(
            f"{error}\nDo not reboot {host.name} before its upgrade has succeeded, because its "
            "boot files may be incomplete."
        ) from None


def _drain(lab: DeployedLab, node: SwarmNode, echo: Echo) -> None:
    _set_availability(lab, node, "drain")
    before = services_lacking_tasks(lab)
    with any_manager(lab.managers, lab.swarm_id, ask_last=node.phone) as manager:
        wait_drained(manager, node.id, node.phone)
        await_tasks(manager)
    off = services_lacking_tasks(lab) - before
    echo(f"{node.phone}: drained")
    if off:
        echo(f"{', '.join(sorted(off))} cannot run on another phone, and will be back with it")


def _set_availability(lab: DeployedLab, node: SwarmNode, availability: str) -> None:
    def change(spec: NodeSpec) -> None:
        spec["Availability"] = availability

    with any_manager(lab.managers, lab.swarm_id, ask_last=node.phone) as manager:
        update_node(manager, node.id, change)


def _explain_interruption(lab: DeployedLab, node: SwarmNode, before: Mapping[str, Any]) -> str:
    """After a failed upgrade, undrains the phone if it still works. Returns advice for the user."""
    name = node.phone
    again = (
        f"Look at the phone with `{hint('shell', phone=name)}`. When the phone works again, run "
        f"`{hint('upgrade')}` to continue"
    )
    stopped = f"The upgrade stopped at {name}; the phones after it are as they were."
    try:
        _check(lab, lab.host(name), before)
        _set_availability(lab, node, _configured_availability(lab, name))
    except CloudletError:
        return f"{stopped} {name} stays drained, so the other phones run its services. {again}"
    return f"{stopped} {name} still works, so it is in service again. {again}"


def _condition(lab: DeployedLab, host: Host) -> dict[str, Any]:
    return settings_text.observed(
        survey(host),
        daemon={},
        address=lab.configured.phones[host.name].address,
        data_path_port=lab.configured.swarm.data_path_port,
    )


def _check(lab: DeployedLab, host: Host, before: Mapping[str, Any]) -> None:
    """Raises PhoneError or OperationError if an upgraded phone fails the preflight checks, or if
    its system configuration differs from ``before``, which was read before the upgrade."""
    with connect(host) as session:
        run_script(session, "preflight.sh", lab.configured.routing)
    now = _condition(lab, host)
    wrong = [
        settings_text.describe(aspect, now[aspect], before[aspect])
        for aspect in settings_text.differing(before, now)
    ]
    if wrong:
        raise OperationError(
            f"{host.name} is not as it was before the upgrade: {'; '.join(wrong)}. "
            f"`{hint('refresh up')}` may repair it"
        )


def services_lacking_tasks(lab: DeployedLab) -> set[str]:
    """Returns the services that have fewer tasks than they should."""
    _, snapshot = ask_manager(lab.managers)
    return {service.name for service in snapshot.services if service.running < service.wanted}


def _await_services(lab: DeployedLab, phone: str, before: Collection[str]) -> None:
    """Waits until all services have their tasks, except those that lacked some before upgrading."""
    lacking = {"some services"}
    for _ in poll(SERVICES_TIMEOUT_SECONDS, every=1.0):
        # The managers may be electing a leader.
        with suppress(OperationError):
            lacking = services_lacking_tasks(lab) - set(before)
        if not lacking:
            return
    raise OperationError(
        f"{phone} is upgraded and in service, but {', '.join(sorted(lacking))} did not get all "
        f"tasks within {SERVICES_TIMEOUT_SECONDS:.0f} s, so cloudlet upgrades no other phone. "
        f"`{hint('refresh')}` has the reason. After that, `{hint('upgrade')}` continues"
    )
