"""Saves the data of running tasks' anonymous volumes, which Swarm deletes with each task."""

import re
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import Any

from components.base.retries import attempts
from components.compose import slots
from components.compose.identifiers import LEAVES_VOLUME_LABEL, NAMESPACE_LABEL, PHONE_LABEL
from components.compose.report import one_line
from components.compose.storage import home_constraint
from components.project.hints import hint
from components.remote.engine_api import Engine, engine, suppress_status
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import inspect_service, name_of, nodes_by_id, update_spec
from components.remote.swarm_objects import MountSpec, ServiceSpec, TaskObject
from components.services.readiness.convergence import ALIVE
from components.services.specs import update_order
from components.services.specs.disk_marks import mounts_of, sent_mounts
from components.services.specs.docker_spec import constraints_of
from components.services.stopping import drain
from components.services.unnamed_data import UnnamedData, advice, can_be_kept, parse
from components.storage.downgrades import image_records

from . import in_swarm, on_phones, replacing, replica_checks
from .scan_model import MOVED

# The label of a service that is stopped while its data moves, or for new slots. It names the data's
# phones, if any.
MOVING_FROM = "cloudlet.unnamed-data-on"
_TASK_LABEL = "com.docker.swarm.task.name"


@dataclass(frozen=True, kw_only=True)
class _TaskData:
    """The unnamed ``data`` of the task in ``slot``, on the phone ``host``."""

    host: Host
    data: UnnamedData
    slot: int = 1


def refuse_stop(
    manager: Engine, hosts: Mapping[str, Host], services: Collection[str], stacks: Collection[str]
) -> None:
    """Raises PhoneError if stopping these services would delete data that a volume could keep.
    Only the services of ``stacks`` count, because `up` names no others' volumes."""
    if not stacks:
        return
    for spec in (
        service["Spec"]
        for service in manager.get("/services")
        if service["Spec"]["Name"] in services
    ):
        if spec.get("Labels", {}).get(NAMESPACE_LABEL) in stacks and can_be_kept(spec):
            _refuse(_of_tasks(manager, hosts, spec["Name"]))


def needs_new_slots(manager: Engine, running: ServiceSpec, new: ServiceSpec) -> bool:
    """Returns whether :func:`carry_over` stops the service even if it has no unnamed data."""
    return replica_checks.slots_matter(running, new) and replica_checks.need_new_slots(
        running, new, _wanted_tasks(manager, service=new["Name"])
    )


# A Docker that updates several services may answer late.
_BUSY_PAUSES = (2.0, 10.0)


def carry_over(
    manager: Engine, hosts: Mapping[str, Host], new: ServiceSpec, echo: Callable[[str], None]
) -> bool:
    """Moves a service's unnamed data into the volumes that its spec ``new`` mounts at the same
    paths. Returns whether it has stopped the service for that, or so that Swarm numbers its
    replicas from 1; the caller must then send ``new``.

    Raises:
        PhoneError: ``new`` would lose the data, its replicas do not fit on their volumes' phone, or
            a step has failed. The next call resumes.
    """
    name, mounts = new["Name"], {mount["Target"]: mount for mount in sent_mounts(new)}
    holder = f"cloudlet-keeps-{name}"
    running = inspect_service(manager, name)["Spec"]
    is_stopping = MOVING_FROM in running.get("Labels", {})
    resumed = running.get("Labels", {}).get(MOVING_FROM, "")
    if not is_stopping:
        _refuse_crowding(manager, running, new)
    if phones := [hosts[phone] for phone in resumed.split() if phone in hosts]:
        unnamed = [one for host in phones for one in _held(host, holder, name)]
    else:
        unnamed = _renumbered(manager, new, [*map(_with_slot, _of_tasks(manager, hosts, name))])
    _refuse(one for one in unnamed if one.data.path not in mounts)
    volumes = {
        one: slots.name_for(first, one.slot) if (first := slots.first_of(source)) else source
        for one in sorted(unnamed, key=lambda one: one.slot)
        if mounts[one.data.path]["Type"] == "volume"
        if (source := mounts[one.data.path].get("Source"))
    }
    if not (volumes or needs_new_slots(manager, running, new)):
        return is_stopping
    targets = _targets(manager, hosts, new, volumes)
    replacing.check_room([*targets.values()])
    by_phone: dict[str, list[_TaskData]] = {}
    for one in targets:
        by_phone.setdefault(one.host.name, []).append(one)
    if not resumed:
        for phone, own in by_phone.items():
            _hold(hosts[phone], holder, own)
        label = {MOVING_FROM: " ".join(by_phone)}
        update_spec(manager, f"/services/{name}", lambda spec: spec["Labels"].update(label))
    drain(manager, name)
    for one, target in targets.items():
        _copy(one.host, one.data, target, echo)
    for phone, own in by_phone.items():
        with engine(hosts[phone]) as client:
            client.delete(f"/containers/{holder}", v=True)
            for one in own:
                # If the stopped task's container still exists, Swarm deletes the volume with it.
                with suppress_status(HTTPStatus.NOT_FOUND), suppress_status(HTTPStatus.CONFLICT):
                    client.delete(f"/volumes/{one.data.volume}")
    return True


def _wanted_tasks(manager: Engine, **only: str) -> list[TaskObject]:
    filters = {key: [value] for key, value in only.items()}
    return manager.get("/tasks", filters=filters | {"desired-state": ["running"]})


def _refuse_crowding(manager: Engine, running: ServiceSpec, new: ServiceSpec) -> None:
    """Raises PhoneError if ``new`` brings the replicas to a phone on which some would not start."""
    if not update_order.reservation(new["TaskTemplate"]):
        return
    if not (volumes := replica_checks.new_pins(running, new)):
        return
    name, nodes = new["Name"], {name_of(node): node for node in nodes_by_id(manager).values()}
    homes = [phone for phone in in_swarm.homes(manager).get(volumes[0], ()) if phone in nodes]
    if len(homes) != 1:
        return
    own = {task["ID"] for task in _wanted_tasks(manager, service=name)}
    tasks = _wanted_tasks(manager, node=nodes[homes[0]]["ID"])
    others = [task for task in tasks if task["ID"] not in own and task["Status"]["State"] in ALIVE]
    if not replica_checks.fit(new, nodes[homes[0]], others):
        raise PhoneError(
            one_line(
                f"{name} is not updated: its replicas must all run on the phone with {volumes[0]}, "
                f"but {homes[0]} cannot reserve what they ask for together. Lower their "
                f"reservations; or choose a larger phone with the constraint node.labels."
                f"{PHONE_LABEL}; or write placement.max_replicas_per_node, for separate data on "
                f'each phone; or, if the data may be lost, write {LEAVES_VOLUME_LABEL}: "true" '
                "under deploy.labels"
            )
        )


def _renumbered(manager: Engine, new: ServiceSpec, unnamed: list[_TaskData]) -> list[_TaskData]:
    """Returns the data with the slots that its replicas have after a stop."""
    replicas = replica_checks.replicas_of(new)
    if not 0 < replicas < max((one.slot for one in unnamed), default=0):
        return unnamed
    tasks = _wanted_tasks(manager, service=new["Name"])
    numbers = replica_checks.new_slots((one.slot for one in unnamed), tasks, replicas)
    return [replace(one, slot=numbers.get(one.slot, one.slot)) for one in unnamed]


def _targets(
    manager: Engine, hosts: Mapping[str, Host], new: ServiceSpec, volumes: Mapping[_TaskData, str]
) -> dict[_TaskData, replacing.VolumeReplacement]:
    """Returns where each task's data goes. It is set aside unless it gets its volume alone."""
    homes, stack = in_swarm.homes(manager), new.get("Labels", {})[NAMESPACE_LABEL]
    mounted = {mount.get("Source"): mount for mount in mounts_of(new)}
    has_several = new["Mode"].get("Replicated", {}).get("Replicas") not in (0, 1)
    targets: dict[_TaskData, replacing.VolumeReplacement] = {}
    now = int(time.time())
    for number, (one, volume) in enumerate(volumes.items()):
        home = next((hosts[phone] for phone in homes.get(volume, ()) if phone in hosts), None)
        mount = mounted.get(volume)
        is_pinned = home_constraint(volume) in constraints_of(new)
        if has_several and mount and not is_pinned and _is_plain(mount):
            # Each phone has a volume of this name.
            home = one.host
            with engine(home) as client:
                client.post("/volumes/create", {"Name": volume, "Labels": {NAMESPACE_LABEL: stack}})
        is_taken = any((other.volume, other.host) == (volume, home) for other in targets.values())
        name = volume
        if not (home and mount) or is_taken or not _is_free(home, volume):
            # Several tasks' data may be set aside at once, and each needs its own name.
            name += MOVED + time.strftime("%Y%m%d-%H%M%S", time.gmtime(now + number))
        size = replacing.room(one.host, one.data.volume).used
        targets[one] = replacing.VolumeReplacement(
            volume=name, stack=stack, host=home or one.host, size=size
        )
    return targets


def _is_plain(mount: MountSpec) -> bool:
    options = mount.get("VolumeOptions") or {}
    return "{{" not in mount.get("Source", "") and not options.get("DriverConfig")


def _refuse(endangered: Iterable[_TaskData]) -> None:
    if lines := dict.fromkeys(advice(one.data) for one in endangered):
        raise PhoneError("\n".join(lines))


def _of_tasks(manager: Engine, hosts: Mapping[str, Host], service: str) -> list[_TaskData]:
    """Returns the unnamed data of a service's tasks, on the phones that are up."""
    tasks = _wanted_tasks(manager, service=service)
    used = {task.get("NodeID") for task in tasks}
    nodes = (node for key, node in nodes_by_id(manager).items() if key in used) if tasks else ()
    phones = {name_of(node) for node in nodes if node["Status"]["State"] == "ready"}
    return [
        _TaskData(host=hosts[phone], data=data)
        for phone in sorted(phones & hosts.keys())
        for data in _on_phone(hosts[phone], service)
    ]


def _with_slot(one: _TaskData) -> _TaskData:
    """A task's name is SERVICE.SLOT.ID. That of a global service has its node's id instead."""
    with engine(one.host) as client:
        users = client.get("/containers/json", filters={"volume": [one.data.volume]})
    for user in users:
        if found := re.search(r"\.([0-9]+)\.[^.]+\Z", user["Labels"].get(_TASK_LABEL, "")):
            return replace(one, slot=int(found[1]))
    return one


def _on_phone(host: Host, service: str) -> list[UnnamedData]:
    failure = None
    for _ in attempts(_BUSY_PAUSES):
        try:
            return parse(on_phones.run(host, "tasks.sh", "unnamed", service))
        except PhoneError as error:
            failure = error
    raise PhoneError(
        f"{service} is not updated, because its anonymous volumes cannot be checked for data: "
        f"{failure}; run `{hint('up')}` again"
    )


def _hold(host: Host, holder: str, unnamed: list[_TaskData]) -> None:
    """Creates a container that never starts. Docker deletes no volume that a container has. Each
    target tells a later run the volume's path and slot."""
    mounts = [
        {
            "Type": "volume",
            "Source": one.data.volume,
            "Target": slots.name_for(one.data.path, one.slot),
        }
        for one in unnamed
    ]
    spec = {"Image": unnamed[0].data.image, "Cmd": ["never"], "HostConfig": {"Mounts": mounts}}
    with engine(host) as phone:
        with suppress_status(HTTPStatus.NOT_FOUND):
            phone.delete(f"/containers/{holder}", v=True)
        phone.post("/containers/create", spec, name=holder)


def _held(host: Host, holder: str, service: str) -> list[_TaskData]:
    mounts: list[dict[str, Any]] = []
    with engine(host) as phone, suppress_status(HTTPStatus.NOT_FOUND):
        mounts = phone.get(f"/containers/{holder}/json")["HostConfig"]["Mounts"]
    return [
        _TaskData(
            host=host,
            data=UnnamedData(service=service, image="", volume=mount["Source"], path=path),
            slot=slot,
        )
        for mount in mounts
        for path, slot in [slots.split(mount["Target"])]
    ]


def _is_free(host: Host, volume: str) -> bool:
    state = image_records.read(host).get(volume)
    return bool(state and state.is_empty) and volume not in on_phones.users(host)


def _copy(
    source: Host,
    data: UnnamedData,
    target: replacing.VolumeReplacement,
    echo: Callable[[str], None],
) -> None:
    def stage() -> None:
        if source is target.host and MOVED not in target.volume:
            replacing.stage_copy(source, data.volume, target.volume)
        else:
            replacing.stage_from(source, data.volume, target)

    record = image_records.read_text(target.host, target.volume)
    replacing.replace([target], stage, echo)
    image_records.write(target.host, {target.volume: record})
    line = f"{data.service}: moved the data of {data.path} into {target.volume}"
    if MOVED in target.volume:
        command = hint("restore", volumes=target.volume)
        reason = "its replica is removed, or its new volume is in use or has files"
        line += f", because {reason}; `{command}` uses that data"
    echo(one_line(line))
