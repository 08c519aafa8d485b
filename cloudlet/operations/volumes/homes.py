"""Lists the volumes of a lab with their phones, sizes, services and copies."""

import re
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import cast

from cloudlet.lab_stacks import stacks
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import state_edits
from cloudlet.operations.parallel import gather
from cloudlet.operations.pulumi_cli import ROOT
from cloudlet.toolchain.tables import table
from components.compose import ComposeError
from components.dynamic.props import HostProps
from components.placement.groups import VolumeGroup, volume_groups
from components.project.hints import hint
from components.remote.ssh import Host, PhoneError
from components.volumes import choosing, on_phones, standby
from components.volumes.locating import HomeError, VolumeScan, locate

from . import copies, standbys
from .inventory import format_size

COLUMNS = ("volume", "phone", "size", "services", "copies")
_ANONYMOUS = re.compile("[0-9a-f]{64}")


@dataclass(frozen=True, kw_only=True)
class Homes:
    """The ``groups`` of today's compose files, and what the phones have. ``hosts`` also has phones
    that left the lab's file since the last `up`."""

    groups: list[VolumeGroup]
    scan: VolumeScan
    hosts: Mapping[str, Host]
    swarm_id: str
    protected: Mapping[str, standby.Protected] = field(default_factory=dict[str, standby.Protected])


def find_homes(lab: DeployedLab) -> Homes:
    """Raises OperationError if a compose file has a mistake."""
    try:
        specs = stacks(lab.configured, ROOT)[0]
    except ComposeError as error:
        raise OperationError(str(error)) from None
    state = lab.stack.export()
    # A first `up` that stopped because of a volume has left no outputs.
    keys = {
        each["id"]: each["outputs"]["host_key"]
        for each in state_edits.resources_of_type(state, "Contact")
    }
    phones: list[on_phones.PhoneProps] = [
        {
            "name": name,
            "host": cast(
                HostProps, host.with_host_key(host.host_key or keys.get(name, "")).to_inputs()
            ),
            "address": phone.address,
            "role": phone.role,
            "labels": dict(phone.labels),
            "availability": phone.availability,
        }
        for name, phone in lab.configured.phones.items()
        for host in (lab.hosts[name],)
    ]
    stored = [
        *state_edits.resources_of_type(state, "Volumes"),
        *state_edits.resources_of_type(state, "LostVolumes"),
    ]
    outputs: on_phones.RecordProps = stored[0]["outputs"] if stored else {}
    scan, hosts = on_phones.scan_volumes(phones, outputs)
    groups = volume_groups(specs.values(), protected=lab.configured.stores)
    protected = standby.ask_about(groups, outputs, {name: hosts[name] for name in scan.inventories})
    scan = standby.with_recorded_homes(scan, protected)
    swarm_id = next((each["id"] for each in state_edits.resources_of_type(state, "SwarmInit")), "")
    return Homes(groups=groups, scan=scan, hosts=hosts, swarm_id=swarm_id, protected=protected)


def listing(lab: DeployedLab) -> str:
    """The text of `cloudlet volumes`."""
    homes = find_homes(lab)
    jobs = {
        phone: partial(_sizes, homes.hosts[phone], inventory.volumes)
        for phone, inventory in homes.scan.inventories.items()
    }
    sizes = {
        (volume, phone): count
        for phone, answer in gather(jobs, on_phones.FILES_SECONDS).items()
        if not isinstance(answer, PhoneError)
        for volume, count in answer.items()
    }
    copied = copies.newest(copies.collect_reports(lab)) if lab.configured.backup else []
    text = report(homes, sizes, copied)
    if not lab.configured.backup and homes.groups:
        text += "\nThe phones make no copies, because the lab's file has no cloudlet:backup."
    if homes.protected:
        lines = [problem.message for problem in standbys.problems(homes.protected)]
        text += "\n\n" + "\n".join([*standbys.report(homes.protected), *lines])
    return text


def report(
    homes: Homes, sizes: Mapping[tuple[str, str], int], copied: Iterable[copies.LastCopy]
) -> str:
    """A table, and a line for each problem. ``sizes`` are bytes by volume and phone."""
    scan = homes.scan
    services = {
        (volume, phone): ", ".join(sorted(held.users))
        for phone, inventory in scan.inventories.items()
        for volume, held in inventory.volumes.items()
        if not _ANONYMOUS.fullmatch(volume)
    }
    notes = [f"{scan.why_silent(phone)}." for phone in scan.silent]
    for group in homes.groups:
        try:
            found = {volume: locate(volume, group, scan) for volume in group.volumes}
            for volume, phones in found.items():
                for phone in phones or ["-"]:
                    services[volume, phone] = services.get((volume, phone)) or group.users
            notes += choosing.notes(choosing.choose([group], scan)[0], scan)
        except HomeError as error:
            notes.append(str(error))
    words = {
        each.volume: f"{copies.ago(each.made, time.time())} on {', '.join(each.places) or '-'}"
        for each in copied
    }
    rows = [
        (
            *(
                volume,
                phone,
                format_size(sizes[volume, phone]) if (volume, phone) in sizes else "-",
            ),
            users or "none",
            words.get(f"{volume}@{phone}") or words.get(volume, "none") if users else "-",
        )
        for (volume, phone), users in sorted(services.items())
    ]
    notes += [cleanup_hint(*place) for place in sorted(services) if on_phones.MOVED in place[0]]
    return "\n".join([*(table([COLUMNS, *rows]) if rows else ["The lab has no volume."]), *notes])


def cleanup_hint(volume: str, phone: str) -> str:
    """How to remove what a move has kept."""
    command = hint("shell", phone=phone, cmd=f"docker volume rm {volume}")
    return f"{phone} keeps old data as {volume}; `{command}` removes it"


def _sizes(host: Host, volumes: Iterable[str]) -> dict[str, int]:
    look = partial(on_phones.run, host, on_phones.FILES, "look", seconds=on_phones.FILES_SECONDS)
    named = (volume for volume in volumes if not _ANONYMOUS.fullmatch(volume))
    return {volume: int(look(volume).split()[2]) * 1024 for volume in named}
