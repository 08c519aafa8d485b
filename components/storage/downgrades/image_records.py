"""Reads and writes the files on the phones that list the Docker images that ran on each volume."""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Any

from components.compose.identifiers import FOLDERS_LABEL
from components.compose.storage import folders_constraint, home_constraint
from components.images.versions import image_facts
from components.images.versions.image_facts import Registries
from components.remote.engine_api import Engine, engine
from components.remote.logins import connect
from components.remote.parallel import query_all, query_reachable
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import name_of, nodes_by_id
from components.remote.swarm_objects import ServiceSpec
from components.run import RunLock, shared
from components.storage.folders import folder_record
from components.storage.volumes import contents, in_swarm, on_phones
from components.storage.volumes.scan_model import MOVED

from . import downgrade_inputs, image_history, version_check
from .abandoned import Lookups
from .data_paths import DataPath
from .image_history import OTHER_DATA, ImageRecord
from .listings import Listing, Listings
from .version_model import DeployedService, Downgrade, PlannedService, VersionVerdict, VolumeState

SCRIPT = "image_record.sh"
_NODE_ID = re.compile("[0-9a-z]{25}")


@dataclass(frozen=True, kw_only=True)
class SwarmView:
    """A snapshot of the swarm, for detecting image downgrades. ``homes`` has the phones that store
    each volume. The ``managers`` record which images ran on other data, such as bind mounts or NFS.
    Phones that are ``down`` are not contacted, because each would cost a timeout. ``aliases``
    has the phones' names by their node ids and hostnames."""

    homes: Mapping[str, Sequence[str]]
    specs: Sequence[ServiceSpec] = ()
    deployed: Sequence[DeployedService] = ()
    managers: Sequence[str] = ()
    down: Collection[str] = ()
    aliases: Mapping[str, str] = frozendict()


def view_of(manager: Engine) -> SwarmView:
    """Reads the nodes, services and volume labels that the downgrade check needs."""
    nodes = nodes_by_id(manager).values()
    # A phone that has rejoined also has its old node.
    alive = [node for node in nodes if node["Status"]["State"] != "down"]
    specs = [service["Spec"] for service in manager.get("/services")]
    homes, folders = in_swarm.homes(manager), in_swarm.homes(manager, FOLDERS_LABEL)
    pins = {home_constraint(volume): phones for volume, phones in homes.items()}
    pins |= {folders_constraint(service): phones for service, phones in folders.items()}
    return SwarmView(
        homes=homes,
        specs=specs,
        deployed=downgrade_inputs.deployed(specs, pins),
        aliases={
            alias.lower(): name_of(node)
            for node in nodes
            for alias in (node["ID"], node.get("Description", {}).get("Hostname", ""))
            if alias
        },
        managers=sorted(name_of(node) for node in alive if node["Spec"]["Role"] == "manager"),
        down={*map(name_of, nodes)} - {*map(name_of, alive)},
    )


class LabRecords:
    """A cache of the volumes' image histories. It reads each phone once; not thread-safe."""

    def __init__(
        self, hosts: Mapping[str, Host], view: SwarmView, registries: Registries | None = None
    ) -> None:
        self.view, self._registries, self._phones = view, registries, [*hosts]
        self._hosts = {name: host for name, host in hosts.items() if name not in view.down}
        self._read: dict[str, dict[str, VolumeState]] = {}

    def check(self, planned: Sequence[PlannedService], declared: Collection[str]) -> VersionVerdict:
        volumes = self.volumes({name for service in planned for name in service.mounts})
        entered = [volume for name, volume in volumes.items() if not _has_users(name, self.view)]
        if any(volume.is_empty for volume in entered) or _changes_paths(planned, self.view):
            # A service's previous volume may be on any phone.
            self._read_phones(self._hosts)
            others = {
                name for states in self._read.values() for name in states if MOVED not in name
            }
            volumes = self.volumes({*others, *self.view.homes}) | volumes
        elif entered:
            used = [name for name in self.view.homes if _has_users(name, self.view)]
            volumes = self.volumes(used) | volumes
        deployed, pulled = (
            self.view.deployed,
            [service for service in planned if not service.is_built],
        )
        written = {
            name for service in planned for name in service.mounts if not volumes[name].is_empty
        }
        records = [version_check.observe(name, volumes[name].record, deployed) for name in written]
        images = version_check.undecided(pulled, records)
        facts = image_facts.look_up(images, self._hosts, self._registries)
        lookups = Lookups(
            has_files=self._has_files,
            declared_by=self._declared_by,
            listed=cache(self._listed),
            phone_named=self._phone_named,
        )
        return version_check.check(planned, deployed, volumes, declared, facts, lookups)

    def expect(self, planned: Sequence[PlannedService]) -> None:
        """Counts the ``planned`` images as deployed. Otherwise the check of a second stack on
        their volume would take the images that still run for a rollback."""
        images = {service.service: service.image for service in planned if service.image}
        deployed = [
            replace(service, image=images.get(service.service, service.image))
            for service in self.view.deployed
        ]
        self.view = replace(self.view, deployed=deployed)

    def volumes(self, names: Collection[str]) -> dict[str, VolumeState]:
        self._read_phones(phone for name in names for phone in self._holders(name))
        return {name: self._volume(name) for name in names}

    def store(self, records: Mapping[str, ImageRecord]) -> None:
        """Writes each volume's image history to its phones if it has changed. Raises PhoneError."""
        for phone, states in self._read.items():
            changed = {
                name: replace(states.get(name, VolumeState()), record=record)
                for name, record in records.items()
                if phone in self._holders(name) and (name in states or name.startswith(OTHER_DATA))
                if states.get(name, VolumeState()).record != record
            }
            if changed:
                texts = {name: image_history.dump(state.record) for name, state in changed.items()}
                write(self._hosts[phone], texts)
                states.update(changed)

    def _has_files(self, volume: str, subpath: str) -> bool | None:
        ask = partial(contents.has_written_files, volume=volume, subpath=subpath)
        holders = self._holders(volume)
        answers = self._ask(ask, holders)
        return any(answers) or (False if len(answers) == len(holders) else None)

    def _phone_named(self, name: str) -> str:
        if name in self._phones:
            return name
        # Each swarm has new node ids, so one from before `down` may have been any phone's.
        return self.view.aliases.get(name, "" if _NODE_ID.fullmatch(name) else name)

    def _listed(self, path: DataPath) -> Listings:
        phones = self._holders(path.source)
        if path.folder:
            phones = [phone for phone in self._phones if path.phone in ("", phone)]
        ask = partial(contents.listing, source=path.folder or path.source, subpath=path.subpath)
        hosts = {phone: self._hosts[phone] for phone in phones if phone in self._hosts}
        found: dict[str, Listing | None] = dict.fromkeys(phones)
        for phone, answer in query_all(ask, hosts).items():
            if answer is None:
                del found[phone]
            elif not isinstance(answer, PhoneError):
                found[phone] = answer
        return found

    def _declared_by(self, image: str, volume: str) -> list[str] | None:
        def ask(host: Host) -> list[str]:
            with engine(host) as client:
                config: dict[str, Any] = client.get(f"/images/{image}/json").get("Config") or {}
            return [*(config.get("Volumes") or ())]

        return next(iter(self._ask(ask, self._holders(volume) or self._hosts)), None)

    def _ask[T](self, ask: Callable[[Host], T], phones: Iterable[str]) -> list[T]:
        """Returns the answers of those phones that give one."""
        hosts = {phone: self._hosts[phone] for phone in phones if phone in self._hosts}
        return [one for one in query_all(ask, hosts).values() if not isinstance(one, PhoneError)]

    def _holders(self, name: str) -> Sequence[str]:
        if name.startswith(OTHER_DATA):
            return self.view.managers
        # In a new swarm, only the volumes that are in use have a label.
        return self.view.homes.get(name) or [
            phone for phone, states in self._read.items() if name in states
        ]

    def _volume(self, name: str) -> VolumeState:
        holders = self._holders(name)
        if copies := [
            states[name] for phone in holders if name in (states := self._read.get(phone, {}))
        ]:
            best = max(copies, key=lambda copy: (not copy.is_empty, bool(copy.record)))
            # A volume keeps its label until the swarm ends.
            is_retired = name in self.view.homes and not _has_users(name, self.view)
            return replace(best, is_retired=is_retired)
        if name.startswith(OTHER_DATA):
            return VolumeState()
        return VolumeState(is_reachable=False) if holders else VolumeState(is_empty=True)

    def _read_phones(self, phones: Iterable[str]) -> None:
        asked = sorted({*phones} & self._hosts.keys() - self._read.keys())
        self._read |= query_reachable(read, {phone: self._hosts[phone] for phone in asked})
        for phone in {*asked} - self._read.keys():
            del self._hosts[phone]


def record_deployed(manager: Engine, hosts: Mapping[str, Host]) -> None:
    """Adds the currently deployed images to the volumes' image histories, and marks those of
    retired volumes. Call it before services are removed or their volumes are backed up. Raises
    PhoneError."""
    view = view_of(manager)
    records = LabRecords(hosts, view)
    names = {*view.homes, *(OTHER_DATA + service.stack for service in view.deployed)}
    volumes = records.volumes(names)
    observed = {
        name: version_check.observe(name, volume.record, view.deployed)
        for name, volume in volumes.items()
        # Only `up` knows which stacks have unpinned data.
        if _has_users(name, view) and (volume.record or name in view.homes)
    }
    # Their node labels, which show this, end with the swarm.
    retired = {
        name: image_history.as_retired(volume.record)
        for name, volume in volumes.items()
        if volume.is_retired
    }
    # When the data is used again, neither a phone nor a registry may still have these images.
    images = {
        service.image for name in observed for service in version_check.users(name, view.deployed)
    }
    alive = {name: host for name, host in hosts.items() if name not in view.down}
    facts = image_facts.look_up(images - image_history.facts_in(observed.values()).keys(), alive)
    records.store(
        retired
        | {name: image_history.with_facts(record, facts) for name, record in observed.items()}
    )


def older_than(
    volume: str, record: ImageRecord, deployed: Sequence[DeployedService], hosts: Mapping[str, Host]
) -> list[Downgrade]:
    """Calls :func:`version_check.older_than` with the facts of the images that ``hosts`` have."""
    images = version_check.undecided(version_check.users(volume, deployed), [record])
    return version_check.older_than(volume, record, deployed, image_facts.look_up(images, hosts))


def record_or_warn(manager: Engine, hosts: Mapping[str, Host], echo: Callable[[str], None]) -> None:
    """Adds the deployed images to the volumes' image histories. A failure is only a warning, so
    that a full disk does not stop the caller from removing services or making a backup."""
    try:
        record_deployed(manager, hosts)
    except PhoneError as error:
        echo(f"warning: the running images are not recorded with their data: {error}")


def read(host: Host) -> dict[str, VolumeState]:
    """Returns the image history of each volume on a phone. This includes the old data that cloudlet
    kept as ``NAME.moved-<time>`` when it moved or replaced a volume."""
    return {
        name: VolumeState(record=image_history.parse(text), is_empty=content == "empty")
        for name, content, text in _list(host)
    }


def read_text(host: Host, volume: str) -> str:
    """Returns the volume's image history as stored on the phone; empty if there is none."""
    return next((text for name, _, text in _list(host) if name == volume), "")


def write(host: Host, histories: Mapping[str, str]) -> None:
    """Stores each volume's serialized image history, and keeps the role of its folder."""

    def with_history(volume: str, stored: str) -> str:
        return folder_record.with_folder(histories[volume], folder_record.parse(stored))

    _edit(host, histories, with_history)


def write_folder(host: Host, volume: str, folder: folder_record.FolderRecord) -> None:
    """Stores the role of the volume's folder beside its image history."""
    _edit(host, [volume], lambda _, stored: folder_record.with_folder(stored, folder))


class _Editing(RunLock):
    """Stacks are deployed in parallel, and may edit different keys of one volume's record."""


def _edit(host: Host, volumes: Iterable[str], change: Callable[[str, str], str]) -> None:
    with shared(_Editing), connect(host) as session:
        # An import or a restore may have replaced a record since the caller has read it.
        stored = {name: text for name, _, text in _rows(run_script(session, SCRIPT, "list"))}
        lines = "\n".join(f"{name} {change(name, stored.get(name, ''))}" for name in volumes)
        # An image name may contain a secret, so it must not be on the command line.
        run_script(session, SCRIPT, "write", settings={"RECORDS": lines})


def _changes_paths(planned: Sequence[PlannedService], view: SwarmView) -> bool:
    """Whether a service is not deployed, or no longer gets the data that it has at some path."""
    last = {service.service: service.paths for service in view.deployed}
    return any(
        service.service not in last
        or any(path.is_data and path not in service.paths for path in last[service.service])
        for service in planned
        if service.image
    )


def _has_users(volume: str, view: SwarmView) -> bool:
    return any(volume in service.mounts for service in view.deployed)


def _list(host: Host) -> list[list[str]]:
    return _rows(on_phones.run(host, SCRIPT, "list"))


def _rows(printed: str) -> list[list[str]]:
    return [line.split(" ", 2) for line in printed.split("\n") if line]
