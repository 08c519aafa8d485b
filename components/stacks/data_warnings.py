"""Builds a preview's warnings about changes that endanger a service's data, from Pulumi's state.

`up` runs the same check with the phones' lists of the images that used each volume, and so detects
more cases. This module does no I/O.
"""

from collections.abc import Iterator

from components.remote.swarm_objects import ServiceSpec
from components.storage.downgrades import downgrade_inputs, sidecars, version_messages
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
# Only a phone knows whether a folder inside a volume exists.
_WHOLE_VOLUMES = Lookups(has_files=lambda _volume, folder: not folder)


def for_change(old: ServiceSpec, new: ServiceSpec, image: str) -> Iterator[str]:
    """Yields warnings about image downgrades and abandoned volumes between two service specs.

    ``image`` is the new image's name and tag, which a preview knows before the digest. It is empty
    if cloudlet builds the image, or if the name contains a secret.
    """
    deployed = downgrade_inputs.deployed([old])
    container = new["TaskTemplate"]["ContainerSpec"]
    mounts = downgrade_inputs.written_volumes(container)
    for service in deployed:
        # The service may also have data in a database, or in a folder of the phone.
        has_data = mounts or any(path.is_data for path in service.paths)
        is_sidecar = not has_data and sidecars.is_proxy_or_cache(image)
        other = {} if is_sidecar else {OTHER_DATA + service.stack: ""}
        planned = PlannedService(
            service=service.service,
            image=image or service.image,
            mounts=mounts | other,
            paths=downgrade_inputs.paths_in(container),
        )
        volumes = dict.fromkeys(service.mounts, VolumeState())
        findings = check([planned], deployed, volumes, lookups=_WHOLE_VOLUMES).findings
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
    if not finding.is_empty:
        start = f"without it at {finding.target}, if it has written any"
    return (
        f"{finding.service} leaves its data in {version_messages.old_place(finding)}, and starts "
        f"{start}. {version_messages.keep_volume(finding)}"
    )
