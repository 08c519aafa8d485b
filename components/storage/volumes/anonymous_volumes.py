"""Saves the data of a running task's anonymous volumes, which Swarm deletes with the task."""

import time
from collections.abc import Callable, Collection, Iterable, Mapping
from http import HTTPStatus
from typing import Any

from components.base.retries import attempts
from components.compose.identifiers import LEAVES_VOLUME_LABEL, NAMESPACE_LABEL
from components.compose.report import one_line
from components.compose.storage import leaves_volume
from components.project.hints import hint
from components.remote import host_cache
from components.remote.engine_api import Engine, engine, suppress_status
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import inspect_service, name_of, nodes_by_id, update_spec
from components.remote.swarm_objects import ServiceSpec
from components.services.specs.disk_marks import mounts_of
from components.services.specs.drift import changed_keys, touches
from components.services.stopping import drain
from components.services.unnamed_data import UnnamedData, advice, can_be_kept, parse
from components.storage.downgrades import image_records

from . import in_swarm, on_phones, replacing
from .scan_model import MOVED

# The label of a service that is stopped while its data moves. It names the data's phone.
MOVING_FROM = "cloudlet.unnamed-data-on"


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
            _refuse(_of_task(manager, hosts, spec["Name"])[1])


def refuse_upgrade(manager: Engine, running: ServiceSpec, new: ServiceSpec) -> None:
    """Raises PhoneError if the spec ``new``, for which no edit has asked, would delete data that
    :func:`carry_over` cannot move, because the service has several tasks."""
    changed = changed_keys(new, running)
    is_replaced = touches(changed, "TaskTemplate") or "ports" in changed
    is_kept = can_be_kept(running) and can_be_kept(new)
    if not is_replaced or is_kept or leaves_volume(new.get("Labels") or {}):
        return
    name = new["Name"]
    tasks = manager.get("/tasks", filters={"service": [name], "desired-state": ["running"]})
    hosts = host_cache.ready_hosts(manager)
    places = {
        f"{data.path} on {hosts[node].name}"
        for node in hosts.keys() & {task.get("NodeID") for task in tasks}
        for data in _on_phone(hosts[node], name)
    }
    if places:
        raise PhoneError(
            one_line(
                f"{name} must restart for the upgrade of cloudlet, which would delete the data in "
                f"its anonymous volumes: {', '.join(sorted(places))}. Save what you need with "
                f'`docker cp` on the phone, write {LEAVES_VOLUME_LABEL}: "true" under the '
                f"service's deploy.labels, and run `{hint('up')}` again"
            )
        )


# A Docker that updates several services may answer late.
_BUSY_PAUSES = (2.0, 10.0)


def carry_over(
    manager: Engine, hosts: Mapping[str, Host], new: ServiceSpec, echo: Callable[[str], None]
) -> bool:
    """Moves a service's unnamed data into the volumes that its spec ``new`` mounts at the same
    paths. Returns whether it has stopped the service for that; the caller must then send ``new``.

    Raises:
        PhoneError: ``new`` would lose the data, or a step has failed. The next call resumes.
    """
    name, mounts = new["Name"], {mount["Target"]: mount for mount in mounts_of(new)}
    holder = f"cloudlet-keeps-{name}"
    resumed = inspect_service(manager, name)["Spec"].get("Labels", {}).get(MOVING_FROM, "")
    host, unnamed = _of_task(manager, hosts, name)
    if resumed in hosts:
        host, unnamed = hosts[resumed], _held(hosts[resumed], holder, name)
    _refuse(data for data in unnamed if data.path not in mounts)
    unnamed = [
        data
        for data in unnamed
        if mounts[data.path]["Type"] == "volume" and mounts[data.path].get("Source")
    ]
    if not (host and unnamed):
        return bool(resumed)
    homes, stack = in_swarm.homes(manager), new.get("Labels", {})[NAMESPACE_LABEL]
    targets: dict[UnnamedData, replacing.VolumeReplacement] = {}
    for data in unnamed:
        volume = mounts[data.path].get("Source", "")
        home = next((hosts[phone] for phone in homes.get(volume, ()) if phone in hosts), None)
        size = replacing.room(host, data.volume).used
        if not home or not _is_free(home, volume):
            volume += MOVED + time.strftime("%Y%m%d-%H%M%S", time.gmtime())
        targets[data] = replacing.VolumeReplacement(
            volume=volume, stack=stack, host=home or host, size=size
        )
    replacing.check_room([*targets.values()])
    if not resumed:
        _hold(host, holder, unnamed)
        label = {MOVING_FROM: host.name}
        update_spec(manager, f"/services/{name}", lambda spec: spec["Labels"].update(label))
    drain(manager, name)
    for data, target in targets.items():
        _copy(host, data, target, echo)
    with engine(host) as phone:
        phone.delete(f"/containers/{holder}", v=True)
        for data in unnamed:
            # If the stopped task's container still exists, Swarm deletes the volume with it.
            with suppress_status(HTTPStatus.NOT_FOUND), suppress_status(HTTPStatus.CONFLICT):
                phone.delete(f"/volumes/{data.volume}")
    return True


def _refuse(endangered: Iterable[UnnamedData]) -> None:
    if lines := [*map(advice, endangered)]:
        raise PhoneError("\n".join(lines))


def _of_task(
    manager: Engine, hosts: Mapping[str, Host], service: str
) -> tuple[Host | None, list[UnnamedData]]:
    """Returns the phone and the unnamed data of a service that runs exactly one task."""
    tasks = manager.get("/tasks", filters={"service": [service], "desired-state": ["running"]})
    node = nodes_by_id(manager).get(tasks[0].get("NodeID", "")) if len(tasks) == 1 else None
    if not node or node["Status"]["State"] != "ready" or not (host := hosts.get(name_of(node))):
        return None, []
    return host, _on_phone(host, service)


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


def _hold(host: Host, holder: str, unnamed: list[UnnamedData]) -> None:
    """Creates a container that never starts. Docker deletes no volume that a container has."""
    mounts = [{"Type": "volume", "Source": data.volume, "Target": data.path} for data in unnamed]
    spec = {"Image": unnamed[0].image, "Cmd": ["never"], "HostConfig": {"Mounts": mounts}}
    with engine(host) as phone:
        with suppress_status(HTTPStatus.NOT_FOUND):
            phone.delete(f"/containers/{holder}", v=True)
        phone.post("/containers/create", spec, name=holder)


def _held(host: Host, holder: str, service: str) -> list[UnnamedData]:
    mounts: list[dict[str, Any]] = []
    with engine(host) as phone, suppress_status(HTTPStatus.NOT_FOUND):
        mounts = phone.get(f"/containers/{holder}/json")["HostConfig"]["Mounts"]
    return [
        UnnamedData(service=service, image="", volume=mount["Source"], path=mount["Target"])
        for mount in mounts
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
        line += f", because its new volume is in use or has files; `{command}` uses that data"
    echo(one_line(line))
