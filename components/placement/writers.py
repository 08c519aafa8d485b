"""Finds the tasks that would write to the same local files. Does no I/O.

Among its own tasks, every service counts: any application may keep a SQLite file in its volume, and
nothing in a compose file shows that. Different services often share uploads, so among them only the
servers of well-known databases count.
"""

import posixpath
import re
from collections.abc import Iterable, Iterator
from itertools import pairwise
from pathlib import PurePosixPath

from components.compose import Service, StackSpec, storage
from components.compose.identifiers import ONE_WRITER_LABEL
from components.compose.image_references import untagged
from components.compose.secret_places import masked

from .diagnostics import may_be_only_read
from .pipeline import needs_guard, tasks_overlap, wants_one_writer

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


def refusals(spec: StackSpec, others: Iterable[StackSpec] = ()) -> list[str]:
    """Returns a line for each service that the stack must not start as it is written, because two
    of its tasks would share local data. ``spec`` comes from ``place`` or ``add_guards``. The
    ``others`` may have a second server for one of its databases."""
    lines = [
        _refusal(spec.name, service, data)
        for service in spec.services.values()
        if _runs_two_tasks(service) and (data := _shared_data(service, spec))
    ]
    stacks = {other.name: other for other in (*others, spec)}.values()
    return [*masked([*lines, *_second_servers(spec, stacks)], stacks)]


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
                    "volume, or remove one of them"
                )


def _databases(service: Service) -> set[tuple[str, PurePosixPath]]:
    """Returns the volume of a database server's data, with the path in that volume; nothing for
    other services."""
    if not (service.started_replicas and wants_one_writer(service)):
        return set()
    places: set[tuple[str, PurePosixPath]] = set()
    for folder in map(_normalized, _data_folders(service)):
        above = (one for one in service.mounts if folder.is_relative_to(_normalized(one.target)))
        mount = max(above, key=lambda one: _normalized(one.target), default=None)
        if mount and mount.source in service.pinned_volumes and not mount.read_only:
            inner = folder.relative_to(_normalized(mount.target))
            places.add((mount.source, _normalized(mount.volume_subpath) / inner))
    return places


def _data_folders(service: Service) -> list[str]:
    """Returns the folders of its container in which a database server may keep its data."""
    name = untagged(service.image).rpartition("/")[2]
    if name not in _SERVERS or service.entrypoint:
        return []
    programs, option, default = _SERVERS[name]
    command = service.command or programs[:1]
    if command[0] not in programs and not command[0].startswith("-"):
        return []
    words = [part for word in command for part in word.split("=", 1)]
    if named := [value for word, value in pairwise(words) if word == option]:
        return named[-1:]
    return _postgres_folders(service, default) if name == "postgres" else [default]


def _postgres_folders(service: Service, default: str) -> list[str]:
    if folder := service.environment.get("PGDATA"):
        return [folder]
    major = re.match(r":(\d+)", service.image.removeprefix(untagged(service.image)))
    number = int(major[1]) if major else _FIRST_WITH_OWN_FOLDER
    own = f"/var/lib/postgresql/{number}/docker"
    if not major:
        # A digest, or a tag such as `latest`, may stand for either kind of image.
        return [default, own]
    return [own if number >= _FIRST_WITH_OWN_FOLDER else default]


def _normalized(path: str) -> PurePosixPath:
    return PurePosixPath(posixpath.normpath(f"/{path.lstrip('/')}"))


def _runs_two_tasks(service: Service) -> bool:
    # A mistake in the file must not keep its owner from stopping the service.
    is_off = service.stopped or (service.mode != "global" and not service.replicas)
    return needs_guard(service) and tasks_overlap(service) and not is_off


def _shared_data(service: Service, spec: StackSpec) -> list[str]:
    """Returns the service's written data, with a mounted folder under its path in the file."""
    paths = {folder.volume: folder.path for folder in spec.data_folders}
    code = {folder.volume for folder in spec.data_folders if may_be_only_read(folder, spec)}
    return [
        paths.get(source, source)
        for source in storage.writable_sources(service)
        if source not in code and not storage.is_name_of_one_task(source)
    ]


def _refusal(stack: str, service: Service, data: list[str]) -> str:
    policies = {"update_config": service.update, "rollback_config": service.rollback}
    first = [key for key, policy in policies.items() if policy.order == "start-first"]
    asked = [f"{key}.order: start-first" for key in first]
    remedies = [f"{key}.order: stop-first" for key in first]
    if storage.shares_a_phone(service):
        asked.append(f"replicas: {service.replicas}")
        remedies.append(
            "replicas: 1 (or placement.max_replicas_per_node: 1, for separate data on each phone)"
        )
    return (
        f"stacks.{stack}: services.{service.name}.deploy: with {' and '.join(asked)}, two tasks "
        f"can write to {', '.join(data)} at the same time, also after a wifi drop. That destroys a "
        f"database. Write {' and '.join(remedies)}; or add :ro to a mount that is only read; or, "
        f'if the service is made for this, write {ONE_WRITER_LABEL}: "false" under deploy.labels'
    )
