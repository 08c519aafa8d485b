"""What the last `up` knew of each service's storage: a rollout's input ``storage``. Does no I/O.

A plan reaches no phone, so it reads these facts from Pulumi's state. A volume's own record
overrules them during `up`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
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
from components.project.saved_state import SavedResource, of_type, plain


@dataclass(frozen=True, kw_only=True)
class LastDeployment:
    """``folders`` is keyed by volume, and ``services`` by the name in Swarm. ``volumes`` has each
    volume that has got a phone."""

    folders: Mapping[str, KnownFolder] = field(default_factory=dict[str, KnownFolder])
    services: Mapping[str, ImageVolumes] = field(default_factory=dict[str, ImageVolumes])
    volumes: frozenset[str] = frozenset()


NOTHING = LastDeployment()


def storage_of(
    spec: StackSpec,
    key: str,
    roles: Mapping[str, FolderRole],
    edits: Mapping[str, Any] | None = None,
) -> dict[str, Any]:
    """Returns the input for the service ``key``. ``roles`` are those that the phones have, and
    ``edits`` are for ``mirror_undo.py``."""
    mounted = {it.source for it in spec.services[key].mounts}
    folders = {
        it.volume: {"role": str(roles.get(it.volume, it.role or "")), "mark": it.mark}
        | ({"written": True} if it.is_written else {})
        | ({"files": [file.name for file in it.shared_files]} if it.shared_files else {})
        | ({"edits": edits[it.volume]} if edits and it.volume in edits else {})
        for it in spec.data_folders
        if it.volume in mounted and it.place
    }
    found: dict[str, Any] = {"folders": folders} if folders else {}
    if own := spec.image_volumes.get(key):
        found["image"] = asdict(own) | {"paths": [*own.paths]}
    return found


def parse(resources: Iterable[SavedResource]) -> LastDeployment:
    """Reads the resources of Pulumi's state, whose secrets may be encrypted."""
    resources = [*resources]
    inferred: dict[str, KnownFolder] = {}
    folders: dict[str, KnownFolder] = {}
    services: dict[str, ImageVolumes] = {}
    for inputs in (_mapping(it, "inputs") for it in of_type(resources, "Rollout")):
        image = _mapping(inputs, "storage", "image")
        services[str(inputs.get("service"))] = ImageVolumes(
            paths=tuple(image.get("paths", ())),
            image=image.get("image", ""),
            definition=image.get("definition", ""),
        )
        for volume, it in _mapping(inputs, "storage", "folders").items():
            role = FolderRole(it["role"]) if it["role"] else None
            earlier = folders.get(volume, KnownFolder())
            users = earlier.services
            if RELEASE_LABEL not in _mapping(inputs, "spec", "Labels"):
                users = frozenset([*users, str(inputs.get("service"))])
            folders[volume] = KnownFolder(
                role=role,
                mark=it["mark"],
                is_written="written" in it,
                services=users,
                shared_files=earlier.shared_files.union(it.get("files", ())),
            )
        for volume, known in () if "storage" in inputs else _inferred(inputs):
            if known.mark or volume not in inferred:
                inferred[volume] = known
    homes = (_mapping(it, "outputs", "homes") for it in of_type(resources, "Volumes"))
    volumes = frozenset(name for each in homes for name in each)
    configs = _file_configs(resources)
    folders = {
        volume: replace(known, file_configs=configs)
        for volume, known in (inferred | folders).items()
    }
    return LastDeployment(folders=folders, services=services, volumes=volumes)


def _file_configs(resources: Sequence[SavedResource]) -> frozenset[str]:
    contents = (_mapping(resource, "inputs") for resource in resources)
    names = (str(plain(inputs.get("name"))) for inputs in contents if "data" in inputs)
    return frozenset(name.rpartition("-")[0] for name in names if "_file" in name)


def archive_parts(resources: Sequence[SavedResource], volume: str, version: str) -> list[str]:
    """Returns the configs of a folder's version in Base64, from a decrypted state."""
    inputs = [_mapping(it, "inputs") for it in resources]
    for spec in (_mapping(it, "spec") for it in inputs):
        container = _mapping(spec, "TaskTemplate", "ContainerSpec")
        is_version = plain(_mapping(spec, "Labels").get(RELEASE_LABEL)) == version
        if is_version and plain(plain(container["Mounts"])[0]["Source"]) == volume:
            names = sorted(plain(it["ConfigName"]) for it in plain(container.get("Configs", ())))
            data = {plain(it.get("name")): plain(it["data"]) for it in inputs if "data" in it}
            return [data[it] for it in names] if data.keys() >= {*names} else []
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
            mark = next((it for end, it in marks.items() if volume.endswith(end)), "")
            role = FolderRole.MIRROR if mark else None
            yield volume, KnownFolder(role=role, mark=mark, is_inferred=True)


def _mapping(value: object, *keys: str) -> Mapping[str, Any]:
    value = plain(value)
    found = cast("Mapping[str, Any]", value if isinstance(value, dict) else {})
    return _mapping(found.get(keys[0]), *keys[1:]) if keys else found
