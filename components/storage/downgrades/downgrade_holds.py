"""Stops ("holds") deployed services that would start on data written by a newer version.

The downgrade check of `up` covers the services that it deploys. But Swarm also starts existing
services once a node is labelled as storing their volume, or a swarm is restored from a backup.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from components.compose import build_names
from components.project.hints import hint
from components.remote import host_cache
from components.remote.engine_api import Engine
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import inspect_service, update_spec
from components.services import holds, missed_stops
from components.services.holds import Hold
from components.services.specs.docker_spec import image_of
from components.storage.volumes import in_swarm

from . import image_records, version_check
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


def refuse_older(manager: Engine, name: str, handed_over: Collection[str]) -> None:
    """Raises PhoneError if a newer version of the stopped service may have migrated its stack's
    data, under any name, or if a volume that it has ``handed_over`` has no readable history."""
    hosts, view = host_cache.all_hosts(manager), image_records.view_of(manager)
    service = next((one for one in view.deployed if one.service == name), None)
    image = image_of(inspect_service(manager, name)["Spec"])
    # Swarm's own rollback also returns to a build that does not mount the data.
    if service is None or (build_names.name_of(image) and not handed_over):
        return
    written = {key for one in view.deployed if one.stack == service.stack for key in one.mounts}
    for volume, state in image_records.LabRecords(hosts, view).volumes(sorted(written)).items():
        if volume in handed_over and not state.is_reachable:
            raise PhoneError(f"{volume} may have newer data, and its phone does not answer")
        if state.is_empty:
            continue
        alone = replace(service, image=image, mounts={volume: "", **service.mounts})
        record = version_check.lineage(volume, state.record, alone)
        if findings := image_records.older_than(volume, record, [alone], hosts):
            raise PhoneError(describe_held_service(findings[0]))


def hold(manager: Engine, findings: Iterable[Downgrade], echo: Callable[[str], None]) -> None:
    """Scales services whose image is too old for their data to zero replicas, until their stack
    passes the check of an `up`."""
    for finding in findings:
        change = partial(holds.begin, hold=Hold.NEWER_DATA)
        update_spec(manager, f"/services/{finding.service}", change)
        missed_stops.repeat(manager, finding.service)
        reason = describe_held_service(finding)
        echo(f"{reason}, so it stays stopped until `{hint('up')}` deploys a version")
