"""Saves a lab's volumes, swarm data, Pulumi state and own files in one encrypted file."""

from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from cloudlet.operations import program_lab
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import SwarmNode, list_nodes
from cloudlet.operations.prompts import confirm, passphrase
from cloudlet.operations.pulumi_cli import ROOT
from cloudlet.operations.swarm import swarm_folder
from cloudlet.operations.volumes import homes, mounted
from cloudlet.operations.volumes.mounted import PhoneVolume
from components.base.errors import CloudletError
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.parallel import in_background
from components.remote.ssh import Host
from components.remote.swarm_api import cluster_id, swarm_state
from components.state import ssh_keys
from components.state.saved_state import resources_in
from components.storage.downgrades import image_records
from components.storage.folders import last_deployment
from components.storage.folders.stack_paths import StackPaths

from . import archive, left_out, project_files, saving, unsaved
from .archive import Backup

FOLDER = ROOT / "backups"


def back_up(
    lab: DeployedLab, file: Path | None, echo: Callable[[str], None], *, yes: bool, wanted: str = ""
) -> Path:
    """Writes a backup of the lab, and returns its file, in ``backups/`` by default.

    ``wanted`` has the names of the stacks and volumes to save; empty means all. Asks the user first
    if the newest data of a volume is unreadable.

    Raises:
        OperationError: the file cannot be written, no manager is ready, or the user declined.
    """
    made = datetime.now(UTC).replace(microsecond=0)
    file = file or FOLDER / archive.file_name(lab.stack.name, made)
    with archive.reserve_file(file):
        node = choose_manager(list_nodes(lab.managers), lab.hosts)
        host = lab.hosts[node.phone]
        held = _chosen(lab, wanted, yes=yes)
        secret = passphrase("for the backup", twice=True)
        with engine(host) as client:
            swarm_id = cluster_id(swarm_state(client))
            services = client.get("/services")
        # These wait for the phones, while this thread derives the file's key.
        swarm_copy = in_background(partial(swarm_folder.download, host))
        recorded = in_background(partial(_record_images, lab, host, held, echo))
        left_on_phones = in_background(partial(left_out.on_phones, lab, services, held))
        state = ssh_keys.without_keys(lab.stack.read_state())
        configuration = lab.stack.file.read_text(encoding="utf-8")
        last = last_deployment.parse(resources_in(state))
        keys = {Path(phone.key_file) for phone in lab.hosts.values()}
        paths = _recorded_paths(lab, echo)
        project = project_files.collect(lab.configured, ROOT, last, paths, keys)
        with archive.open_writer(file, secret) as writer:
            # Nothing else may load a phone, or still fail, once a service is paused.
            recorded()
            swarm, omitted = swarm_copy(), left_on_phones()
            saved = tuple(saving.save(lab.hosts, held, writer, echo))
            echo(f"saved the swarm's data of {host.name}")
            writer.add_lab(
                Backup(
                    made=made,
                    stack=lab.stack.name,
                    phone=host.name,
                    swarm_id=swarm_id,
                    node_id=node.id,
                    configuration=configuration,
                    state=state,
                    swarm=swarm,
                    volumes=saved,
                    project=project,
                )
            )
    unsaved.record(lab, [(volume.name, volume.phone) for volume in saved], made.timestamp(), echo)
    for line in left_out.report([*omitted, *project.left_out]):
        echo(line)
    return file


def _record_images(
    lab: DeployedLab, manager: Host, held: Sequence[PhoneVolume], echo: Callable[[str], None]
) -> None:
    with engine(manager) as client:
        hosts = {phone_volume.phone: lab.hosts[phone_volume.phone] for phone_volume in held}
        image_records.record_or_warn(client, hosts, echo)


def _recorded_paths(lab: DeployedLab, echo: Callable[[str], None]) -> dict[str, StackPaths]:
    if not lab.configured.program_stacks:
        return {}
    try:
        return program_lab.stack_paths(lab.stack.decrypted_resources())
    except CloudletError as error:
        # The volumes matter more than these files, which the backup then lists as left out.
        echo(f"warning: the paths of your program's stacks cannot be decrypted: {error}")
        return {}


def _chosen(lab: DeployedLab, wanted: str, *, yes: bool) -> list[PhoneVolume]:
    if wanted == mounted.NONE:
        return []
    volumes = mounted.find(lab)
    stacks = {name: volume.stack for name, volume in volumes.used.items()}
    names = mounted.select_volumes(wanted, stacks)
    unreadable = {name: why for name, why in homes.unreadable(lab).items() if name in names}
    missing = {*unreadable, *(names.intersection(volumes.missing) if volumes.unreachable else ())}
    if missing:
        reasons = [*volumes.unreachable.values(), *dict.fromkeys(filter(None, unreadable.values()))]
        confirm(
            "\n".join(reasons)
            + f"\nThe backup will be without {mounted.describe_volumes(missing)}, which no "
            "other phone has.",
            yes=yes,
        )
    return [
        phone_volume for phone_volume in volumes.held if phone_volume.volume.name in names - missing
    ]


def choose_manager(nodes: Sequence[SwarmNode], hosts: Mapping[str, Host]) -> SwarmNode:
    """Returns the manager whose Raft data to back up: preferably the leader, as followers may lag.
    Raises OperationError if no manager is ready."""
    managers = [
        node for node in nodes if node.reachable and node.state == "ready" and node.phone in hosts
    ]
    if not managers:
        raise OperationError(f"no manager of the lab is ready; `{hint('status')}` says why")
    return min(managers, key=lambda node: (not node.leader, node.phone))
