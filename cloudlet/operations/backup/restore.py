"""Restores a lab from a backup file: configuration, Pulumi state, volumes and one manager.

`up` does the rest: it prepares replaced phones and joins all phones again.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import cache, partial
from itertools import chain
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import (
    DeployedLab,
    as_declared,
    of_lost_program,
    open_lab,
    with_passwords,
)
from cloudlet.operations.lifecycle import state_edits
from cloudlet.operations.nodes import list_nodes_from, parse
from cloudlet.operations.prompts import confirm, passphrase
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.operations.swarm import sole_manager, swarm_folder
from cloudlet.operations.updates import from_backup, running_lab
from cloudlet.operations.volumes import mounted, restore_plan, volume_restore
from components.moving_in.receipts import Receipts
from components.phones.contact import first_contact
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.parallel import query_all
from components.remote.scripts import run_script
from components.remote.ssh import (
    AuthenticationError,
    Host,
    HostKeyError,
    OtherLabError,
    PhoneError,
    connect,
)
from components.remote.swarm_api import cluster_id, delete_node, nodes_by_id, swarm_state

from . import archive, newer_data, project_restore
from .archive import Backup

# Longer than the connect timeout, so that the error says that the phone is off.
PROBE_TIMEOUT_SECONDS = 20.0
# Docker itself waits 20 s for a leader.
SWARM_TIMEOUT_SECONDS = 45.0
CONTACT_TIMEOUT_SECONDS = 120.0
LEADERLESS = "no leader"
# Docker may have to be installed first.
ENGINE_TIMEOUT_SECONDS = 600.0


@dataclass(frozen=True, kw_only=True)
class LabBeforeRestore:
    """What an inspection of the phones and the swarm has found before a backup is restored.

    ``shown`` has the SSH host keys of the reachable phones, and ``new_keys`` those that differ from
    the backup. ``unreachable`` has the error of each other phone. ``blank`` phones reject the lab's
    SSH key. ``alive`` is set if the backup's swarm, or the one in Pulumi's state, still has a
    leader. ``known`` counts the resources in Pulumi's state.
    """

    shown: Mapping[str, str]
    new_keys: Mapping[str, str]
    unreachable: Mapping[str, str]
    alive: bool
    known: int
    blank: Collection[str] = ()


@dataclass(frozen=True, kw_only=True)
class OpenedBackup:
    """A backup's file, its contents and its passphrase."""

    file: Path
    backup: Backup
    secret: str = field(repr=False)


def open_backup(file: Path) -> OpenedBackup:
    """Asks for the passphrase, and checks the whole file. Raises OperationError."""
    secret = cache(partial(passphrase, "of the backup"))
    backup = restore_plan.with_defining_stacks(archive.read(file, secret))
    return OpenedBackup(file=file, backup=backup, secret=secret())


def restore_folder(
    stack: PulumiStack,
    opened: OpenedBackup,
    echo: Callable[[str], None],
    *,
    yes: bool,
    wanted: str = "",
) -> None:
    """Restores the lab's own files, which needs neither Pulumi nor a phone. If the lab's file
    exists and ``wanted`` names volumes, it writes nothing. Raises OperationError."""
    file, backup = opened.file, opened.backup
    if backup.stack != stack.name and not (wanted and stack.file.exists()):
        raise OperationError(
            f"{file} is a backup of the lab {backup.stack}, not of {stack.name}. "
            f"`{hint('restore', file=str(file), stack=backup.stack)}` restores that lab. If "
            f"{stack.name} runs, name the volumes or stacks that it shall get: "
            f"`{hint('restore', file=str(file), volumes='…', stack=stack.name)}`"
        )
    if not (wanted and stack.file.exists()):
        project_restore.restore_files(backup, ROOT, stack.file, echo, yes=yes)
    else:
        project_restore.report_incomplete(backup, ROOT, echo)


def restore(
    stack: PulumiStack,
    opened: OpenedBackup,
    echo: Callable[[str], None],
    *,
    yes: bool,
    wanted: str = "",
    with_images: Callable[[str], int] | None = None,
) -> None:
    """Restores the lab after :func:`restore_folder`, with confirmation. Safe to repeat.

    ``wanted`` names stacks and volumes; in a running lab, nothing else is restored. If the function
    ``with_images`` is given, it runs `up` to give those stacks the backup's image versions, too.

    Raises:
        OperationError: the lab still runs and ``wanted`` is empty, or the user declined.
        PhoneError: the swarm cannot be restored on its manager.
    """
    file, backup, secret = opened.file, opened.backup, opened.secret
    if backup.stack != stack.name:
        _into_running(
            as_declared(open_lab(stack)), backup, file, secret, wanted, echo, with_images, yes=yes
        )
        return
    lab = of_lost_program(stack, backup.state) or open_lab(stack)
    keys = state_edits.host_keys(backup.state)
    # Use the backup's host keys, because a newer key may belong to another phone.
    lab = replace(lab, hosts=_with_host_keys(lab.hosts, keys))
    found = inspect_lab(lab, backup)
    if found.alive and found.known:
        if not wanted:
            raise OperationError(
                "the lab still runs, so nothing was restored; "
                f"`{hint('status', stack=backup.stack)}` shows the lab. To restore only "
                "volumes, name them or their stacks: "
                f"`{hint('restore', file=str(file), volumes='…')}`"
            )
        # The backup may have older host keys.
        _into_running(
            as_declared(open_lab(stack)), backup, file, secret, wanted, echo, with_images, yes=yes
        )
        return
    target = lab.host(backup.phone)
    if target.name in found.unreachable and not found.alive:
        raise OperationError(
            f"the swarm must be restored on {target.name}, but {found.unreachable[target.name]}\n"
            f"If a new phone replaces it, `{hint('adopt', phone=target.name, stack=stack.name)}` "
            "connects that phone to the wifi; then restore again"
        )
    if found.new_keys or found.blank:
        lab = with_passwords(lab, backup.state)
    if found.alive:
        confirm(question(backup, found), yes=yes)
        _restore_state(lab, backup, found, echo)
        _install_keys(lab, found, echo)
        echo("reading the running swarm, which may have changed since the backup")
        stack.refresh()
    else:
        _rebuild(lab, opened, found, wanted, echo, with_images=bool(with_images), yes=yes)
    echo(
        f"Now run `{hint('up', stack=stack.name)}`: it prepares the phones and joins them to the "
        "swarm"
    )


def _rebuild(
    lab: DeployedLab,
    opened: OpenedBackup,
    found: LabBeforeRestore,
    wanted: str,
    echo: Callable[[str], None],
    *,
    with_images: bool,
    yes: bool,
) -> None:
    """Restores the state, the volumes and the swarm of a lab that no longer runs."""
    file, backup = opened.file, opened.backup
    hosts = _with_host_keys(lab.hosts, found.new_keys)
    host = hosts[backup.phone]
    scan = restore_plan.scan_phones(lab, backup, found.shown, found.blank)
    plan = restore_plan.plan(lab, backup, wanted, scan)
    older = newer_data.check(backup, file, plan, scan, hosts)
    to_lock, notes = _about_images(lab, backup, file, plan, with_images=with_images)
    notes += newer_data.warnings(older)
    confirm("\n".join([question(backup, found), *plan.lines(), *notes]), yes=yes)
    _install_keys(lab, found, echo)
    if plan.places and lab.configured.backup and lab.configured.backup.addresses:
        echo(f"{host.name} looks for newer scheduled backups")
        _contact(lab, host)
        names, told = [volume.name for volume, _ in plan.places], plan.left
        scan = restore_plan.with_external_backups(lab, scan, host, names, echo)
        plan = restore_plan.plan(lab, backup, wanted, scan)
        to_lock, _ = _about_images(lab, backup, file, plan, with_images=with_images)
        for line in (it for it in plan.left if it not in told):
            echo(line)
    from_backup.lock_versions(lab, backup, to_lock, echo)
    sealed = {volume for volume, *_ in plan.sealed}
    _restore_state(lab, backup, found, echo, sealed)
    # Restore volumes first, because the restored swarm starts its services immediately.
    for phone in dict.fromkeys(phone for *_, phone in (*plan.places, *plan.sealed)):
        _prepare(lab, hosts[phone], echo)
    volume_restore.restore_to_phones(hosts, file, opened.secret, plan, backup.made, echo)
    _restore_swarm(lab, host, backup, echo)
    newer_data.hold(host, older, echo)
    newer_data.unlabel(host, sealed)
    _remove_replaced(host, found.new_keys.keys() - {host.name}, echo)


def _restore_state(
    lab: DeployedLab,
    backup: Backup,
    found: LabBeforeRestore,
    echo: Callable[[str], None],
    sealed: Collection[str] = (),
) -> None:
    state = state_edits.as_restored(state_edits.with_images_to_check(backup.state))
    # The phones may have changed since the backup, so `up` must treat each as a new phone.
    for name, key in found.shown.items():
        state = state_edits.replace_phone(state, name, key)
    if not found.alive:
        state = state_edits.with_services_to_await(state_edits.as_workers(state, found.unreachable))
    if sealed:
        state = state_edits.begin_move(state, sealed)
    for name, key in found.new_keys.items():
        if lab.configured.phones[name].host_key not in (None, key):
            lab.stack.set(f'cloudlet:phones["{name}"].hostKey', key)
    # The state has folders' released versions, whose files the next `up` must keep.
    Receipts(ROOT, lab.stack.name).forget()
    lab.stack.replace_state(state)
    echo(f"restored Pulumi's state of {backup.day}")


def _into_running(
    lab: DeployedLab,
    backup: Backup,
    file: Path,
    secret: str,
    wanted: str,
    echo: Callable[[str], None],
    with_images: Callable[[str], int] | None,
    *,
    yes: bool,
) -> None:
    known = {volume.name: volume.stack for volume in backup.volumes}
    names = mounted.select_volumes(wanted, known)
    stacks = sorted({known[name] for name in names})
    if with_images and stacks:
        for name in stacks:
            with running_lab.locked(lab, name, with_images, echo) as app:
                from_backup.restore_with_images(app, backup, file, secret, names, yes=yes)
    else:
        notes = from_backup.offer(backup, file, stacks, from_backup.running_now(lab), runs=True)
        volume_restore.replace_running(
            lab, backup, file, secret, wanted, echo, yes=yes, notes=notes
        )


def _about_images(
    lab: DeployedLab,
    backup: Backup,
    file: Path,
    plan: restore_plan.RestorePlan,
    *,
    with_images: bool,
) -> tuple[list[str], list[str]]:
    """Returns the stacks to pin to the backup's image versions, and notes for the confirmation
    prompt. A partly restored stack is not pinned, because its other volumes may hold data that the
    backup's images are too old to read."""
    restored = {volume.name for volume, _ in plan.places}
    partly = {volume.stack for volume in backup.volumes if volume.name not in restored}
    whole = {volume.stack for volume, _ in plan.places} - partly
    present = from_backup.named_in_files(lab) if whole else {}
    lines = {it: [*from_backup.differences(backup, it, present)] for it in sorted(whole)}
    differing = [stack for stack in lines if lines[stack]]
    if with_images and differing:
        return differing, ["These services keep the backup's images:", *chain(*lines.values())]
    return [], from_backup.offer(backup, file, differing, present, runs=False)


def inspect_lab(lab: DeployedLab, backup: Backup) -> LabBeforeRestore:
    """Inspects the phones and the swarm before a restore. Changes nothing.

    Raises:
        OperationError: a phone manages a swarm without quorum, which `recover` could still save.
        OtherLabError: a phone belongs to a different lab.
    """
    late = "accepts a connection but does not answer; reboot it"
    answers = query_all(_presented_host_key, lab.hosts, PROBE_TIMEOUT_SECONDS, late)
    shown = {name: key for name, key in answers.items() if not isinstance(key, PhoneError)}
    errors = {name: str(error) for name, error in answers.items() if name not in shown}
    new_keys = {
        name: key for name, key in shown.items() if lab.hosts[name].host_key not in ("", key)
    }
    # Replaced phones count, too: since the backup they may have joined a lab that still runs.
    hosts = {name: lab.hosts[name].with_host_key(key) for name, key in shown.items()}
    swarms = query_all(_swarm_of, hosts, SWARM_TIMEOUT_SECONDS)
    for answer in (*answers.values(), *swarms.values()):
        if isinstance(answer, OtherLabError):
            raise answer
    state = lab.stack.read_state()
    # After `down` and `up`, the lab runs with a different swarm.
    alive = bool({backup.swarm_id, state_edits.swarm_id(state)} - {""} & {*swarms.values()})
    for name, swarm in swarms.items():
        # If the swarm runs elsewhere, a manager without a leader is only partitioned from it.
        if swarm == LEADERLESS and not alive:
            raise OperationError(
                f"{name} still manages a swarm that has lost its quorum. This swarm is newer "
                "than the backup. To keep this swarm, run "
                f"`{hint('recover', phone=name, stack=backup.stack)}`; to use the backup instead, "
                f"run `docker swarm leave --force` on {name}"
            )
    known = len(state["deployment"].get("resources") or ())
    blank = [name for name, it in swarms.items() if isinstance(it, AuthenticationError)]
    return LabBeforeRestore(
        shown=shown, new_keys=new_keys, unreachable=errors, alive=alive, known=known, blank=blank
    )


def question(backup: Backup, found: LabBeforeRestore) -> str:
    """Returns the confirmation prompt that lists what the restore will do."""
    lines = [f"This restores the lab {backup.stack} as it was on {backup.day}:"]
    if found.alive:
        lines.append("- its swarm still runs and stays as it is")
    else:
        lines.append(f"- the swarm, on {backup.phone}")
    if found.known:
        lines.append(f"- Pulumi's state, replacing the present one ({found.known} resources)")
    else:
        lines.append("- Pulumi's state, which is empty now")
    for name, key in found.new_keys.items():
        lines.append(
            f"- {name} shows a different host key than at the backup ({key}). If you replaced "
            f"{name},"
        )
        lines.append(
            f"  `{hint('up', stack=backup.stack)}` prepares it as a new phone. If you did not, "
            "another machine may pretend to be the phone"
        )
    if found.unreachable:
        lines.append("These phones do not answer, so nothing is restored on them:")
        lines += [f"- {reason}" for reason in found.unreachable.values()]
    return "\n".join(lines)


def _with_host_keys(hosts: Mapping[str, Host], keys: Mapping[str, str]) -> dict[str, Host]:
    return {name: host.with_host_key(keys.get(name, host.host_key)) for name, host in hosts.items()}


def _presented_host_key(host: Host) -> str:
    """Returns the phone's SSH host key; empty if ``host`` has none pinned and the login fails."""
    try:
        with connect(host) as session:
            return session.host_key
    except HostKeyError as error:
        return error.shown
    except AuthenticationError:
        return host.host_key


def _swarm_of(host: Host) -> str:
    """Returns the id of the swarm that the phone manages; empty if it is not a manager."""
    with engine(host) as client:
        state = swarm_state(client)
    if not state["ControlAvailable"]:
        return ""
    try:
        list_nodes_from(host)
    except PhoneError:
        return LEADERLESS
    return cluster_id(state) or LEADERLESS


def _install_keys(lab: DeployedLab, found: LabBeforeRestore, echo: Callable[[str], None]) -> None:
    """Installs the lab's SSH key on every replaced phone that is reachable.

    Without the key, Pulumi's refresh would fail to log in to a replaced manager. After a few failed
    logins, sshd refuses every login for a while, so `up` could not reach the phone.
    """
    hosts = {name: lab.hosts[name].with_host_key(key) for name, key in found.new_keys.items()}
    contact = partial(_contact, lab)
    answers = query_all(contact, hosts, CONTACT_TIMEOUT_SECONDS, "was not ready in time")
    for name, answer in answers.items():
        echo(str(answer) if isinstance(answer, PhoneError) else f"{name} accepts the login")


def _contact(lab: DeployedLab, host: Host) -> None:
    password = lab.configured.phones[host.name].password or lab.configured.password
    first_contact(host, password.get_secret_value() if password else "")


def _prepare(lab: DeployedLab, host: Host, echo: Callable[[str], None]) -> None:
    echo(f"preparing {host.name} for Docker")
    _contact(lab, host)
    with connect(host) as session:
        run_script(session, "engine.sh", host.user, seconds=ENGINE_TIMEOUT_SECONDS)


def _restore_swarm(
    lab: DeployedLab, host: Host, backup: Backup, echo: Callable[[str], None]
) -> None:
    _prepare(lab, host, echo)
    echo(f"restoring the swarm of {backup.day} on {host.name}")
    swarm_folder.upload(host, backup.swarm)
    swarm_id = sole_manager.force_new_cluster(lab, host)
    echo(f"{host.name} leads the swarm {swarm_id} alone")


def _remove_replaced(host: Host, phones: Collection[str], echo: Callable[[str], None]) -> None:
    """Deletes replaced phones' old swarm nodes, so that Swarm reschedules their tasks at once."""
    with engine(host) as client:
        for node in parse(nodes_by_id(client).values()):
            if node.phone in phones:
                delete_node(client, node.id)
                echo(f"removed the old entry of {node.phone} from the managers' list")
