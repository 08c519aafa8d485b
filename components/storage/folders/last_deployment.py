"""What the last `up` knew of each service's storage: a rollout's input ``storage``. Does no I/O.

A plan reaches no phone, so it reads these facts from Pulumi's state. A volume's own record
overrules them during `up`.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from typing import Any

from components.compose import StackSpec
from components.compose.folders.data_folders import (
    RELEASE_LABEL,
    FolderRole,
    KnownFolder,
    is_release,
)
from components.compose.model import ImageVolumes
from components.state.records import Saved
from components.state.stacks import DeployedService, DockerObject
from components.state.storage import DeployedVolumes

IMAGE_VOLUMES = "image_volumes"


@dataclass(frozen=True, kw_only=True)
class LastDeployment:
    """``folders`` is keyed by volume, and ``services`` by the name in Swarm. ``volumes`` has each
    volume that has got a phone, and ``global_services`` each service that runs on every phone.
    ``environments`` returns each service's ``NAME=value`` lines. It decrypts the state, which is
    slow, and returns none if that fails."""

    folders: Mapping[str, KnownFolder] = frozendict()
    services: Mapping[str, ImageVolumes] = frozendict()
    volumes: frozenset[str] = frozenset()
    global_services: frozenset[str] = frozenset()
    environments: Callable[[], Mapping[str, Sequence[str]]] = field(
        default=dict[str, Sequence[str]], repr=False, compare=False
    )


NOTHING = LastDeployment()


def storage_of(
    spec: StackSpec,
    key: str,
    roles: Mapping[str, FolderRole],
    edits: Mapping[str, Any] | None = None,
) -> dict[str, Any]:
    """Returns the input for the service ``key``. ``roles`` are those that the phones have, and
    ``edits`` are for ``mirror_undo.py``."""
    mounted = {mount.source for mount in spec.services[key].mounts}
    folders = {
        folder.volume: {
            "role": str(roles.get(folder.volume, folder.role or "")),
            "mark": folder.mark,
        }
        | ({"written": True} if folder.is_written else {})
        | ({"files": [file.name for file in folder.shared_files]} if folder.shared_files else {})
        | ({"edits": edits[folder.volume]} if edits and folder.volume in edits else {})
        for folder in spec.data_folders
        if folder.volume in mounted and folder.place
    }
    storage: dict[str, Any] = {"folders": folders} if folders else {}
    if key in spec.image_volumes:
        storage["image"] = image_record(spec.image_volumes[key])
    return storage


def image_record(volumes: ImageVolumes) -> dict[str, Any]:
    """Returns the volumes of a service's image as a rollout stores them."""
    return {"paths": [*volumes.paths], "image": volumes.image, "definition": volumes.definition}


def image_record_in(inputs: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns a rollout's :func:`image_record`; empty if it has none. Under ``file:``, it is an
    input of its own, because the input ``storage`` marks a service under ``compose:``."""
    storage: Mapping[str, Any] = inputs.get("storage") or {}
    return storage.get("image") or inputs.get(IMAGE_VOLUMES) or {}


def parse(saved: Saved, decrypted: Callable[[], Saved | None] = tuple) -> LastDeployment:
    """Reads the resources of Pulumi's state, whose secrets may be encrypted. ``decrypted`` returns
    them with plain secrets, or None if it cannot."""
    services, configs = DeployedService.all(saved), _file_configs(saved)
    folders = _inferred_folders(services) | _recorded_folders(services)
    return LastDeployment(
        folders={volume: replace(known, file_configs=configs) for volume, known in folders.items()},
        services={service.name: _image_volumes(service) for service in services},
        volumes=frozenset(name for one in DeployedVolumes.all(saved) for name in one.homes or ()),
        global_services=frozenset(service.name for service in services if service.replicas == -1),
        environments=cache(lambda: _environments(decrypted() or ())),
    )


def _image_volumes(service: DeployedService) -> ImageVolumes:
    image = service.image_volumes or {}
    return ImageVolumes(
        paths=tuple(image.get("paths", ())),
        image=image.get("image", ""),
        definition=image.get("definition", ""),
    )


def _recorded_folders(services: Iterable[DeployedService]) -> dict[str, KnownFolder]:
    folders: dict[str, KnownFolder] = {}
    for service in services:
        is_helper = RELEASE_LABEL in (service.labels or ())
        for volume, folder in (service.folders or {}).items():
            earlier = folders.get(volume, KnownFolder())
            folders[volume] = KnownFolder(
                role=FolderRole(folder["role"]) if folder["role"] else None,
                mark=folder["mark"],
                is_written="written" in folder,
                services=earlier.services if is_helper else earlier.services | {service.name},
                shared_files=earlier.shared_files.union(folder.get("files", ())),
            )
    return folders


def _inferred_folders(services: Iterable[DeployedService]) -> dict[str, KnownFolder]:
    folders: dict[str, KnownFolder] = {}
    for service in services:
        for volume, mark in (service.inferred_marks or {}).items():
            if not is_release(volume) and (mark or volume not in folders):
                role = FolderRole.MIRROR if mark else None
                folders[volume] = KnownFolder(role=role, mark=mark, is_inferred=True)
    return folders


def _environments(decrypted: Saved) -> dict[str, list[str]]:
    return {service.name: service.environment or [] for service in DeployedService.all(decrypted)}


def _file_configs(saved: Saved) -> frozenset[str]:
    names = filter(None, (content.content_name for content in DockerObject.all(saved)))
    return frozenset(name.rpartition("-")[0] for name in names if "_file" in name)


def archive_parts(decrypted: Saved, volume: str, version: str) -> list[str]:
    """Returns the configs of a folder's version in Base64."""
    for service in DeployedService.all(decrypted):
        container = service.container or {}
        is_version = (service.labels or {}).get(RELEASE_LABEL) == version
        if is_version and container["Mounts"][0]["Source"] == volume:
            names = sorted(config["ConfigName"] for config in container.get("Configs", ()))
            data = {one.name: one.data for one in DockerObject.all(decrypted) if one.data}
            return [data[name] for name in names] if data.keys() >= {*names} else []
    return []
