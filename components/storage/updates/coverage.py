"""Decides which of a stack's data gets a pre-update backup. Does no I/O."""

from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Self

from components.compose import Mount, Service, StackSpec, slots, storage
from components.placement.constraints import names_one_phone
from components.storage.downgrades import downgrade_inputs
from components.storage.volumes import consent
from components.storage.volumes.consent import Consent


@dataclass(frozen=True, kw_only=True)
class BoundFolder:
    """A written bind mount of a service that runs on one phone. Its ``path`` may have a secret, so
    messages use its ``name``."""

    name: str
    service: Service
    path: str


@dataclass(frozen=True, kw_only=True)
class Coverage:
    """The data that a stack writes, except that which its label ``cloudlet.accept`` leaves out."""

    stack: str
    volumes: Sequence[str]
    """The volumes that have a primary phone."""
    folders: Sequence[BoundFolder]
    lacking: Mapping[str, str]
    """The names of all other data, each with the reason why it can get no backup."""

    @classmethod
    def of(cls, spec: StackSpec, keeping: Container[str] = ()) -> Self:
        """``keeping`` has Swarm's names of the services that get no different image."""
        written, phrases = [*_written(spec)], Consent.of(spec).phrases
        waived = {
            mount.source for name, _, mount in written if consent.never_backed_up(name) in phrases
        }
        volumes, folders, lacking = set[str](), list[BoundFolder](), dict[str, str]()
        for name, service, mount in (one for one in written if one[2].source not in waived):
            if mount.source in service.pinned_volumes:
                volumes.add(mount.source)
            elif not storage.is_local_data(mount):
                lacking[name] = "is on network storage"
            elif storage.leaves_volume(service.labels):
                # The user has said that the service can do without these files.
                continue
            elif f"{spec.name}_{service.name}" in keeping and (
                mount.source in storage.spread_image_volumes(service)
            ):
                # Only this service mounts them, so the new images cannot change them.
                continue
            elif any(PurePosixPath(mount.source) in PurePosixPath(one).parents for one in waived):
                lacking[name] = "has a folder inside it that a rollback must leave as it is"
            elif mount.type == "bind" and _has_one_phone(service):
                folders.append(BoundFolder(name=name, service=service, path=mount.source))
            else:
                lacking[name] = "does not have one primary phone"
        return cls(stack=spec.name, volumes=sorted(volumes), folders=folders, lacking=lacking)

    @property
    def names(self) -> list[str]:
        """The names of the data that gets a backup, for the plan."""
        return [*self.volumes, *(folder.name for folder in self.folders)]

    @property
    def phrases(self) -> list[str]:
        """The words with which the user leaves each part of the data out."""
        further = {name for name in self.volumes if slots.split(name)[1] > 1}
        own = (_short(self.stack, name) for name in self.names if name not in further)
        return [*map(consent.never_backed_up, [*own, *self.lacking])]


def is_sidecar(service: Service) -> bool:
    """Returns whether no version of the service can change the format of any data."""
    return downgrade_inputs.described(service.name, service, service.image).is_sidecar


def _written(spec: StackSpec) -> Iterator[tuple[str, Service, Mount]]:
    """Yields the mounts of written data, each with its name in the label ``cloudlet.accept``. The
    name of slot 1 stands for the volumes of all replicas."""
    for key, service in downgrade_inputs.own_services(spec).items():
        for mount in filter(storage.is_written_data, service.mounts):
            name = f"{key}:{mount.target}" if mount.type == "bind" else mount.source
            if storage.is_image_volume(service, mount):
                name = slots.split(name)[0]
            yield _short(spec.name, name), service, mount


def _short(stack: str, name: str) -> str:
    return name.removeprefix(f"{stack}_")


def _has_one_phone(service: Service) -> bool:
    is_named = any(map(names_one_phone, service.placement.constraints))
    return bool(service.pinned_volumes or service.pinned_folders) or is_named
