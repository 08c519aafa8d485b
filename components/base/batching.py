"""Splits a transfer of files into batches, so that an interruption loses little work."""

from collections.abc import Iterator, Mapping
from typing import Protocol


class _HasSize(Protocol):
    @property
    def size(self) -> int: ...


def batches[File: _HasSize](
    files: Mapping[str, File], max_bytes: float, max_files: int
) -> Iterator[dict[str, File]]:
    """Yields ``files`` in order, in batches. A file over ``max_bytes`` gets its own batch."""
    batch: dict[str, File] = {}
    size = 0
    for path, file in files.items():
        if batch and (size + file.size > max_bytes or len(batch) >= max_files):
            yield batch
            batch, size = {}, 0
        batch[path] = file
        size += file.size
    if batch:
        yield batch
