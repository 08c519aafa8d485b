"""Finds the tasks that would write to the same files. Does no I/O.

Replicas often share uploads or code, so only a database counts. This module knows one by what the
compose file says; ``storage/volumes/shared_databases.py`` looks for its files on the phones.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import pairwise
from pathlib import PurePosixPath

from components.base.absolute_paths import normalized
from components.compose import Service, StackSpec, slots, storage
from components.compose.folders import folder_kinds
from components.compose.identifiers import LEAVES_VOLUME_LABEL, ONE_WRITER_LABEL
from components.compose.image_references import last_name, untagged
from components.compose.keys.labels import is_on
from components.compose.model import Mount
from components.compose.secret_places import masked

from . import shared_data
from .connections import is_database
from .constraints import named_phone
from .pipeline import needs_guard, wants_one_writer

# By the name of an official image: the programs of its server, the option that names its folder for
# data, and the default folder.
_SERVERS = {
    "postgres": (("postgres",), "-D", "/var/lib/postgresql/data"),
    "mysql": (("mysqld",), "--datadir", "/var/lib/mysql"),
    "mariadb": (("mariadbd", "mysqld"), "--datadir", "/var/lib/mysql"),
    "mongo": (("mongod",), "--dbpath", "/data/db"),
}
# From this version on, PostgreSQL's image has a default folder for each major version.
_FIRST_WITH_OWN_FOLDER = 18
_POSTGRES_PARENT = "/var/lib/postgresql"
_SQLITE_SETTING = re.compile(r"^sqlite|/.*\.(db|sqlite3?)($|\?)", re.IGNORECASE)
_TASK_TEMPLATE = re.compile(r"\{\{\s*\.Task\.")
_TASK_OR_NODE_TEMPLATE = re.compile(r"\{\{\s*\.(Task\.|Node\.(ID|Hostname))")


@dataclass(frozen=True, kw_only=True)
class SharedFolder:
    """The folder ``subpath`` of a volume or bind mount, which the replicas of ``service`` write.
    If it has a ``twin``, that service runs the same program on the folder."""

    service: Service
    source: str
    subpath: str = ""
    twin: str = ""


def refusals(spec: StackSpec, others: Iterable[StackSpec] = ()) -> list[str]:
    """Returns a line for each service that the stack must not start as it is written, because two
    tasks would share a database. ``spec`` comes from ``place`` or ``add_guards``. The ``others``
    may have a second server for one of its databases."""
    lines = [
        refusal_for(folder, spec, "is meant for a database")
        for folder in _of_replicas(spec)
        if _keeps_database(folder.service)
    ]
    lines += _on_network_storage(spec)
    stacks = {other.name: other for other in (*others, spec)}.values()
    return [*masked([*dict.fromkeys(lines), *_second_servers(spec, stacks)], stacks)]


def shared_folders(spec: StackSpec, others: Iterable[StackSpec] = ()) -> list[SharedFolder]:
    """Returns the folders of the stack that must not have a database's files."""
    stacks = {other.name: other for other in (*others, spec)}.values()
    return [*_of_replicas(spec), *_of_twins(spec, stacks)]


def refusal_for(folder: SharedFolder, spec: StackSpec, reason: str) -> str:
    """Returns the refusal for a folder. ``reason`` continues a sentence about that folder."""
    paths = {one.volume: one.path for one in spec.data_folders}
    place = f"stacks.{spec.name}: services.{folder.service.name}"
    data = f"{paths.get(folder.source, folder.source)} at the same time, and it {reason}"
    label = (
        f'if the service is made for this, write {ONE_WRITER_LABEL}: "false" under deploy.labels'
    )
    if folder.twin:
        return (
            f"{place}: this service and {folder.twin} run the same program, and can write to "
            f"{data}. That destroys a database. Give each its own volume; or, {label}"
        )
    first = slots.split(folder.source)[0]
    if any(mount.source == slots.name_for(first, 2) for mount in folder.service.mounts):
        return (
            f"{place}.deploy: each replica has a volume such as {first}, and it {reason}. After a "
            "wifi drop, a replica's old and new task would both write to it, which destroys a "
            "database. Write replicas: 1, or placement.max_replicas_per_node: 1; or, if the data "
            f'may be lost, write {LEAVES_VOLUME_LABEL}: "true" under deploy.labels'
        )
    return (
        f"{place}.deploy: with replicas: {folder.service.replicas}, two tasks can write to {data}. "
        "That destroys a database. Write replicas: 1 (or placement.max_replicas_per_node: 1, for "
        f"separate data on each phone); or add :ro to a mount that is only read; or, {label}"
    )


def _of_replicas(spec: StackSpec) -> Iterator[SharedFolder]:
    for service in spec.services.values():
        # A mistake in the file must not keep its owner from stopping the service.
        if needs_guard(service) and storage.shares_a_phone(service) and not service.stopped:
            sources = shared_data.sources(service, spec)
            for mount in service.mounts:
                if mount.source in sources and not mount.read_only:
                    yield SharedFolder(service=service, source=mount.source, subpath=_inner(mount))


def _on_network_storage(spec: StackSpec) -> Iterator[str]:
    """All phones share such a volume, so even tasks on different phones write the same files."""
    for key, service in spec.services.items():
        is_spread = service.mode == "global" and not named_phone(service.placement.constraints)
        has_several = service.started_replicas > 1 or (is_spread and service.started_replicas)
        if not (has_several and is_on(service.labels, ONE_WRITER_LABEL, default=True)):
            continue
        for mount, path in _database_mounts(service):
            is_remote = storage.is_remote(mount.volume_driver, mount.volume_driver_options)
            if is_remote and "{{" not in mount.source and not _is_per_task(service, path):
                yield (
                    f"stacks.{spec.name}: services.{key}.deploy: several tasks would run the "
                    f"database in {mount.source}, which destroys it. Run one replica; or, if the "
                    f'service is made for this, write {ONE_WRITER_LABEL}: "false" under '
                    "deploy.labels"
                )


def _is_per_task(service: Service, path: PurePosixPath) -> bool:
    """Whether each task has its own ``path``. Swarm fills in a template in a variable, but not in
    a command."""
    texts = str(path), service.environment.get("PGDATA", "")
    template = _TASK_OR_NODE_TEMPLATE if service.mode == "global" else _TASK_TEMPLATE
    return all(template.search(text) for text in texts)


def _of_twins(spec: StackSpec, stacks: Iterable[StackSpec]) -> Iterator[SharedFolder]:
    services = {
        f"{stack.name}_{key}": one for stack in stacks for key, one in stack.services.items()
    }
    for key, service in spec.services.items():
        for name, other in services.items():
            if name != f"{spec.name}_{key}" and _program(other) == _program(service):
                for source, subpath in sorted(_pinned_folders(service) & _pinned_folders(other)):
                    yield SharedFolder(service=service, source=source, subpath=subpath, twin=name)


def _program(service: Service) -> object:
    """Returns what decides which files a service's program uses."""
    paths = {name: value for name, value in service.environment.items() if value.startswith("/")}
    return untagged(service.image), service.entrypoint, service.command, paths


def _pinned_folders(service: Service) -> set[tuple[str, str]]:
    if not (service.started_replicas and wants_one_writer(service)):
        return set()
    mounts = (one for one in service.mounts if one.source in service.pinned_volumes)
    return {(mount.source, _inner(mount)) for mount in mounts if not mount.read_only}


def _inner(mount: Mount) -> str:
    return normalized(mount.volume_subpath).lstrip("/")


def _keeps_database(service: Service) -> bool:
    """Whether the compose file shows a database. A new volume has no files that would."""
    return (
        is_database(service)
        or bool(_data_folders(service))
        or any(folder_kinds.is_database(mount.target) for mount in service.mounts)
        or any(_SQLITE_SETTING.search(value) for value in service.environment.values())
    )


def _second_servers(spec: StackSpec, stacks: Iterable[StackSpec]) -> Iterator[str]:
    servers = {
        f"{stack.name}_{key}": _databases(service)
        for stack in stacks
        for key, service in stack.services.items()
    }
    for key in spec.services:
        name = f"{spec.name}_{key}"
        for other, databases in servers.items():
            if other != name and (shared := databases & servers[name]):
                yield (
                    f"stacks.{spec.name}: services.{key}: this service and {other} would both run "
                    f"the database in {min(shared)[0]}, which destroys it. Give each its own "
                    "volume, or remove one of them. If one is no server, add :ro to its mount"
                )


def _databases(service: Service) -> set[tuple[str, PurePosixPath]]:
    """Returns the volume of a database server's data, with the path in that volume; nothing for
    other services."""
    if not (service.started_replicas and wants_one_writer(service)):
        return set()
    return {
        (mount.source, path)
        for mount, path in _database_mounts(service)
        if mount.source in service.pinned_volumes
    }


def _database_mounts(service: Service) -> Iterator[tuple[Mount, PurePosixPath]]:
    """Yields each written mount that may have a database server's data, with the path in it."""
    for folder in map(_normalized, _data_folders(service)):
        above = (one for one in service.mounts if folder.is_relative_to(_normalized(one.target)))
        mount = max(above, key=lambda one: _normalized(one.target), default=None)
        if mount and not mount.read_only:
            inner = folder.relative_to(_normalized(mount.target))
            yield mount, _normalized(mount.volume_subpath) / inner


def _data_folders(service: Service) -> list[str]:
    """Returns the folders of its container in which a database server may keep its data."""
    if not (name := _server_kind(service)) or service.entrypoint:
        return []
    programs, option, default = _SERVERS[name]
    command = service.command or programs[:1]
    if command[0] not in programs and not command[0].startswith("-"):
        return []
    words = [part for word in command for part in word.split("=", 1)]
    if named := [value for word, value in pairwise(words) if word == option]:
        return named[-1:]
    return _postgres_folders(service, default) if name == "postgres" else [default]


def _server_kind(service: Service) -> str:
    """Returns the official image on which the service's image may be based. Others, such as
    pgvector, keep its folder for data and its settings."""
    if (name := last_name(service.image)) in _SERVERS:
        return name
    targets = {normalized(mount.target) for mount in service.mounts}
    if _POSTGRES_PARENT in targets or service.environment.get("PGDATA"):
        return "postgres"
    # MariaDB's entry has the programs of MySQL, too.
    kinds = {folder: kind for kind, (_, _, folder) in _SERVERS.items()}
    return next((kind for folder, kind in kinds.items() if folder in targets), "")


def _postgres_folders(service: Service, default: str) -> list[str]:
    if folder := service.environment.get("PGDATA"):
        return [folder]
    major = re.match(r":(\d+)", service.image.removeprefix(untagged(service.image)))
    # The tag of a different image may be the version of an extension.
    major = major if last_name(service.image) == "postgres" else None
    number = int(major[1]) if major else _FIRST_WITH_OWN_FOLDER
    own = f"{_POSTGRES_PARENT}/{number}/docker"
    if not major:
        # A digest, or a tag such as `latest`, may stand for either kind of image.
        return [default, own]
    return [own if number >= _FIRST_WITH_OWN_FOLDER else default]


def _normalized(path: str) -> PurePosixPath:
    return PurePosixPath(normalized(path))
