"""Rebuilds a lost lab from a backup file: Pulumi's state, the volumes and one manager.

`up` does the rest: it prepares replaced phones and joins all phones again.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from itertools import chain
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import (
    DeployedLab,
    with_passwords,
)
from cloudlet.operations.lifecycle import stored_keys
from cloudlet.operations.nodes import parse
from cloudlet.operations.prompts import confirm
from cloudlet.operations.pulumi_cli import ROOT
from cloudlet.operations.swarm import sole_manager, swarm_folder
from cloudlet.operations.updates import from_backup
from cloudlet.operations.volumes import mounted
from components.compose.identifiers import NAMESPACE_LABEL, OWNER_STOPPED_LABEL
from components.history import store
from components.history.record import Result, Source
from components.phones.admission import apply_passwords
from components.phones.contact import first_contact
from components.project.hints import hint
from components.project.program_terms import by_form
from components.remote.engine_api import engine
from components.remote.parallel import query_all
from components.remote.scripts import run_script
from components.remote.ssh import (
    Host,
    PhoneError,
    connect,
)
from components.remote.swarm_api import delete_node, nodes_by_id, swarm_state, update_spec
from components.services import holds, missed_stops
from components.state import ssh_keys, state_edits
from components.storage.folders.receipts import Receipts

from . import backup_passwords, newer_data, restore_plan, unsaved, volume_restore
from .archive import Backup, OpenedBackup
from .inspection import LabBeforeRestore, with_host_keys

CONTACT_TIMEOUT_SECONDS = 120.0
# Docker may have to be installed first.
ENGINE_TIMEOUT_SECONDS = 600.0


def restore(
    lab: DeployedLab,
    opened: OpenedBackup,
    remains: LabBeforeRestore,
    wanted: str,
    echo: Callable[[str], None],
    *,
    with_images: bool,
    yes: bool,
) -> None:
    """Restores what the lab has lost, after confirmation. Raises OperationError or PhoneError."""
    stack, backup = lab.stack, opened.backup
    target, named = lab.host(backup.phone), _named_volumes(backup, wanted)
    if target.name in remains.unreachable and not remains.alive:
        connect = by_form(
            lab=f"`{hint('adopt', phone=target.name, stack=stack.name)}` connects",
            program="connect",
        )
        raise OperationError(
            f"the swarm must be restored on {target.name}, but {remains.unreachable[target.name]}\n"
            f"If a new phone replaces it, {connect} that phone to the wifi; then restore again"
        )
    if remains.new_keys or remains.blank:
        lab = with_passwords(lab, backup.state)
    if remains.alive:
        confirm(question(backup, remains), yes=yes)
        _restore_state(lab, backup, remains, echo)
        _install_keys(lab, remains, echo)
        echo("reading the running swarm, which may have changed since the backup")
        stack.refresh()
        kept = named
    else:
        plan = _rebuild(lab, opened, remains, wanted, echo, with_images=with_images, yes=yes)
        kept = named - {volume.name for volume, _ in plan.places}
    echo(
        f"Now run `{hint('up', stack=stack.name)}`: it prepares the phones and joins them to the "
        "swarm"
    )
    if kept:
        echo(
            f"Not restored yet: {', '.join(sorted(kept))}. After that `up`, "
            f"`{_replace_hint(opened.file, kept)}` puts the file's data there"
        )


def _named_volumes(backup: Backup, wanted: str) -> set[str]:
    """Returns the volumes whose data the user has explicitly asked to replace."""
    known = {volume.name: volume.stack for volume in backup.volumes}
    return mounted.select_volumes(wanted, known) if wanted and known else set()


def _replace_hint(file: Path, volumes: Collection[str]) -> str:
    return hint("restore", file=str(file), volumes=",".join(sorted(volumes)))


def _rebuild(
    lab: DeployedLab,
    opened: OpenedBackup,
    remains: LabBeforeRestore,
    wanted: str,
    echo: Callable[[str], None],
    *,
    with_images: bool,
    yes: bool,
) -> restore_plan.RestorePlan:
    """Restores the state, the volumes and the swarm of a lab that no longer runs."""
    file, backup = opened.file, opened.backup
    hosts = with_host_keys(lab.hosts, remains.new_keys)
    host = hosts[backup.phone]
    scan = restore_plan.scan_phones(lab, backup, remains.shown, remains.blank)
    plan = restore_plan.plan(lab, backup, wanted, scan)
    named, restored = _named_volumes(backup, wanted), {volume.name for volume, _ in plan.places}
    # After `down`, the state is empty, and `up` starts the lab of today, not that of the backup.
    if not remains.known and (kept := sorted(filter(scan.holders, named - restored))):
        raise OperationError(
            f"the lab is not up, and its phones still have {', '.join(kept)}, so nothing was "
            f"restored. Run `{hint('up')}`, and then `{_replace_hint(file, named)}`. If the lab "
            f"is lost, begin with `{hint('restore', file=str(file))}`"
        )
    older = newer_data.check(backup, file, plan, scan, hosts)
    to_lock, notes = _about_images(lab, backup, file, plan, with_images=with_images)
    notes += newer_data.warnings(older)
    confirm("\n".join([question(backup, remains), *plan.lines(), *notes]), yes=yes)
    _install_keys(lab, remains, echo)
    _prepare(lab, host, echo)
    _refuse_member(host, backup)
    if plan.places and lab.configured.backup and lab.configured.backup.addresses:
        echo(f"{host.name} looks for newer scheduled backups")
        names, told = [volume.name for volume, _ in plan.places], plan.left
        scan = restore_plan.with_external_backups(lab, scan, host, names, echo)
        plan = restore_plan.plan(lab, backup, wanted, scan)
        to_lock, _ = _about_images(lab, backup, file, plan, with_images=with_images)
        for line in (note for note in plan.left if note not in told):
            echo(line)
    from_backup.lock_versions(lab, backup, to_lock, echo)
    sealed = {volume for volume, *_ in plan.sealed}
    _restore_state(lab, backup, remains, echo, sealed)
    # Restore volumes first, because the restored swarm starts its services immediately.
    for phone in sorted({place for *_, place in (*plan.places, *plan.sealed)} - {host.name}):
        _prepare(lab, hosts[phone], echo)
    volume_restore.restore_to_phones(hosts, file, opened.secret, plan, backup.made, echo)
    saved = [(volume.name, phone) for volume, phone in plan.places]
    unsaved.record(replace(lab, hosts=hosts), saved, backup.made.timestamp(), echo)
    _restore_swarm(lab, host, backup, echo)
    _stop_stacks(lab, host, echo)
    newer_data.hold(host, older, echo)
    newer_data.unlabel(host, sealed)
    _remove_replaced(host, remains.new_keys.keys() - {host.name}, echo)
    return plan


def _restore_state(
    lab: DeployedLab,
    backup: Backup,
    remains: LabBeforeRestore,
    echo: Callable[[str], None],
    sealed: Collection[str] = (),
) -> None:
    backup_passwords.keep_deployed(lab.stack)
    state = state_edits.as_restored(state_edits.with_images_to_check(backup.state))
    # The phones may have changed since the backup, so `up` must treat each as a new phone.
    for name, key in remains.shown.items():
        state = state_edits.replace_phone(state, name, key)
    if not remains.alive:
        state = state_edits.with_services_to_await(
            state_edits.as_workers(state, remains.unreachable)
        )
        if stopped := _stopped_stacks(lab):
            state = state_edits.with_stopped_stacks(state, stopped)
    if sealed:
        state = state_edits.begin_move(state, sealed)
    for name, key in remains.new_keys.items():
        if lab.configured.phones[name].host_key not in (None, key):
            lab.stack.set(f'cloudlet:phones["{name}"].hostKey', key)
    # The state has folders' released versions, whose files the next `up` must keep.
    Receipts(ROOT, lab.stack.name).forget()
    lab.stack.replace_state(ssh_keys.without_keys(state))
    stored_keys.use_own_key(lab.stack)
    echo(f"restored Pulumi's state of {backup.day}")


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
    lines = {stack: [*from_backup.differences(backup, stack, present)] for stack in sorted(whole)}
    differing = [stack for stack in lines if lines[stack]]
    if with_images and differing:
        return differing, ["These services keep the backup's images:", *chain(*lines.values())]
    return [], from_backup.offer(backup, file, differing, present, runs=False)


def question(backup: Backup, remains: LabBeforeRestore) -> str:
    """Returns the confirmation prompt that lists what the restore will do."""
    lines = [f"This restores the lab {backup.stack} as it was on {backup.day}:"]
    if remains.alive:
        lines.append("- its swarm still runs and stays as it is")
    else:
        lines.append(f"- the swarm, on {backup.phone}")
    if remains.known:
        lines.append(f"- Pulumi's state, replacing the present one ({remains.known} resources)")
    else:
        lines.append("- Pulumi's state, which is empty now")
    for name, key in remains.new_keys.items():
        lines.append(
            f"- {name} shows a different host key than at the backup ({key}). If you replaced "
            f"{name},"
        )
        lines.append(
            f"  `{hint('up', stack=backup.stack)}` prepares it as a new phone. If you did not, "
            "another machine may be pretending to be the phone"
        )
    if remains.unreachable:
        lines.append("These phones do not answer, so nothing is restored on them:")
        lines += [f"- {reason}" for reason in remains.unreachable.values()]
    return "\n".join(lines)


def _install_keys(lab: DeployedLab, remains: LabBeforeRestore, echo: Callable[[str], None]) -> None:
    """Installs the lab's SSH key on every replaced phone that is reachable.

    Without the key, Pulumi's refresh would fail to log in to a replaced manager. After a few failed
    logins, sshd refuses every login for a while, so `up` could not reach the phone.
    """
    hosts = {name: lab.hosts[name].with_host_key(key) for name, key in remains.new_keys.items()}

    def contact(host: Host) -> None:
        _contact(lab, host)
        # The phone is on the wifi, and `up` may come much later.
        apply_passwords(host, cable_only=lab.configured.ssh.allow_passwords == "cable")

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


def _refuse_member(host: Host, backup: Backup) -> None:
    """Raises OperationError if the lab only seemed lost, as when its Docker did not answer."""
    with engine(host) as client:
        if swarm_state(client)["LocalNodeState"] != "inactive":
            raise OperationError(
                f"{host.name} is still in a swarm, so no state or volume was restored; "
                f"`{hint('status', stack=backup.stack)}` shows whether the lab runs. To use the "
                f"backup instead of that swarm, run `docker swarm leave --force` on {host.name}"
            )


def _restore_swarm(
    lab: DeployedLab, host: Host, backup: Backup, echo: Callable[[str], None]
) -> None:
    echo(f"restoring the swarm of {backup.day} on {host.name}")
    # The other managers may still have a record, which names a commit that will no longer run.
    others = [manager for manager in lab.managers if manager.name != host.name]
    store.add([host, *others], Result.RESTORED, Source(), changed=True)
    swarm_folder.upload(host, backup.swarm)
    swarm_id = sole_manager.force_new_cluster(lab, host)
    echo(f"{host.name} leads the swarm {swarm_id} alone")


def _stopped_stacks(lab: DeployedLab) -> list[str]:
    return [name for name, stack in lab.configured.stacks.items() if stack.stopped]


def _stop_stacks(lab: DeployedLab, host: Host, echo: Callable[[str], None]) -> None:
    """Stops the restored swarm's stacks that the lab's file marks as stopped. Swarm accepts no
    change before it has a leader, so a task on ``host`` may run for a moment."""
    if not (stacks := _stopped_stacks(lab)):
        return
    with engine(host) as client:
        specs = [service["Spec"] for service in client.get("/services")]
        running = {
            spec["Name"]: labels[NAMESPACE_LABEL]
            for spec in specs
            if (labels := spec.get("Labels") or {}).get(NAMESPACE_LABEL) in stacks
            and OWNER_STOPPED_LABEL not in labels
        }
        for service in running:
            update_spec(client, f"/services/{service}", holds.stop_for_owner)
        for service in running:
            missed_stops.repeat(client, service)
    for stack in sorted({*running.values()}):
        echo(f"stopped {stack}, as {lab.stack.file.name} says")


def _remove_replaced(host: Host, phones: Collection[str], echo: Callable[[str], None]) -> None:
    """Deletes replaced phones' old swarm nodes, so that Swarm reschedules their tasks at once."""
    with engine(host) as client:
        for node in parse(nodes_by_id(client).values()):
            if node.phone in phones:
                delete_node(client, node.id)
                echo(f"removed the old entry of {node.phone} from the managers' list")
