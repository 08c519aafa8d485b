"""Reads and writes the volume metadata in Swarm: node labels that pin volumes, configs that name a
stack's primary and standby phones, and labels of services stopped while their volume moves."""

import base64
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from http import HTTPStatus

from components.compose.identifiers import FOLDERS_LABEL, VOLUME_LABEL
from components.compose.storage import home_constraint
from components.remote.engine_api import Engine, suppress_status
from components.remote.ssh import PhoneError
from components.remote.swarm_api import name_of, nodes_by_id, update_node, update_spec
from components.remote.swarm_objects import NodeSpec, ServiceSpec
from components.services import holds, jobs, task_history
from components.services.holds import Hold
from components.services.specs.disk_marks import mounts_of
from components.services.specs.docker_spec import constraints_of, set_constraints
from components.storage.failover.program.record import Record


class RecordChangedError(PhoneError):
    """The phones have changed a stack's primary or standby phone since cloudlet last read them."""


def homes(manager: Engine, prefix: str = VOLUME_LABEL) -> dict[str, list[str]]:
    """Returns, for each volume, the phones whose node has the volume's label. With the ``prefix``
    ``FOLDERS_LABEL``, this and the functions below concern services' bind mounts instead."""
    phones_by_volume: dict[str, list[str]] = {}
    for node in sorted(nodes_by_id(manager).values(), key=name_of):
        for key in volume_labels(node["Spec"], prefix):
            phones_by_volume.setdefault(key.removeprefix(prefix), []).append(name_of(node))
    return phones_by_volume


def phones_down(manager: Engine) -> set[str]:
    """Returns the phones without a node that is up. A phone that has rejoined has two nodes."""
    nodes = nodes_by_id(manager).values()
    return {*map(name_of, nodes)} - {
        name_of(node) for node in nodes if node["Status"]["State"] != "down"
    }


def volume_labels(node_spec: NodeSpec, prefix: str = VOLUME_LABEL) -> dict[str, str]:
    """Returns the Swarm node's labels that mark it as the phone that stores a volume."""
    labels: dict[str, str] = node_spec.get("Labels") or {}
    return {key: value for key, value in labels.items() if key.startswith(prefix)}


def data_labels(node_spec: NodeSpec) -> dict[str, str]:
    """Returns all the Swarm node's labels that pin services to their data."""
    return volume_labels(node_spec) | volume_labels(node_spec, FOLDERS_LABEL)


def label(manager: Engine, wanted: Mapping[str, Sequence[str]], prefix: str = VOLUME_LABEL) -> bool:
    """Moves each volume's node label to the ``wanted`` phones. Returns whether a node changed.

    Other volumes keep their labels, or Swarm would stop their services at once, in arbitrary order.
    """
    changed = False
    # Removing comes first, so that a volume never has an old and a new primary phone at one time.
    for adding in (False, True):
        for node_id, node in nodes_by_id(manager).items():
            has = volume_labels(node["Spec"], prefix)
            keys = [
                prefix + volume
                for volume, home in wanted.items()
                if (name_of(node) in home) is adding and (prefix + volume in has) != adding
            ]
            if keys:
                update_node(manager, node_id, partial(_relabel, keys, adding=adding))
                changed = True
    return changed


def _relabel(keys: Collection[str], spec: NodeSpec, *, adding: bool) -> None:
    others = {key: value for key, value in spec["Labels"].items() if key not in keys}
    spec["Labels"] = others | dict.fromkeys(keys if adding else (), "true")


def services_of(manager: Engine, volumes: Collection[str]) -> dict[str, ServiceSpec]:
    """Returns by name the replicated and global services that mount one of the volumes."""
    specs = [service["Spec"] for service in manager.get("/services")]
    return {
        spec["Name"]: spec
        for spec in specs
        if {"Replicated", "Global"} & spec["Mode"].keys() and mounted(spec, volumes)
    }


def services_to_await(manager: Engine, volumes: Collection[str]) -> list[str]:
    """Returns the services that must run once the volumes have moved. That excludes global
    services, whose tasks may fail on the phones that lack the data."""
    specs = services_of(manager, volumes)
    return [name for name, spec in specs.items() if "Replicated" in spec["Mode"]]


def stopped(manager: Engine, volumes: Collection[str], hold: Hold = Hold.MOVE) -> list[str]:
    """Returns the services that cloudlet has stopped to work on the data in ``volumes``."""
    specs = services_of(manager, volumes)
    return sorted(name for name, spec in specs.items() if hold in holds.of(spec))


def resume(
    manager: Engine, volumes: Collection[str], hold: Hold = Hold.MOVE, *, pins: bool = False
) -> list[str]:
    """Ends the hold on the :func:`stopped` services, and returns those that start, because they ran
    before and have no other hold. With ``pins``, it ties them to the volumes' primary phones: one
    of an older release, or made by hand, is not tied yet."""

    def change(spec: ServiceSpec) -> None:
        holds.end(spec, hold)
        if pins and "Replicated" in spec["Mode"]:
            constraints = constraints_of(spec)
            constraints += [
                constraint
                for constraint in map(home_constraint, mounted(spec, volumes))
                if constraint not in constraints
            ]
            set_constraints(spec, constraints)

    started: list[str] = []
    for name, spec in sorted(services_of(manager, volumes).items()):
        before = holds.of(spec)
        if hold not in before:
            continue
        has_run = holds.saved_replicas(spec) or jobs.schedule_of(spec)
        if has_run:
            task_history.clear_before_start(manager, spec)
        update_spec(manager, f"/services/{name}", change)
        if has_run and before == [hold]:
            started.append(name)
    return started


def mounted(spec: ServiceSpec, volumes: Collection[str]) -> list[str]:
    """Returns those of the volumes that a service mounts."""
    return sorted({mount.get("Source", "") for mount in mounts_of(spec)} & {*volumes})


def read_record(manager: Engine, stack: str) -> Record:
    """Reads the newest Swarm config that names the stack's primary and standby; empty if none."""
    configs = manager.get("/configs", filters={"label": [f"cloudlet.failover={stack}"]})
    texts = (config["Spec"]["Labels"]["cloudlet.record"] for config in configs)
    return max(map(Record.parse, texts), default=Record())


def write_record(manager: Engine, stack: str, record: Record) -> None:
    """Creates the Swarm config that names a stack's primary and standby. Raises RecordChangedError
    if a phone has already stored a different one with the same or a later epoch (version)."""
    labels = {"cloudlet.failover": stack, "cloudlet.record": record.text}
    spec = {"Name": f"failover.{stack}.{record.epoch}", "Labels": labels}
    if read_record(manager, stack).epoch < record.epoch:
        data = base64.b64encode(record.text.encode()).decode()
        with suppress_status(HTTPStatus.CONFLICT):
            manager.post("/configs/create", spec | {"Data": data})
    if read_record(manager, stack) != record:
        raise RecordChangedError(
            f"the phones have just changed the primary or standby of {stack}; try again"
        )
