"""Writes the files on which `python -m bench data` works."""

import os
from dataclasses import dataclass
from pathlib import Path

KINDS = ("large-random", "small-random", "large-text", "small-text", "photos", "empty")
_MEGABYTE = 1_000_000
_LARGE_FILES = 10
_PHOTO_MB = 4
_SMALL_BYTES = 4096
_SMALL_FILES_PER_MB = 50
_FILES_PER_FOLDER = 500
# Gives each byte one of four letters, so that gzip leaves about a third, as of a log or a database.
_LETTERS = b"acgt" * 64


@dataclass(frozen=True, kw_only=True)
class Sample:
    """Files of one of the KINDS. The ``size`` 1000 is 1 GB in 10 files, 1 GB in photos of 4 MB, or
    50,000 files of 4 kB."""

    kind: str
    size: int

    @property
    def files(self) -> int:
        if self.kind == "empty":
            return 0
        if self.kind == "photos":
            return self.size // _PHOTO_MB
        return _LARGE_FILES if self._is_large else self.size * _SMALL_FILES_PER_MB

    @property
    def _is_large(self) -> bool:
        return self.kind.startswith(("large", "photos"))

    def __str__(self) -> str:
        amount = f"{self.size} MB" if self._is_large else f"{self.files} files"
        return f"{self.kind}, {amount}"

    def write(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        for number in range(self.files):
            each = self.size * _MEGABYTE // self.files if self._is_large else _SMALL_BYTES
            file = folder / str(number // _FILES_PER_FOLDER) / str(number)
            file.parent.mkdir(parents=True, exist_ok=True)
            with file.open("wb") as opened:
                for start in range(0, each, _MEGABYTE):
                    piece = os.urandom(min(_MEGABYTE, each - start))
                    opened.write(piece.translate(_LETTERS) if "text" in self.kind else piece)
