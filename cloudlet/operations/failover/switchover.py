"""Moves a stack with ``failover: true``, whose volumes are replicated to a standby phone, to
another phone. The phones do the work, so killing cloudlet is safe."""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from cloudlet.operations.volumes import homes
from components.base.polling import wait_until
from components.compose.spelling import misspelt
from components.project.hints import hint
from components.project.program_terms import lab_source
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import any_manager, name_of, nodes_by_id
from components.services.readiness.waiting import wait_restarted
from components.storage.failover import standby
from components.storage.failover.program.record import NOBODY
from components.storage.failover.standby import Protected
from components.storage.volumes import advice, in_swarm, inventory, on_phones
from components.storage.volumes.decision import DataState, VolumeVerdict, decide, successor
from components.storage.volumes.scan_model import Copy, Kind, VolumeScan

# The old primary phone's lease must expire, and the managers may have to elect a leader.
TAKEOVER_TIMEOUT_SECONDS = 300.0
Print = Callable[[str], None]


def fail_over(lab: DeployedLab, stack: str, echo: Print, *, yes: bool) -> None:
    """Promotes the stack's standby phone. Asks first if the last writes would be lost."""
    lab_homes = homes.find_deployed_homes(lab)
    lab, scan = _with_reachable_hosts(lab, lab_homes), lab_homes.scan
    protected = standby.ask(lab.hosts).get(stack)
    if protected is None:
        raise OperationError(_why_unprotected(stack, lab.configured.stores, lab.configured.stacks))

    current_copies = _current_copies(protected, scan)
    record = scan.record(stack)
    if not current_copies:
        _take_over_from_snapshot(lab, protected, scan, echo, yes=yes)
    elif all(copy.kind is Kind.PLAIN for copy in current_copies):
        raise OperationError(f"{stack} is not protected yet; run `{hint('up')}`")
    elif record.has_standby:
        move_home(lab, lab_homes, stack, record.standby, echo)
    elif any(copy.is_open for copy in current_copies):
        raise OperationError(_why_no_swap(stack, scan))
    else:
        # The primary phone has yet to open its store, as right after a takeover.
        _await(lab, protected, record.home, echo)


def _replicated_volumes(protected: Protected, scan: VolumeScan) -> Sequence[str]:
    """Returns the stack's volumes that some store has; all of them if no store has any."""
    in_stores = {copy.volume for copy in scan.in_stores(protected.stack)}
    return [volume for volume in protected.volumes if volume in in_stores] or protected.volumes


def _current_copies(protected: Protected, scan: VolumeScan) -> list[Copy]:
    """Returns the copies on reachable phones that are known to have the stack's newest data."""
    copies: list[Copy] = []
    for volume in _replicated_volumes(protected, scan):
        verdict = decide(volume, scan)
        if verdict.outcome is DataState.SERVES and verdict.best:
            copies.append(verdict.best)
    return copies


def _take_over_from_snapshot(
    lab: DeployedLab, protected: Protected, scan: VolumeScan, echo: Print, *, yes: bool
) -> None:
    """Promotes the phone with the best snapshot, if the user accepts the loss of later writes."""
    stack = protected.stack
    volumes = _replicated_volumes(protected, scan)
    scan = inventory.with_ages(scan, lab.hosts, volumes)
    verdicts = [decide(volume, scan) for volume in volumes]
    snapshot = best_snapshot(stack, verdicts, scan)
    _check_target(lab, protected, snapshot.phone, advice.choose_hint(volumes[0], snapshot.phone))
    # A former standby's snapshot may be older than a scheduled backup.
    if lab.configured.backup and snapshot.phone != scan.record(stack).standby:
        verdicts = [_with_backup(verdict, lab, snapshot.phone, echo) for verdict in verdicts]
    confirm(question(stack, snapshot, verdicts, scan), yes=yes)
    _take_over(lab, protected, scan, snapshot.phone, echo)


def _with_backup(
    verdict: VolumeVerdict, lab: DeployedLab, phone: str, echo: Print
) -> VolumeVerdict:
    try:
        if backup := inventory.newest_scheduled(
            lab.hosts, phone, verdict.volume, passwords=lab.backup_passwords
        ):
            return replace(verdict, copies=[*verdict.copies, backup])
    except PhoneError as error:
        echo(f"warning: {verdict.volume} may have a newer scheduled backup: {error}")
    return verdict


def _with_reachable_hosts(lab: DeployedLab, lab_homes: homes.Homes) -> DeployedLab:
    """Returns the lab with only its reachable phones, even those no longer in its configuration."""
    return replace(lab, hosts=lab_homes.answering, swarm_id=lab_homes.swarm_id)


def _why_unprotected(stack: str, configured: Collection[str], stacks: Collection[str]) -> str:
    if stack in configured:
        return (
            f"no phone that answers protects {stack}; `{hint('status')}` shows which phones "
            f"answer, and `{hint('up')}` switches failover on"
        )
    near = misspelt(stack, configured if stack in stacks else stacks)
    remedy = f"write failover: true for the stack, and run `{hint('up')}`"
    return f"{lab_source()} protects no stack {stack}; " + (
        f"did you mean {near}?" if near else remedy
    )


def _why_no_swap(stack: str, scan: VolumeScan) -> str:
    record = scan.record(stack)
    if record.spare != NOBODY and scan.is_gone(record.spare):
        return (
            f"{record.home} serves {stack} already, so `{hint('up')}` can continue without "
            f"{record.spare}. {stack} has no standby to swap with"
        )
    return f"{record.home} serves {stack}, and has no standby; `{hint('status')}` says why"


def best_snapshot(stack: str, verdicts: Sequence[VolumeVerdict], scan: VolumeScan) -> Copy:
    """Returns the btrfs snapshot with which a phone can take over the stack. Raises OperationError
    with the next steps if there is none."""
    copies = [copy for verdict in verdicts for copy in verdict.copies]
    record = scan.record(stack)
    best = successor([copy for copy in copies if copy.kind is Kind.SNAPSHOT], record.standby)
    if best and not any(verdict.outcome is DataState.DIVERGED for verdict in verdicts):
        return best
    for verdict in verdicts:
        if verdict.needs_user:
            raise OperationError("\n".join(advice.explain(verdict, scan)))
    if record.home in scan.silent:
        raise OperationError(
            f"no phone that answers has a snapshot of {stack}. {scan.why_silent(record.home)}. If "
            f"it is permanently lost, remove it from {lab_source()}: `{hint('up')}` then looks "
            "for a copy"
        )
    raise OperationError(f"no phone has a snapshot of {stack}; `{hint('up')}` looks for a copy")


def question(
    stack: str, snapshot: Copy, verdicts: Sequence[VolumeVerdict], scan: VolumeScan
) -> str:
    """Returns the prompt before a phone takes a stack over from ``snapshot``, losing new writes."""
    record = scan.record(stack)
    lines = [
        f"{record.home} cannot hand {stack} over. {snapshot.phone} takes over with its snapshot, "
        f"whose last write was {advice.age(snapshot)} ago. Newer writes stay on {record.home}."
    ]
    if snapshot.phone != record.standby:
        lines += [
            f"{copy.volume} has a newer copy, which stays: {advice.describe(copy)}."
            for verdict in verdicts
            for copy in verdict.copies
            if copy.written > snapshot.written
        ]
        if record.standby in scan.silent:
            lines.append(f"The standby {record.standby} has a newer snapshot, but does not answer.")
        if record.home in scan.silent:
            lines.append(
                f"First switch {record.home} off. It needs no lease from {snapshot.phone}, so it "
                "may still serve clients that reach it."
            )
    return "\n".join(lines)


def move_home(
    lab: DeployedLab, lab_homes: homes.Homes, stack: str, target: str, echo: Print
) -> None:
    """Hands a failover stack to ``target``, even if its primary phone is no longer configured."""
    lab = _with_reachable_hosts(lab, lab_homes)
    if lab_homes.scan.renamed:
        old, new = next(iter(lab_homes.scan.renamed.items()))
        raise OperationError(f"the phones still know {new} as {old}; first run `{hint('up')}`")
    hand_over(lab, standby.ask(lab.hosts, [stack])[stack], target, echo)


def hand_over(lab: DeployedLab, protected: Protected, target: str, echo: Print) -> None:
    """Makes the primary stop the stack's services, and send their last writes to ``target``."""
    stack, record = protected.stack, protected.record
    if not protected.reports:
        raise OperationError(_why_unprotected(stack, [stack], [stack]))
    if record.home in protected.without_program:
        raise OperationError(
            f"{record.home} lacks the program for failover; `{hint('refresh up')}` installs it"
        )
    if record.home not in protected.reports:
        raise OperationError(
            f"{record.home} is the primary of {stack}, and does not answer. Switch it on, or run "
            f"`{hint('failover', app=stack)}`, so that its standby takes over"
        )
    if target != record.home:
        _check_target(lab, protected, target)
        echo(f"{record.home} hands {stack} over to {target}")
        standby.on(lab.hosts[record.home], stack, "want", target, *record)
        try:
            standby.wait(lab.hosts, stack, partial(has_handed_over, target), "search")
        except PhoneError as error:
            standby.on(lab.hosts[record.home], stack, "want", "", *record)
            raise OperationError(f"{error}\nNo data is lost, and {stack} stays there") from None
    _await(lab, protected, target, echo)


def has_handed_over(target: str, now: Protected) -> bool:
    """Returns whether ``target`` is now the phone that is assigned to run the failover stack.
    Raises PhoneError if the previous phone has aborted the handover to ``target``."""
    home = now.record.home
    if home != target and now.fact(home, "open") == "yes" and not now.fact(home, "wanted"):
        reason = now.fact(home, "data.error") or "its standby changed, or did not answer"
        raise PhoneError(f"{home} did not hand {now.stack} over: {reason}. Try again in a minute")
    return home == target


def _take_over(
    lab: DeployedLab, protected: Protected, scan: VolumeScan, target: str, echo: Print
) -> None:
    stack, record, host = protected.stack, scan.record(protected.stack), lab.hosts[target]
    if target != record.standby:
        last = max([record.epoch, *map(scan.generation, protected.volumes)])
        # The failover daemon of an older release does not support this request.
        with suppress(PhoneError):
            standby.on(host, stack, "begin_generation", on_phones.next_generation(last))
    standby.on(host, stack, "want", target, *record)
    echo(f"waiting until the lease of {record.home} has ended")
    ask = partial(standby.ask, {target: host}, [stack])
    wait_until(
        lambda: ask()[stack].fact(target, "wanted") != target, TAKEOVER_TIMEOUT_SECONDS, every=2
    )
    standby.on(host, stack, "want", "", *record)
    if (home := ask()[stack].record.home) != target:
        raise OperationError(
            f"{home} stays the primary of {stack}: it still reaches {target}, or no manager answers"
        )
    _await(lab, protected, target, echo)


def _check_target(lab: DeployedLab, protected: Protected, target: str, instead: str = "") -> None:
    """Raises OperationError if ``target`` cannot take over. ``instead`` is a command to suggest."""
    alternative = f". Or run `{instead}`" if instead else ""
    if target not in lab.hosts:
        raise OperationError(f"{target} does not answer; switch it on")
    if protected.fact(target, "looping") != "yes":
        raise OperationError(
            f"the service cloudlet-failover does not run on {target}; `{hint('refresh up')}` "
            f"starts it{alternative}"
        )
    if target not in protected.fact(target, "fitting").split():
        raise OperationError(
            f"{target} did not fit {protected.stack} at the last `{hint('up')}`. To change a "
            f"constraint, first allow the old and the new phones{alternative}"
        )
    with any_manager(_managers(lab), lab.swarm_id) as manager:
        nodes = [node for node in nodes_by_id(manager).values() if name_of(node) == target]
    if not any(node["Spec"]["Availability"] == "active" for node in nodes):
        raise OperationError(f"Swarm starts no task on {target}; `{hint('status')}` has the reason")


def _managers(lab: DeployedLab) -> list[Host]:
    """Returns all phones, managers first: the roles in the lab config may not be applied yet."""
    roles: Mapping[str, str] = {name: phone.role for name, phone in lab.configured.phones.items()}
    return sorted(lab.hosts.values(), key=lambda host: roles.get(host.name) != "manager")


def _await(lab: DeployedLab, protected: Protected, target: str, echo: Print) -> None:
    with any_manager(_managers(lab), lab.swarm_id) as manager:
        standby.wait(lab.hosts, protected.stack, lambda now: now.serves(manager))
        echo(f"{target} has {', '.join(protected.volumes)}")
        for service in in_swarm.services_to_await(manager, protected.volumes):
            wait_restarted(manager, service, lab.hosts, ignores_earlier_update=True)
            echo(f"{service} runs on {target}")
