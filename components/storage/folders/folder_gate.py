"""Checks the folders that a stack mounts, and copies them to the phones, before it starts."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import cached_property, partial
from typing import Any

import pulumi

from components.base.hook_threads import in_thread
from components.compose import StackSpec
from components.compose.folders.data_folders import DataFolder, FolderRole
from components.compose.secret_places import masked
from components.project import run_limit, run_options
from components.project.folder import lab_folder
from components.remote.ssh import Host
from components.storage.downgrades.downgrade_check import Ruling
from components.storage.in_program import logger, resolved

from . import releases, separate_files
from .importer import Importer, Manager
from .mirroring import Consent, forecasts
from .receipts import Receipts

# Returns the phones' SSH hosts, a function that connects to a manager, and each volume's phones.
Phones = Callable[[], Awaitable[tuple[dict[str, Host], Manager, dict[str, list[str]]]]]


class FolderGate:
    """The folders' part in the checks of ``gates.py``. ``specs`` has the stacks that are known."""

    def __init__(self, specs: Mapping[str, StackSpec], phones: Phones) -> None:
        self._specs, self._phones = specs, phones
        self.roles: dict[str, FolderRole] = {}
        """The role that each folder's volume has on its phone, once its stack has passed."""
        self.edits: Mapping[str, Any] = {}
        """What this `up` has changed in each mirrored folder's volume."""
        self.backups: Sequence[pulumi.CustomResource] = ()
        """The resources that let the phones read scheduled backups, once volumes have phones."""

    async def check_releases(self, spec: StackSpec) -> Ruling | None:
        """Refuses a new folder if it would leave files behind, or cannot be mounted."""
        receipts = _receipts()
        if first := _new_folders(spec):
            hosts, manager, _ = await self._phones()
            backups = self.backups if _released(spec) else ()
            await resolved({"backups": [backup.id for backup in backups]})
            check = partial(releases.check, has_backups=bool(backups))
            if refusal := await in_thread(check, first, hosts, manager, receipts):
                return Ruling(refusal=refusal)
        for folder in _released(spec):
            releases.record(folder, receipts)
        return None

    async def check_shared_files(self, spec: StackSpec) -> Ruling | None:
        """Refuses a file that would leave its own volume for that of its folder."""
        if sharing := _newly_sharing(spec):
            hosts, manager, _ = await self._phones()
            if refusal := await in_thread(separate_files.check, sharing, hosts, manager):
                return Ruling(refusal=refusal)
        return None

    async def bring(self, stack: str) -> Ruling:
        """Copies local folders into a stack's volumes, including those another stack defines."""
        volumes, limit = pinned_volumes(self._specs[stack]), run_limit.current()
        specs = [spec for spec in self._specs.values() if not limit.waits(spec.name)]
        folders = [
            folder for spec in specs for folder in spec.data_folders if folder.volume in volumes
        ]
        spread = _spread_mirrors(self._specs[stack])
        if not (folders or spread):
            return Ruling()
        importer, consent = await self._importer, self._consent()
        ruling = await in_thread(importer.bring, stack, folders, consent)
        self.roles |= importer.roles
        self.edits = importer.edits
        warnings = ruling.warnings
        if spread and not (ruling.refusal or ruling.question):
            ruling = await in_thread(importer.bring_to_all, stack, spread, consent)
            warnings += ruling.warnings
        for warning in warnings:
            pulumi.warn(warning)
        return ruling

    def _consent(self) -> Consent:
        options = run_options.current()
        # The stack of an update must not stay down for a question.
        return Consent(
            yes=options.may_remove_many,
            may_ask=bool(options.question_file) and not options.updating,
            agreed=options.agreed,
            pruned=run_options.pruned(),
        )

    @cached_property
    def _importer(self) -> asyncio.Future[Importer]:
        async def when_homes_are_labelled() -> Importer:
            echo, show = logger(), logger(is_status=True)
            return Importer(*await self._phones(), _receipts(), echo=echo, show=show)

        return asyncio.ensure_future(when_homes_are_labelled())


def has_work(spec: StackSpec) -> bool:
    """Returns whether the stack must wait for its folders, even if it has no volume with data."""
    return any(find(spec) for find in (_spread_mirrors, _released, _new_folders, _newly_sharing))


def announce(spec: StackSpec) -> None:
    """Prints, in a preview, what `up` would do with the stack's folders."""
    for line in masked(forecasts(spec.data_folders, _receipts()), [spec]):
        pulumi.info(line)


def _receipts() -> Receipts:
    return Receipts(lab_folder(), pulumi.get_stack())


def _spread_mirrors(spec: StackSpec) -> list[DataFolder]:
    """Returns the mirrored folders of which each phone has its own copy."""
    mirrors = (
        folder
        for folder in spec.data_folders
        if folder.role is FolderRole.MIRROR and folder.has_files
    )
    return [
        folder
        for folder in mirrors
        if folder.has_filler and folder.volume not in pinned_volumes(spec)
    ]


def _released(spec: StackSpec) -> list[DataFolder]:
    return [folder for folder in spec.data_folders if folder.role is FolderRole.RELEASE]


def _new_folders(spec: StackSpec) -> list[DataFolder]:
    return [folder for folder in spec.data_folders if folder.is_new]


def _newly_sharing(spec: StackSpec) -> list[DataFolder]:
    return [folder for folder in spec.data_folders if folder.newly_shared]


def pinned_volumes(spec: StackSpec) -> set[str]:
    """Returns the stack's volumes that have a primary phone."""
    return {volume for service in spec.services.values() for volume in service.pinned_volumes}
