"""Mirrors folders within what this computer's receipts and the user's consent allow."""

import hashlib
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from components.compose.folders.bytecode import is_bytecode
from components.compose.folders.data_folders import DataFolder, FolderRole, Versions
from components.remote.ssh import Session

from . import kept_files, source, unsent_edits
from .kept_files import Kept, KeptBecause, Receipt
from .mirror import Counter, Files, MirrorEdit, MirrorTransfer, fingerprint
from .mirror_plan import Obstacle, dump_list
from .receipts import Receipts
from .steps import VolumeFacts, VolumeImportState


@dataclass(frozen=True, kw_only=True)
class Consent:
    """What the user allows. ``agreed`` has the questions that got a yes, and ``pruned`` the volumes
    that must become like their folders."""

    yes: bool = False
    may_ask: bool = False
    agreed: str = ""
    pruned: Collection[str] = ()


def forecasts(folders: Iterable[DataFolder], receipts: Receipts) -> Iterator[str]:
    """Yields the plan's line for each deployed mirror that differs from its folder."""
    for folder in folders:
        if folder.role is FolderRole.MIRROR and folder.last_mark and folder.list_files:
            last = receipts.read(folder, min(receipts.phones(folder.volume), default=""))
            if line := kept_files.forecast(folder, last, kept_files.versions(folder.list_files())):
                yield line


class Mirror:
    """A folder and its volume during one `up`. ``phone`` is set if each phone has its own copy."""

    def __init__(
        self, folder: DataFolder, receipts: Receipts, consent: Consent, phone: str = ""
    ) -> None:
        self.folder, self._receipts, self._consent, self._phone = folder, receipts, consent, phone
        self._receipt = receipts.read(folder, phone)
        self._files: Files = folder.list_files() if folder.list_files else {}
        self._transfer_warnings: list[str] = []

    @cached_property
    def _now(self) -> Mapping[str, list[str]]:
        return kept_files.versions(self._files)

    @property
    def kept(self) -> Kept:
        return self._receipt.kept

    def is_due(self, facts: VolumeFacts | None = None) -> bool:
        """Returns whether a transfer may change something; without ``facts``, by the receipt."""
        consent, last = self._consent, self._receipt
        if self.folder.is_edited or self.folder.volume in consent.pruned:
            return True
        if KeptBecause.MANY in last.kept.values():
            return True
        if facts is None:
            return bool(last.kept) or not last.done or last.had != self._now
        return (last.restore, last.done) != (facts.restore, fingerprint(self._files, facts.listed))

    def leave_to_filler(self, facts: VolumeFacts) -> bool:
        """Returns whether the filler brings all files, as into a new volume, or has brought them
        before this computer's first `up`. It then records the files."""
        listed = hashlib.sha256(dump_list(self._now)).hexdigest()
        is_new = facts.contents in (VolumeImportState.EMPTY, VolumeImportState.UNKNOWN)
        is_filled = facts.listed == listed and not (self._receipt.had or self.folder.is_edited)
        if is_left := (is_new or is_filled) and self.folder.has_filler and not self.folder.source:
            done = fingerprint(self._files, listed)
            self._store(Receipt(had=self._now, restore=facts.restore, done=done))
        return is_left

    def prepare(self, session: Session, facts: VolumeFacts, *, adopts: bool) -> str:
        """Plans the transfer. Returns a question if the user must answer before :meth:`run`."""
        self._transfer = MirrorTransfer(session, self.folder, self._files, adopts=adopts)
        had = self._had(facts)
        kept = self._kept_without_consent(facts, had, adopts=adopts)

        # The other reasons get no question, only a warning.
        asked_reason = KeptBecause.WRITTEN if adopts else KeptBecause.MANY
        doubtful = {path: why for path, why in kept.items() if why is asked_reason}
        question = kept_files.question(self.folder, doubtful) if doubtful else ""
        given_up: Kept = {}
        if self.folder.volume in self._consent.pruned:
            given_up = kept
        elif self._consent.yes or question in self._consent.agreed:
            given_up = doubtful

        self._plan = self._transfer.plan(
            spared=[path for path in kept if path not in given_up],
            forced=[path for path, why in given_up.items() if why is KeptBecause.WRITTEN],
        )
        self._record_start(facts, had, kept)
        return question if self._consent.may_ask and not given_up else ""

    def _had(self, facts: VolumeFacts) -> Versions:
        """Returns the files that this computer has deployed, and so may remove."""
        last = self._receipt
        if last.restore != facts.restore:
            # A restore has replaced them since.
            return {}
        if facts.is_kept:
            # A rollback brings the removed files back, and stops the filler.
            return {**last.removed, **last.had}
        return last.had

    def _kept_without_consent(self, facts: VolumeFacts, had: Versions, *, adopts: bool) -> Kept:
        """Returns the files that the transfer would remove or replace, but may not unasked. If a
        file has several reasons, the last one counts."""
        folder, comparison = self.folder, self._transfer.comparison
        reasons = kept_files.of_missing(comparison, had)
        if not folder.is_written:
            reasons.update(kept_files.of_read_only_databases(comparison, had))
        reasons.update(
            kept_files.of_unedited(
                self._now, self._receipt, facts.restore, is_edited=folder.is_edited
            )
        )
        if adopts and folder.is_written:
            local_files = source.survey(folder).files
            seconds = {name: file.modified // 10**9 for name, file in local_files.items()}
            reasons.update(kept_files.written_since(comparison, facts.imported, seconds))
        would_change = self._transfer.plan(spared=reasons).spared
        return {path: reasons[path] for path in would_change}

    def _record_start(self, facts: VolumeFacts, had: Versions, kept: Kept) -> None:
        """Records each file's old and new version, since an interrupted transfer leaves either."""
        versions = dict(had)
        for path, checksums in self._now.items():
            versions[path] = sorted({*checksums, *had.get(path, ())})
        unsent = self._unsent()
        self._store(Receipt(had=versions, restore=facts.restore, kept=kept, unsent=unsent))

    def _unsent(self) -> dict[str, str]:
        """Returns the edits that this transfer or an earlier one leaves out, because a service
        has changed the same file. The volume's list does not show the earlier ones."""
        last = self._receipt
        paths = [path for path, why in self._plan.kept.items() if why is Obstacle.CHANGED]
        decided_anew = {*self._transfer.comparison.suspects(), *self._plan.sent}
        for path in last.unsent:
            is_same_edit = path in self._now and self._now[path] == last.had.get(path)
            if is_same_edit and path not in decided_anew:
                paths.append(path)
        return {path: unsent_edits.local_file(self.folder, path) for path in paths}

    def run(self, echo: Callable[[str], object], progress: Callable[[int], Counter]) -> MirrorEdit:
        done, last = self._transfer.run(self._plan, echo, progress, self._phone), self._receipt
        self._transfer_warnings = self._warnings_given_once(last.had)
        kept = {path: last.kept[path] for path in self._plan.spared}
        owed = {path: last.had[path] for path, why in kept.items() if why is KeptBecause.MANY}
        removed = {
            path: last.had[path]
            for path in self._plan.set_aside
            if path in last.had and path not in self._now
        }
        self._store(replace(last, had={**self._now, **owed}, kept=kept, done=done, removed=removed))
        return self._transfer.edit

    def warnings(self) -> list[str]:
        """Returns a line for each way in which the volume stays unlike the folder."""
        lines = [kept_files.warning(self.folder, self.kept)] if self.kept else []
        unsent = dict.fromkeys(self._receipt.unsent, Obstacle.CHANGED)
        lines += unsent_edits.of_edits(self.folder, unsent, self._phone)
        return [*lines, *self._transfer_warnings]

    def _warnings_given_once(self, had: Versions) -> list[str]:
        """Names what the receipt does not remember, since it may be right that it stays so: a
        database on the phone soon differs from any on this computer."""
        edits: dict[str, Obstacle] = {}
        deletions: dict[str, Obstacle] = {}
        for path, obstacle in self._transfer.obstacles(self._plan).items():
            if path in self._receipt.unsent:
                continue
            if path in self._files:
                edits[path] = obstacle
            elif path in had and not is_bytecode(path):
                deletions[path] = obstacle
        return [
            *unsent_edits.of_edits(self.folder, edits, self._phone),
            *unsent_edits.of_deletions(self.folder, deletions),
        ]

    def _store(self, receipt: Receipt) -> None:
        self._receipts.write(self.folder, receipt, self._phone)
        self._receipt = receipt
