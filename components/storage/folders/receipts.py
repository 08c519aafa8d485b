"""Stores on this computer which files of each mirrored folder it had at its last `up`.

Git, backups and Pulumi's state cannot hold this, because they reach computers with other files.
"""

import json
import shutil
from dataclasses import replace
from pathlib import Path

from components.base import atomic_file
from components.compose.folders.data_folders import DataFolder
from components.project import ignored_folders

from .kept_files import KeptBecause, Receipt


class Receipts:
    """The receipts of one lab. ``phone`` is for a volume of which each phone has its own copy."""

    def __init__(self, root: Path, lab: str) -> None:
        self._folder = root / ".cloudlet" / "mirrors" / lab

    def read(self, folder: DataFolder, phone: str = "") -> Receipt:
        """Returns the folder's receipt. A missing or damaged one is empty, and removes nothing."""
        receipt = self.of_volume(folder.volume, phone)
        return receipt if receipt.origin and receipt.origin == self._origin(folder) else Receipt()

    def of_own(self, volume: str) -> Receipt:
        """Works like :meth:`read`, before the volume's folder is known."""
        receipt = self.of_volume(volume)
        is_own = receipt.origin and receipt.origin.startswith(f"{self._folder.stat().st_ino} ")
        return receipt if is_own else Receipt()

    def of_volume(self, volume: str, phone: str = "") -> Receipt:
        try:
            receipt = Receipt(**json.loads(self._file(volume, phone).read_bytes()))
            kept = {path: KeptBecause(why) for path, why in receipt.kept.items()}
            return replace(receipt, had={**receipt.had}, kept=kept, unsent={**receipt.unsent})
        except AttributeError, OSError, RecursionError, TypeError, ValueError:
            return Receipt()

    def phones(self, volume: str) -> list[str]:
        """Returns the ``phone`` of each receipt for the volume."""
        names = (file.stem.partition("@") for file in self._folder.glob("*.json"))
        return sorted(phone for name, _, phone in names if name == volume)

    def write(self, folder: DataFolder, receipt: Receipt, phone: str = "") -> None:
        """Raises OSError."""
        ignored_folders.make_generated(self._folder)
        self._save(folder.volume, phone, replace(receipt, origin=self._origin(folder)))

    def note_upload(self, volume: str, phone: str, source: Path, target: str) -> None:
        """Ends the warnings about those unsent edits that `cp` has now copied from ``source`` to
        the volume's path ``target``. Raises OSError."""
        for own_phone in ("", phone):
            receipt = self.of_volume(volume, own_phone)
            unsent = dict(receipt.unsent)
            for path, file in receipt.unsent.items():
                is_in_source = Path(file).resolve().is_relative_to(source.resolve())
                if is_in_source and Path(path).is_relative_to(target):
                    del unsent[path]
            if unsent != receipt.unsent:
                self._save(volume, own_phone, replace(receipt, unsent=unsent))

    def forget(self) -> None:
        shutil.rmtree(self._folder, ignore_errors=True)

    def _save(self, volume: str, phone: str, receipt: Receipt) -> None:
        atomic_file.write(self._file(volume, phone), json.dumps(vars(receipt)), mode=0o600)

    def _file(self, volume: str, phone: str) -> Path:
        return self._folder / f"{volume}@{phone}.json"

    def _origin(self, folder: DataFolder) -> str:
        # People copy .cloudlet to a new computer for its state. The copy has a different inode.
        return f"{self._folder.stat().st_ino} {folder.place}"
