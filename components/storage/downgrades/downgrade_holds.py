"""Stops ("holds") deployed services that would start on data written by a newer version.

The downgrade check of `up` covers the services that it deploys. But Swarm also starts existing
services once a node is labelled as storing their volume, or a swarm is restored from a backup.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import Host
from components.remote.swarm_api import inspect_service, update_spec
from components.remote.swarm_objects import ServiceSpec
from components.services import holds, missed_stops, task_history
from components.services.holds import Hold
from components.storage.volumes import in_swarm

from . import image_records
from .image_history import is_same_image
from .version_messages import describe_held_service
from .version_model import Downgrade, PlannedService

_ENDED_BY_DATA_CHECK = (Hold.NEWER_DATA, Hold.RENEWAL)


def before_labels(
    manager: Engine,
    hosts: Mapping[str, Host],
    homes: Mapping[str, Sequence[str]],
    echo: Callable[[str], None],
) -> None:
    """Calls :func:`hold_older` for the volumes whose node label is about to move to ``homes``."""
    labelled = in_swarm.homes(manager)
    moving = [name for name, home in homes.items() if {*home} - {*labelled.get(name, ())}]
    hold_older(manager, hosts, {name: homes[name] for name in moving}, echo)


def hold_older(
    manager: Engine,
    hosts: Mapping[str, Host],
    homes: Mapping[str, Sequence[str]],
    echo: Callable[[str], None],
) -> None:
    """Stops services whose image is too old for their volumes' data on the phones ``homes``."""
    if not homes or not hosts:
        return
    view = replace(image_records.view_of(manager), homes=homes)
    used = [name for name in homes if any(name in service.mounts for service in view.deployed)]
    for name, volume in image_records.LabRecords(hosts, view).volumes(used).items():
        if not volume.is_empty:
            hold(manager, image_records.older_than(name, volume.record, view.deployed, hosts), echo)


def hold(manager: Engine, findings: Iterable[Downgrade], echo: Callable[[str], None]) -> None:
    """Scales services whose image is too old for their data to zero replicas, until :func:`release`
    is called or `up` changes their image."""
    for finding in findings:
        change = partial(holds.begin, hold=Hold.NEWER_DATA)
        update_spec(manager, f"/services/{finding.service}", change)
        missed_stops.repeat(manager, finding.service)
        reason = describe_held_service(finding)
        echo(f"{reason}, so it stays stopped until `{hint('up')}` deploys a version")


def admitted(planned: Iterable[PlannedService], specs: Collection[ServiceSpec]) -> list[str]:
    """Returns the services stopped by :func:`hold` or a renewal whose spec already has the planned
    image. Does no I/O."""
    images = {
        spec["Name"]: spec["TaskTemplate"]["ContainerSpec"]["Image"]
        for spec in specs
        if any(reason in _ENDED_BY_DATA_CHECK for reason in holds.of(spec))
    }
    held = (service for service in planned if service.service in images)
    return [
        service.service for service in held if is_same_image(images[service.service], service.image)
    ]


def release(manager: Engine, service: str) -> None:
    """Starts an :func:`admitted` service, unless a different command holds it, too."""

    def change(spec: ServiceSpec) -> None:
        for reason in _ENDED_BY_DATA_CHECK:
            holds.end(spec, reason)

    task_history.clear_before_start(manager, inspect_service(manager, service)["Spec"])
    update_spec(manager, f"/services/{service}", change)
