"""Creates the Pulumi resources that tie each volume to a phone and schedule its backups.

One resource chooses the phones for the volumes of all stacks, before any member of the swarm
changes.
"""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, cast

import pulumi

from components.compose import StackSpec
from components.compose.secret_marks import marked_values
from components.config.resolving import default_backup
from components.dynamic import aliases
from components.images.versions.image_facts import Registries
from components.images.versions.lock_file import LockFile
from components.placement.groups import VolumeGroup, folder_groups, volume_groups
from components.project import run_limit
from components.pulumi_compat import without_source_positions
from components.services.stack_order import StackOrder
from components.state import identities
from components.state.records import Record, Records, Saved
from components.state.storage import DeployedFolderLabels, DeployedVolumeLabels, DeployedVolumes

from . import left_volumes
from .backups import swarm_backups
from .backups.backup_destinations import commands, declared, expected
from .backups.scheduled_backups import CopiesArgs
from .backups.swarm_backups import Backups
from .cluster import Cluster
from .failover import swarm_failover
from .gates import Gate, GatedStack, Gates, Homes
from .volumes.folder_labels import FolderLabels
from .volumes.inventory import PhoneProps, node_of
from .volumes.volume_homes import Volumes
from .volumes.volume_labels import VolumeLabels


@dataclass(frozen=True, kw_only=True)
class StorageArgs:
    """The arguments of :class:`Storage`. A lab's config file sets them."""

    prefix: str | None = None
    """Begins the names of the resources; by default, the swarm's name and a dash."""
    plan: StackOrder | None = None
    """The stacks that are known in advance, and their order."""
    lock: LockFile = field(default_factory=LockFile)
    """The stacks' locked versions and updates."""
    registries: Registries = field(default_factory=Registries)
    """Where to read the build date of an image whose tag does not show whether it is older."""
    backup: Mapping[str, CopiesArgs] = frozendict()
    """Each phone's settings for scheduled backups, if any."""
    backup_is_default: bool = False
    """Backups begin only when the swarm has a volume. ``backup`` may then be empty, for the
    default settings."""
    stores: Mapping[str, int] = frozendict()
    """The size in MB of each failover stack's btrfs disk image."""
    ssh_places: Mapping[str, str] = frozendict()
    """The phones' SSH endpoints as ``known_hosts`` has them, for backups and failover."""


class Storage:
    """The volumes of one swarm's stacks. Its resources are children of ``parent``, which is the
    swarm's own parent: as children of the swarm, they could not depend on it."""

    def __init__(
        self, name: str, swarm: Cluster, args: StorageArgs, parent: pulumi.Resource | None
    ) -> None:
        self._prefix = f"{name}-" if args.prefix is None else args.prefix
        self._swarm, self._args, self._parent = swarm, args, parent
        self.registries = args.registries
        self._specs: dict[str, StackSpec] = {}
        self._folder_labels: list[FolderLabels] = []
        self.homes = asyncio.ensure_future(self._create())
        self.gates = Gates(swarm, args.plan or StackOrder(), args.lock, self.homes, args.registries)

    def add(
        self, stack: GatedStack, spec: StackSpec
    ) -> tuple[pulumi.Output[pulumi.Resource], Gate | None]:
        """Registers a stack. Returns the resource that labels its volumes' phones, and its gate."""
        self._specs[spec.name], self.gates.stacks[spec.name] = spec, stack

        async def labels() -> pulumi.Resource:
            homes = await self.homes
            return homes.labels if homes else next(iter(self._folder_labels), self._swarm.end)

        return pulumi.Output.from_input(labels()), self.gates.add(spec)

    def add_waiting(self, stack: GatedStack, spec: StackSpec) -> None:
        """Registers a stack that a limited run leaves as it is."""
        self.gates.stacks[spec.name] = stack
        self.gates.know(spec)
        # Otherwise a pending first volume would declare resources whose creation is skipped.
        if run_limit.current().changes_storage:
            self._specs[spec.name] = spec

    async def _create(self) -> Homes | None:
        await self._swarm.stacks.complete
        if not self._swarm.stacks.may_lack_stacks:
            name, swarm_id = f"{self._prefix}volumes", self._swarm.access.swarm_id
            left_volumes.warn(name, self._parent, swarm_id, self._swarm.stacks.specs.values())
        is_unneeded = self._args.backup_is_default and not await swarm_backups.are_needed(
            self._swarm, self._specs
        )
        with without_source_positions():
            scheduled = Backups() if is_unneeded else self._backups()
            self.gates.folders.backups = scheduled.copies
            self._folder_labels = self._label_folders()
            if not (groups := self._groups()):
                return None
            volumes = self._volumes(groups, scheduled)
            return Homes(volumes, self._labels(groups, volumes))

    def _groups(self) -> list[VolumeGroup]:
        groups = volume_groups(self._specs.values(), protected=self._args.stores)
        if not (limit := run_limit.current()).changes_storage:
            return groups
        recorded = (VolumeGroup(**fields) for fields in limit.volume_groups)
        return sorted(
            [
                *(group for group in groups if not limit.waits(group.stack)),
                *(group for group in recorded if limit.waits(group.stack)),
            ],
            key=lambda group: group.stack,
        )

    def _after(self, *resources: pulumi.Resource) -> pulumi.ResourceOptions:
        return pulumi.ResourceOptions(parent=self._parent, depends_on=[*resources])

    def _following_swarm(self, kind: type[Record], name: str) -> pulumi.ResourceOptions:
        """Returns an alias for a sibling of the swarm, which does not inherit the swarm's."""

        async def find(saved: Saved) -> Records:
            swarm_id = await pulumi.Output.from_input(self._swarm.access.swarm_id).future()
            return identities.in_swarm(saved, kind, swarm_id)

        return aliases.from_state(kind, name, self._parent, find)

    def _phone_props(self) -> list[dict[str, Any]]:
        phones = self._swarm.phones
        return [
            {
                "host": phones[node["name"]].host,
                "address": phones[node["name"]].address,
                **{key: node[key] for key in ("name", "role", "labels", "availability")},
            }
            for node in sorted(self._swarm.nodes, key=lambda node: node["name"])
        ]

    def _label_folders(self) -> list[FolderLabels]:
        swarm, name = self._swarm, f"{self._prefix}folder-labels"
        if not (groups := folder_groups(self._specs.values())):
            return []
        paths = " ".join(path for group in groups for path in group.folders)
        secrets = {
            secret
            for spec in self._specs.values()
            for secret in (*spec.secret_values, *marked_values(spec.services.values(), "volumes"))
            if secret and secret in paths
        }
        return [
            FolderLabels(
                name,
                phones=self._phone_props(),
                groups=groups,
                nodes=[swarm.node_ids[phone] for phone in sorted(swarm.node_ids)],
                secrets=secrets,
                access=swarm.access,
                opts=self._after(swarm.component).merge(
                    self._following_swarm(DeployedFolderLabels, name)
                ),
            )
        ]

    def _volumes(self, groups: Sequence[VolumeGroup], scheduled: Backups) -> Volumes:
        phones = self._swarm.phones
        return Volumes(
            resource_name := f"{self._prefix}volumes",
            phones=self._phone_props(),
            groups=groups,
            copies=bool(scheduled.copies),
            away=scheduled.are_external,
            passwords=scheduled.lent,
            opts=self._after(*phones.values(), *scheduled.copies, *scheduled.passwords).merge(
                self._following_swarm(DeployedVolumes, resource_name)
            ),
        )

    def _labels(self, groups: Sequence[VolumeGroup], volumes: Volumes) -> VolumeLabels:
        swarm, args = self._swarm, self._args
        standbys = swarm_failover.make(swarm, volumes, groups, args.stores, args.ssh_places)
        # The record also has the volumes of removed stacks.
        used = {volume for group in groups for volume in group.volumes}
        return VolumeLabels(
            resource_name := f"{self._prefix}volume-labels",
            homes=volumes.settled_homes.apply(
                lambda homes: {key: homes[key] for key in homes if key in used}
            ),
            nodes=[swarm.node_ids[name] for name in sorted(swarm.node_ids)],
            users=sorted(service for group in groups for service in group.services),
            access=swarm.access,
            protected=sorted(name for group in groups if group.failover for name in group.volumes),
            opts=self._after(swarm.component, *standbys, *self._folder_labels).merge(
                self._following_swarm(DeployedVolumeLabels, resource_name)
            ),
        )

    def _backups(self) -> Backups:
        swarm, args = self._swarm, self._args
        settings, ssh_places = args.backup, args.ssh_places
        if args.backup_is_default and not settings:
            settings, ssh_places = swarm_backups.default_settings(swarm.phones, default_backup())
        if not settings:
            return Backups()
        planned = args.plan.order if args.plan else ()
        later = {name: spec for name, spec in self._specs.items() if name not in planned}
        nodes = {node["name"]: node_of(cast("PhoneProps", node)) for node in swarm.nodes}
        settings = {
            name: replace(
                own,
                commands=[*own.commands, *commands(later)],
                declared=declared(self._specs.values(), name),
                expected=expected(self._specs.values(), nodes[name], args.stores),
            )
            for name, own in settings.items()
        }
        return swarm_backups.make(swarm, settings, ssh_places, self._prefix, self._parent)
