"""Builds a preview's warnings about changes that endanger a service's data, from Pulumi's state.

`up` runs the same check with the phones' lists of the images that used each volume, and so detects
more cases. This module does no I/O.
"""

from collections.abc import Iterator
from dataclasses import replace

from components.remote.swarm_objects import ServiceSpec
from components.storage.downgrades import downgrade_inputs, listings, version_messages
from components.storage.downgrades.abandoned import Lookups
from components.storage.downgrades.image_history import OTHER_DATA
from components.storage.downgrades.version_check import check
from components.storage.downgrades.version_model import (
    Abandoned,
    Displaced,
    Downgrade,
    PlannedService,
    VolumeState,
)

_HELD = "`up` holds the stack back, unless you accept that"
_HELD_WITH_DATA = f"If the service has written there, {_HELD}"
# Only a phone knows whether a folder inside a volume or a bind mount exists.
_WHOLE_MOUNTS = Lookups(
    has_files=lambda _volume, folder: not folder,
    listed=lambda path: {"": listings.Listing()} if path.subpath else listings.UNKNOWN,
)


def for_change(old: ServiceSpec, new: ServiceSpec, image: str) -> Iterator[str]:
    """Yields warnings about image downgrades and abandoned volumes between two service specs.

    ``image`` is the new image's name and tag, which a preview knows before the digest. It is empty
    if cloudlet builds the image, or if the name contains a secret.
    """
    # Only the phones know whether a new constraint takes the service from its folders.
    paths = downgrade_inputs.paths_in(old)
    deployed = [replace(service, paths=paths) for service in downgrade_inputs.deployed([old])]
    mounts = downgrade_inputs.written_volumes(new)
    for service in deployed:
        planned = PlannedService(
            service=service.service,
            image=image or service.image,
            # The service may also have data in a database, or in a folder of the phone.
            mounts=mounts | {OTHER_DATA + service.stack: ""},
            paths=downgrade_inputs.paths_in(new),
        )
        volumes = dict.fromkeys(service.mounts, VolumeState())
        findings = check([planned], deployed, volumes, lookups=_WHOLE_MOUNTS).findings
        for line in version_messages.describe(
            [one for one in findings if isinstance(one, Downgrade) and not one.is_worth_a_trial]
        ):
            yield f"warning: {line}. {_HELD}"
        for finding in findings:
            if isinstance(finding, Abandoned):
                yield f"warning: {_left(finding)}. {_HELD}"
            elif isinstance(finding, Displaced):
                yield f"warning: {version_messages.describe([finding])[0]}. {_HELD_WITH_DATA}"


def _left(finding: Abandoned) -> str:
    start = f"empty if {finding.volume} is new"
    if finding.mark:
        start = "without it, unless you have copied it to the new folder"
    elif not finding.is_empty:
        start = f"without it at {finding.target}, if it has written any"
    return (
        f"{finding.service} leaves its data in {version_messages.old_place(finding)}, and starts "
        f"{start}. {version_messages.keep_volume(finding)}"
    )
