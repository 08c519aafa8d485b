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
from components.remote.swarm_api import update_spec
from components.services import holds, missed_stops
from components.services.holds import Hold
from components.storage.volumes import in_swarm

from . import image_records
from .version_messages import describe_held_service
from .version_model import Downgrade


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


def older_without(
    successor: str, manager: Engine, hosts: Mapping[str, Host], volumes: Collection[str]
) -> set[str] | None:
    """Returns the services that are too old for the volumes' data once ``successor`` is gone. Its
    images then count as their own, as after a rename. ``None`` if a history is unreadable."""
    view = image_records.view_of(manager)
    states = image_records.LabRecords(hosts, view).volumes(volumes)
    if not all(state.is_reachable for state in states.values()):
        return None
    others = [service for service in view.deployed if service.service != successor]
    return {
        finding.service
        for name, state in states.items()
        if not state.is_empty
        for finding in image_records.older_than(name, state.record, others, hosts)
    }


def hold(manager: Engine, findings: Iterable[Downgrade], echo: Callable[[str], None]) -> None:
    """Scales services whose image is too old for their data to zero replicas, until their stack
    passes the check of an `up`."""
    for finding in findings:
        change = partial(holds.begin, hold=Hold.NEWER_DATA)
        update_spec(manager, f"/services/{finding.service}", change)
        missed_stops.repeat(manager, finding.service)
        reason = describe_held_service(finding)
        echo(f"{reason}, so it stays stopped until `{hint('up')}` deploys a version")
