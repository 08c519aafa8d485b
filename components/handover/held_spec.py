"""Edits the spec of a service that stops for a handover, or runs again. Does no I/O.

A label keeps what the spec has given up, so the record outlives a killed `up`.
"""

import json
from collections.abc import Callable, Collection, Mapping
from typing import NotRequired, TypedDict

from components.remote.swarm_objects import AttachmentSpec, PortSpec, ServiceSpec
from components.services import holds, jobs
from components.services.convergence import ENDED_LABEL
from components.services.disk_marks import mounts_of
from components.services.holds import Hold
from components.services.sending import wants_tasks

_RECORD_LABEL = "cloudlet.handover"
# By the id of each network that is deleted: its name, and those of its successors.
OldNetworks = Mapping[str, list[str]]


class _Detached(TypedDict):
    attachment: AttachmentSpec
    names: list[str]  # of the old network, and of its successor


class Record(TypedDict):
    """``successors`` have what the service needs. It ``was_running`` if it had a task, which
    ``listened`` on these TCP ports."""

    successors: list[str]
    was_running: bool
    listened: list[int]
    ports: NotRequired[list[PortSpec]]
    networks: NotRequired[list[_Detached]]


def record_of(spec: ServiceSpec) -> Record | None:
    """Returns the record of a service that is stopped for a handover."""
    labels = spec.get("Labels") or {}
    return json.loads(labels[_RECORD_LABEL]) if _RECORD_LABEL in labels else None


def begin(
    spec: ServiceSpec, successors: Collection[str], *, was_running: bool, listened: Collection[int]
) -> None:
    """Changes a spec to run no task, unless a handover has stopped it already."""
    if record_of(spec) is None:
        holds.begin(spec, Hold.HANDOVER, has_ended=not was_running)
        record = Record(
            successors=sorted(successors), was_running=was_running, listened=sorted(listened)
        )
        _store(spec, record)


def give_up(spec: ServiceSpec, successors: Collection[str]) -> None:
    """Takes the ports from a stopped service, and records further successors. Swarm refuses a port
    of the routing mesh even if a service without tasks has it."""
    if (record := record_of(spec)) is None:
        return
    if ports := spec.get("EndpointSpec", {}).pop("Ports", None):
        record["ports"] = ports
    record["successors"] = sorted({*record["successors"], *successors})
    _store(spec, record)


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


def forget_successor(spec: ServiceSpec, successor: str) -> None:
    """Records that ``successor`` has given back all that it took from this service."""
    if record := record_of(spec):
        record["successors"] = [name for name in record["successors"] if name != successor]
        _store(spec, record)


def is_replaced_by(spec: ServiceSpec, successor: ServiceSpec) -> bool:
    """Returns whether a stopped service's ``successor`` has come: it runs or has completed, or it
    could start on one of the service's volumes."""
    if _sources(spec) & _sources(successor):
        return True
    if record_of(successor):
        return False
    rests = jobs.schedule_of(successor) is not None or ENDED_LABEL in successor.get("Labels", ())
    return rests or wants_tasks(successor) or bool(holds.of(successor))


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
    del spec["Labels"][_RECORD_LABEL]
    holds.end(spec, Hold.HANDOVER)


def _store(spec: ServiceSpec, record: Record) -> None:
    spec.setdefault("Labels", {})[_RECORD_LABEL] = json.dumps(record)
