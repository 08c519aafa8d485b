"""Saves a lab in one encrypted file: the volumes of its stacks, the swarm as a manager has it,
Pulumi's state, the lab's file."""

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import SwarmNode, list_nodes
from cloudlet.operations.prompts import confirm, passphrase
from cloudlet.operations.pulumi_cli import ROOT
from cloudlet.operations.swarm import swarm_folder
from cloudlet.operations.volumes import inventory, volume_files
from cloudlet.operations.volumes.inventory import PhoneVolume
from components.members import quorum
from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import cluster_id, swarm_state, wait_until

from . import archive
from .archive import Backup, BackupVolume

FOLDER = ROOT / "backups"
BACK_SECONDS = 60.0


def back_up(
    lab: DeployedLab, file: Path | None, echo: Callable[[str], None], *, yes: bool, wanted: str = ""
) -> Path:
    """Writes a backup and returns its file, in ``backups/`` by default.

    ``wanted`` names stacks and volumes as :func:`inventory.select_volumes` takes them.

    Asks first if the swarm has no majority while the manager is stopped, and if volumes may be on
    phones that do not answer.

    Raises:
        OperationError: the file cannot be written, no manager is ready, or the user said no. Then
            Docker was not stopped.
    """
    made = datetime.now(UTC).replace(microsecond=0)
    file = file or FOLDER / archive.file_name(lab.stack.name, made)
    with archive.reserve_file(file):
        nodes = list_nodes(lab.managers)
        node = choose_manager(nodes, _tasks(lab), lab.hosts)
        host = lab.hosts[node.phone]
        held = _chosen(lab, wanted, yes=yes)
        if reason := costs_majority(nodes, node):
            stops = f"Docker on {host.name} stops for some seconds, with all its containers."
            others = f" Meanwhile nothing in the swarm can change: {reason}."
            confirm(stops + (others if len(nodes) > 1 else ""), yes=yes)
        secret = passphrase("for the backup", twice=True)
        with engine(host) as client:
            swarm_id = cluster_id(swarm_state(client))
        with archive.open_writer(file, secret) as writer:
            saved = tuple(_save(lab, each, writer, echo) for each in held)
            swarm = _copy_swarm_folder(host, echo)
            writer.add_lab(
                Backup(
                    made=made,
                    stack=lab.stack.name,
                    phone=host.name,
                    swarm_id=swarm_id,
                    node_id=node.id,
                    configuration=lab.stack.file.read_text(encoding="utf-8"),
                    state=lab.stack.export(),
                    swarm=swarm,
                    volumes=saved,
                )
            )
    _wait_until_back(lab, node)
    return file


def _chosen(lab: DeployedLab, wanted: str, *, yes: bool) -> list[PhoneVolume]:
    """The volumes to save; asks where some may be on phones that do not answer."""
    if wanted == inventory.NONE:
        return []
    found = inventory.find(lab)
    stacks = {name: volume.stack for name, volume in found.used.items()}
    names = inventory.select_volumes(wanted, stacks)
    if found.silent and (missing := names.intersection(found.missing)):
        confirm(
            "\n".join(found.silent.values())
            + f"\nThe backup will be without {inventory.describe_volumes(missing)}, which no "
            "other phone has.",
            yes=yes,
        )
    return [each for each in found.held if each.volume.name in names]


def _save(
    lab: DeployedLab, held: PhoneVolume, writer: archive.BackupWriter, echo: Callable[[str], None]
) -> BackupVolume:
    host = lab.hosts[held.phone]
    volume = volume_files.describe(host, held)
    size = writer.add_files(volume, volume_files.download(host, held))
    echo(f"saved {volume.name} of {host.name}: {inventory.format_size(size)}")
    return replace(volume, size=size)


def _copy_swarm_folder(host: Host, echo: Callable[[str], None]) -> bytes:
    echo(f"stopping Docker and all tasks on {host.name} to copy the swarm's data")
    started = time.monotonic()
    swarm = swarm_folder.download(host)
    echo(f"Docker on {host.name} runs again, after {time.monotonic() - started:.0f} s")
    return swarm


def choose_manager(
    nodes: Sequence[SwarmNode], tasks: Mapping[str, int], hosts: Mapping[str, Host]
) -> SwarmNode:
    """The manager whose stop hurts least: the one with the fewest tasks, and not the leader if
    possible.

    ``tasks`` is the number of tasks on each node, by id. Raises OperationError if no manager is
    ready.
    """
    managers = [
        node for node in nodes if node.reachable and node.state == "ready" and node.phone in hosts
    ]
    if not managers:
        raise OperationError(f"no manager of the lab is ready; `{hint('status')}` says why")
    return min(managers, key=lambda node: (tasks.get(node.id, 0), node.leader, node.phone))


def costs_majority(nodes: Sequence[SwarmNode], going: SwarmNode) -> str:
    """Why the swarm cannot change anything without ``going``; empty if it can."""
    managers = [node for node in nodes if node.role == "manager"]
    left = sum(node.reachable for node in managers if node.id != going.id)
    needed = quorum.majority(len(managers))
    if left >= needed:
        return ""
    if len(managers) == 1:
        return f"{going.phone} is the only manager"
    return f"of {len(managers)} managers, {needed} must answer, and only {left} would"


def _tasks(lab: DeployedLab) -> dict[str, int]:
    """The number of tasks on each node, by id; empty if no manager answers."""
    counted: dict[str, int] = {}
    for host in lab.managers:
        try:
            with engine(host) as client:
                for task in client.get("/tasks", filters={"desired-state": ["running"]}):
                    node_id = task.get("NodeID", "")
                    counted[node_id] = counted.get(node_id, 0) + 1
                return counted
        except PhoneError:
            continue
    return counted


def _wait_until_back(lab: DeployedLab, before: SwarmNode) -> None:
    """Waits until the manager is back, so that nobody stops a second one meanwhile."""
    if not wait_until(lambda: _is_back(lab, before), BACK_SECONDS, every=1.0):
        raise OperationError(
            f"the backup is written, but {before.phone} is not back in the swarm after "
            f"{BACK_SECONDS:.0f} s; `{hint('status')}` shows its state"
        )


def _is_back(lab: DeployedLab, before: SwarmNode) -> bool:
    try:
        nodes = list_nodes(lab.managers)
    except OperationError:
        return False
    return any(node.id == before.id and node.reachable and node.state == "ready" for node in nodes)
