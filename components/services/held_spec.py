"""Edits the spec of a service that stops for a handover, or runs again. Does no I/O.

A label keeps what the spec has given up, so the record outlives a killed `up`.
"""

import json
from collections.abc import Callable, Collection, Mapping
from typing import NotRequired, TypedDict

from components.compose.storage import home_constraint
from components.remote.swarm_objects import AttachmentSpec, PortSpec, ServiceSpec
from components.services import holds
from components.services.holds import HANDOVER_RECORD, Hold
from components.services.specs.disk_marks import mounts_of
from components.services.specs.docker_spec import constraints_of

# By the id of each network that is deleted: its name, and those of its successors.
OldNetworks = Mapping[str, list[str]]


class _Detached(TypedDict):
    attachment: AttachmentSpec
    names: list[str]  # of the old network, and of its successor


class Record(TypedDict):
    """The service has stopped for its ``successors``. It ``was_running`` if it had a task, which
    ``listened`` on these TCP ports, or if another hold had stopped that task."""

    successors: list[str]
    was_running: bool
    listened: list[int]
    volumes: list[str]  # those that it hands over
    heirs: list[str]  # the successors that may have run another image since, even if they are gone
    # The successors that have taken what no spec shows: room, or a port of the phone's own network.
    tenants: list[str]
    is_final: bool  # whether data has moved or was renewed, so that this spec must not run again
    ports: NotRequired[list[PortSpec]]
    networks: NotRequired[list[_Detached]]


def record_of(spec: ServiceSpec) -> Record | None:
    """Returns the record of a service that is stopped for a handover."""
    if (label := (spec.get("Labels") or {}).get(HANDOVER_RECORD)) is None:
        return None
    record: Record = json.loads(label)
    record["was_running"] |= holds.saved_replicas(spec) > 0
    # Release 0.10.0 does not record what is handed over, so that may be anything.
    rules = constraints_of(spec)
    local = sorted(name for name in _sources(spec) if home_constraint(name) in rules)
    record.setdefault("volumes", local)
    record.setdefault("tenants", [*record["successors"]])
    record.setdefault("heirs", [*record["successors"]])
    record.setdefault("is_final", False)
    return record


def successors_in(specs: Mapping[str, ServiceSpec]) -> set[str]:
    """Returns the services for which any of these has stopped."""
    records = filter(None, map(record_of, specs.values()))
    return {name for record in records for name in record["successors"]}


def begin(
    spec: ServiceSpec, successors: Collection[str], *, was_running: bool, listened: Collection[int]
) -> None:
    """Changes a spec to run no task, unless a handover has stopped it already."""
    if record_of(spec) is None:
        holds.begin(spec, Hold.HANDOVER, has_ended=not was_running)
        record = Record(
            successors=sorted(successors),
            was_running=was_running,
            listened=sorted(listened),
            volumes=[],
            heirs=[],
            tenants=[],
            is_final=False,
        )
        _store(spec, record)


def give_up(spec: ServiceSpec, successors: Collection[str], volumes: Collection[str] = ()) -> None:
    """Takes the ports from a stopped service, and records further successors with the ``volumes``
    that they take. Swarm refuses a port of the routing mesh even if a service without tasks has it.
    """
    if (record := record_of(spec)) is None:
        return
    if ports := spec.get("EndpointSpec", {}).pop("Ports", None):
        record["ports"] = ports
    record["successors"] = sorted({*record["successors"], *successors})
    record["volumes"] = sorted({*record["volumes"], *_sources(spec).intersection(volumes)})
    _store(spec, record)


def note_heir(spec: ServiceSpec, successor: str, image: str) -> None:
    """Records that ``successor`` may start ``image``, unless that is the stopped service's own."""
    own = spec["TaskTemplate"].get("ContainerSpec", {}).get("Image", "")
    if (record := record_of(spec)) and image != own:
        record["heirs"] = sorted({*record["heirs"], successor})
        _store(spec, record)


def note_sent(spec: ServiceSpec, successor: ServiceSpec, volumes: Collection[str]) -> None:
    """Records that a stopped service's ``successor`` has its new spec, which takes ``volumes``."""
    give_up(spec, [name := successor["Name"]], volumes)
    note_heir(spec, name, successor["TaskTemplate"].get("ContainerSpec", {}).get("Image", ""))
    if (record := record_of(spec)) and not (
        has_volume(record, successor) or has_port(record, successor)
    ):
        record["tenants"] = sorted({*record["tenants"], name})
        _store(spec, record)


def mark_final(spec: ServiceSpec) -> None:
    """Records that a stopped service's data has moved or was renewed."""
    if record := record_of(spec):
        record["is_final"] = True
        _store(spec, record)


def has_volume(record: Record, successor: ServiceSpec) -> bool:
    """Returns whether ``successor`` mounts a volume that the record's service has handed over."""
    return not _sources(successor).isdisjoint(record["volumes"])


def has_port(record: Record, successor: ServiceSpec) -> bool:
    """Returns whether ``successor`` has a port that the record's service has given up, or gets that
    back when a stop of its own ends."""
    ports = [*(successor.get("EndpointSpec", {}).get("Ports") or ())]
    if (own := record_of(successor)) and own["was_running"]:
        ports += own.get("ports", ())
    return not _published(ports).isdisjoint(_published(record.get("ports", [])))


def _published(ports: Collection[PortSpec]) -> set[tuple[int, str]]:
    return {(number, port["Protocol"]) for port in ports if (number := port.get("PublishedPort"))}


def is_attached(spec: ServiceSpec, networks: OldNetworks) -> bool:
    """Returns whether the service is in one of these networks."""
    attachments = spec["TaskTemplate"].get("Networks") or []
    return any(attachment["Target"] in networks for attachment in attachments)


def detach(spec: ServiceSpec, networks: OldNetworks) -> None:
    """Takes a stopped service out of these networks."""
    if (record := record_of(spec)) is None:
        return
    attachments = spec["TaskTemplate"].get("Networks") or []
    for attachment in attachments:
        if names := networks.get(attachment["Target"]):
            record.setdefault("networks", []).append(_Detached(attachment=attachment, names=names))
    spec["TaskTemplate"]["Networks"] = [
        attachment for attachment in attachments if attachment["Target"] not in networks
    ]
    _store(spec, record)


def forget_successor(spec: ServiceSpec, successor: str, *, is_heir: bool) -> None:
    """Records that ``successor`` has given back all that it took from this service. If it may have
    run, it still ``is_heir``."""
    if record := record_of(spec):
        heirs = [] if is_heir else record["heirs"]
        for names in (record["successors"], record["tenants"], heirs):
            if successor in names:
                names.remove(successor)
        _store(spec, record)


def _sources(spec: ServiceSpec) -> set[str]:
    return {source for mount in mounts_of(spec) if (source := mount.get("Source"))}


def resume(spec: ServiceSpec, find_network: Callable[[list[str]], str]) -> None:
    """Gives a stopped service its ports, networks and tasks back. ``find_network`` returns the id
    of the first of these networks that exists."""
    if (record := record_of(spec)) is None:
        return
    if "ports" in record:
        spec.setdefault("EndpointSpec", {})["Ports"] = record["ports"]
    for detached in record.get("networks", ()):
        target = find_network(detached["names"])
        attachments = spec["TaskTemplate"].get("Networks") or []
        # Two old networks may have the same successor.
        if all(attachment["Target"] != target for attachment in attachments):
            attachments.append(detached["attachment"] | {"Target": target})
        spec["TaskTemplate"]["Networks"] = attachments
    del spec["Labels"][HANDOVER_RECORD]
    holds.end(spec, Hold.HANDOVER)


def _store(spec: ServiceSpec, record: Record) -> None:
    spec.setdefault("Labels", {})[HANDOVER_RECORD] = json.dumps(record)
