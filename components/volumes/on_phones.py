"""Asks the phones for their volumes, and records a volume's home on its phone."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import TYPE_CHECKING, Any, TypedDict

from components.placement.constraints import Node
from components.remote.engine_api import engine
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, UnreachableError, connect

from .locating import Inventory, LocalVolume, StoredHomes, VolumeScan

# `status` uses this module, and starts sooner without Pulumi.
if TYPE_CHECKING:
    from components.dynamic.props import HostProps

HOME = "volume_home.sh"
FILES = "volume.sh"
PARALLEL = 32
QUERY_SECONDS = 60.0
# Reading or unpacking a large volume on a slow phone.
FILES_SECONDS = 3600.0
# Stands between a volume's name and a time in the name of its old data.
MOVED = ".moved-"
_SERVICE_LABEL = "com.docker.swarm.service.name"


class PhoneProps(TypedDict):
    """An item of the input ``phones`` of the resource ``Volumes``."""

    name: str
    host: HostProps
    address: str
    role: str
    labels: dict[str, str]
    availability: str


class RecordProps(TypedDict, total=False):
    """The outputs of ``Volumes`` from which :class:`StoredHomes` is made."""

    phones: list[PhoneProps]
    groups: list[dict[str, Any]]
    homes: dict[str, list[str]]
    generations: dict[str, float]
    seen: dict[str, list[str]]


def node_of(phone: PhoneProps) -> Node:
    """The phone as constraints see it, without what only the phone knows."""
    return Node(
        name=phone["name"],
        role=phone["role"],
        labels=phone["labels"],
        availability=phone["availability"],
    )


def scan_volumes(
    phones: Sequence[PhoneProps], stored: RecordProps
) -> tuple[VolumeScan, dict[str, Host]]:
    """Asks ``phones``, and those that only the resource's ``stored`` outputs have. Also returns how
    to reach each one."""
    hosts = {phone["name"]: Host.from_inputs(phone["host"]) for phone in phones}
    before = {phone["name"]: Host.from_inputs(phone["host"]) for phone in stored.get("phones", ())}
    added = {host.host_key: name for name, host in hosts.items() if name not in before}
    gone = {name: host for name, host in before.items() if name not in hosts}
    renamed = {name: added[host.host_key] for name, host in gone.items() if host.host_key in added}
    replaced = [
        name for name, host in hosts.items() if before.get(name, host).host_key != host.host_key
    ]
    key_file = next(iter(hosts.values())).key_file
    hosts |= {name: replace(gone[name], key_file=key_file) for name in gone if name not in renamed}
    with ThreadPoolExecutor(PARALLEL) as pool:
        answers = dict(zip(hosts, pool.map(_try_inventory, hosts.values()), strict=True))
    inventories = {
        name: answer for name, answer in answers.items() if isinstance(answer, Inventory)
    }
    scan = VolumeScan(
        nodes={
            phone["name"]: _with_facts(phone, inventories.get(phone["name"])) for phone in phones
        },
        inventories=inventories,
        silent=[name for name in hosts if name not in inventories],
        faults={name: it for name, it in answers.items() if it and isinstance(it, str)},
        replaced=replaced,
        record=StoredHomes(
            homes={
                volume: [renamed.get(phone, phone) for phone in home]
                for volume, home in stored.get("homes", {}).items()
            },
            generations={key: int(each) for key, each in stored.get("generations", {}).items()},
            seen=stored.get("seen", {}),
        ),
    )
    return scan, hosts


def _with_facts(phone: PhoneProps, answer: Inventory | None) -> Node:
    if answer is None:
        return node_of(phone)
    facts = {**answer.facts, "node.ip": phone["address"]}
    return replace(node_of(phone), architecture=facts.get("node.platform.arch", ""), facts=facts)


def _try_inventory(host: Host) -> Inventory | str:
    """The inventory, or else the error if the phone is on."""
    try:
        return inventory(host)
    except PhoneError as error:
        return "" if isinstance(error, UnreachableError) else str(error)


def inventory(host: Host) -> Inventory:
    """Raises PhoneError if the phone or its Docker does not answer."""
    with engine(host) as client:
        info = client.get("/info")
    complete = run(host, FILES, "list").split()
    disk, memory, *lines = run(host, HOME, "report", info["DockerRootDir"]).splitlines()
    in_use = users(host)
    labels: list[str] = info.get("Labels") or []
    return Inventory(
        volumes={
            name: LocalVolume(
                generation=int(generation),
                is_empty=content == "empty",
                users=frozenset(in_use.get(name, ())),
            )
            for name, generation, content in map(str.split, lines)
            if name in complete
        },
        free_disk_mb=int(disk),
        free_memory_mb=int(memory),
        facts={
            "node.hostname": info["Name"],
            "node.id": info["Swarm"]["NodeID"],
            "node.platform.arch": info["Architecture"],
            **{f"engine.labels.{one.partition('=')[0]}": one.partition("=")[2] for one in labels},
        },
    )


def users(host: Host) -> dict[str, set[str]]:
    """The services, or else containers, that run on each volume."""
    found: dict[str, set[str]] = {}
    with engine(host) as client:
        for container in client.get("/containers/json"):
            name = container["Labels"].get(_SERVICE_LABEL) or container["Names"][0].lstrip("/")
            for mount in container["Mounts"]:
                found.setdefault(mount.get("Name", ""), set()).add(name)
    return found


def next_generation(last: int = 0) -> int:
    """The time, so that a phone that was away for long has a lower one."""
    return max(int(time.time()), last + 1)


def claim(
    host: Host, volume: str, generation: int, labels: Mapping[str, str] | None = None
) -> None:
    """Makes the phone the volume's home. A missing volume is made, with these ``labels``."""
    with engine(host) as client:
        client.post("/volumes/create", {"Name": volume, "Labels": dict(labels or {})})
    run(host, HOME, "claim", volume, str(generation))


def retire(host: Host, volume: str, stack: str) -> str:
    """Keeps the phone's files of the volume under a different name, and returns that name; nothing
    if there are no files."""
    name = f"{volume}{MOVED}{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}"
    return run(host, HOME, "retire", volume, name, stack, seconds=FILES_SECONDS).strip()


def checksum(host: Host, volume: str, *, unpacked: bool = False) -> str:
    """A checksum of contents, names, owners and modes; ``unpacked``: after ``volume.sh unpack``."""
    which = ["unpacked"] if unpacked else []
    words = run(host, HOME, "checksum", volume, *which, seconds=FILES_SECONDS).split()
    if words[0] != "complete":
        raise PhoneError(f"{host.name} cannot read all files of {volume}; check the phone's disk")
    return words[1]


def run(host: Host, script: str, *arguments: str, seconds: float = QUERY_SECONDS) -> str:
    """What a script prints on the phone."""
    with connect(host) as session:
        return run_script(session, script, *arguments, seconds=seconds)
