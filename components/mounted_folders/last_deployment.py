"""What the last `up` knew of each service's storage: a rollout's input ``storage``. Does no I/O.

A plan reaches no phone, so it reads these facts from Pulumi's state. A volume's own record
overrules them during `up`.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import cache
from typing import Any, cast

from components.compose import StackSpec
from components.compose.data_folders import (
    FILES_LABEL,
    RELEASE_LABEL,
    FolderRole,
    KnownFolder,
    is_release,
)
from components.compose.model import ImageVolumes
from components.state.saved_state import SavedResource, of_type, plain

IMAGE_VOLUMES = "image_volumes"


@dataclass(frozen=True, kw_only=True)
class LastDeployment:
    """``folders`` is keyed by volume, and ``services`` by the name in Swarm. ``volumes`` has each
    volume that has got a phone, and ``global_services`` each service that runs on every phone.
    ``environments`` returns each service's ``NAME=value`` lines. It decrypts the state, which is
    slow, and returns none if that fails."""

    folders: Mapping[str, KnownFolder] = field(default_factory=dict[str, KnownFolder])
    services: Mapping[str, ImageVolumes] = field(default_factory=dict[str, ImageVolumes])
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
    return asdict(volumes) | {"paths": [*volumes.paths]}


def image_record_in(inputs: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns a rollout's :func:`image_record`; empty if it has none. Under ``file:``, it is an
    input of its own, because the input ``storage`` marks a service under ``compose:``."""
    return _mapping(inputs, "storage", "image") or _mapping(inputs, IMAGE_VOLUMES)


def parse(
    resources: Iterable[SavedResource],
    decrypted: Callable[[], Sequence[SavedResource] | None] = tuple,
) -> LastDeployment:
    """Reads the resources of Pulumi's state, whose secrets may be encrypted. ``decrypted`` returns
    them with plain secrets, or None if it cannot."""
    resources = [*resources]
    inferred: dict[str, KnownFolder] = {}
    folders: dict[str, KnownFolder] = {}
    services: dict[str, ImageVolumes] = {}
    rollouts = [_mapping(rollout, "inputs") for rollout in of_type(resources, "Rollout")]
    for inputs in rollouts:
        image = image_record_in(inputs)
        services[str(inputs.get("service"))] = ImageVolumes(
            paths=tuple(image.get("paths", ())),
            image=image.get("image", ""),
            definition=image.get("definition", ""),
        )
        for volume, folder in _mapping(inputs, "storage", "folders").items():
            role = FolderRole(folder["role"]) if folder["role"] else None
            earlier = folders.get(volume, KnownFolder())
            users = earlier.services
            if RELEASE_LABEL not in _mapping(inputs, "spec", "Labels"):
                users = frozenset([*users, str(inputs.get("service"))])
            folders[volume] = KnownFolder(
                role=role,
                mark=folder["mark"],
                is_written="written" in folder,
                services=users,
                shared_files=earlier.shared_files.union(folder.get("files", ())),
            )
        if "storage" not in inputs:
            for volume, known in _inferred(inputs):
                if known.mark or volume not in inferred:
                    inferred[volume] = known
    homes = (_mapping(resource, "outputs", "homes") for resource in of_type(resources, "Volumes"))
    volumes = frozenset(name for phones_by_volume in homes for name in phones_by_volume)
    configs = _file_configs(resources)
    folders = {
        volume: replace(known, file_configs=configs)
        for volume, known in (inferred | folders).items()
    }
    everywhere = (str(inputs["service"]) for inputs in rollouts if inputs.get("replicas") == -1)
    return LastDeployment(
        folders=folders,
        services=services,
        volumes=volumes,
        global_services=frozenset(everywhere),
        environments=cache(lambda: _environments(decrypted() or ())),
    )


def _environments(resources: Sequence[SavedResource]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for inputs in (_mapping(rollout, "inputs") for rollout in of_type(resources, "Rollout")):
        container = _mapping(inputs, "spec", "TaskTemplate", "ContainerSpec")
        found[str(inputs.get("service"))] = [*map(plain, plain(container.get("Env")) or ())]
    return found


def _file_configs(resources: Sequence[SavedResource]) -> frozenset[str]:
    contents = (_mapping(resource, "inputs") for resource in resources)
    names = (str(plain(inputs.get("name"))) for inputs in contents if "data" in inputs)
    return frozenset(name.rpartition("-")[0] for name in names if "_file" in name)


def archive_parts(resources: Sequence[SavedResource], volume: str, version: str) -> list[str]:
    """Returns the configs of a folder's version in Base64, from a decrypted state."""
    inputs = [_mapping(resource, "inputs") for resource in resources]
    for spec in (_mapping(props, "spec") for props in inputs):
        container = _mapping(spec, "TaskTemplate", "ContainerSpec")
        is_version = plain(_mapping(spec, "Labels").get(RELEASE_LABEL)) == version
        if is_version and plain(plain(container["Mounts"])[0]["Source"]) == volume:
            names = sorted(
                plain(config["ConfigName"]) for config in plain(container.get("Configs", ()))
            )
            data = {
                plain(props.get("name")): plain(props["data"])
                for props in inputs
                if "data" in props
            }
            return [data[name] for name in names] if data.keys() >= {*names} else []
    return []


def _inferred(inputs: Mapping[str, Any]) -> Iterator[tuple[str, KnownFolder]]:
    """Reads a service of an older release, in which each mirrored folder has a label."""
    container = _mapping(inputs, "spec", "TaskTemplate", "ContainerSpec")
    marks = {
        "_" + label.removeprefix(FILES_LABEL): mark
        for label, mark in _mapping(container, "Labels").items()
        if label.startswith(FILES_LABEL) and isinstance(mark, str)
    }
    for mount in container.get("Mounts") or ():
        if isinstance(volume := _mapping(mount).get("Source"), str) and not is_release(volume):
            mark = next(
                (label_mark for end, label_mark in marks.items() if volume.endswith(end)), ""
            )
            role = FolderRole.MIRROR if mark else None
            yield volume, KnownFolder(role=role, mark=mark, is_inferred=True)


def _mapping(value: object, *keys: str) -> Mapping[str, Any]:
    value = plain(value)
    mapping = cast("Mapping[str, Any]", value if isinstance(value, dict) else {})
    return _mapping(mapping.get(keys[0]), *keys[1:]) if keys else mapping
