"""A download that several threads can read while it is still in progress."""

import os
import tempfile
from collections.abc import Iterator
from threading import Condition

from components.base.errors import CloudletError

_BLOCK = 65536


class BrokenDownloadError(CloudletError):
    """The download failed, so the data read so far is incomplete."""


class SharedDownload:
    """A download that threads can read while it runs, in a temporary file until :meth:`close`.

    One thread writes and then calls :meth:`end`. Each reader gets everything from the beginning.
    """

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile()  # noqa: SIM115  (close does it)
        self._changed = Condition()
        self.size = 0
        self._ended = False
        self._is_whole = False

    def write(self, data: bytes) -> int:
        self._file.write(data)
        self._file.flush()
        with self._changed:
            self.size += len(data)
            self._changed.notify_all()
        return len(data)

    def end(self, *, is_whole: bool) -> None:
        """Signals the end of the data to all readers. Only the first call counts."""
        with self._changed:
            self._is_whole = self._is_whole or (is_whole and not self._ended)
            self._ended = True
            self._changed.notify_all()

    def read(self) -> Iterator[bytes]:
        """Yields the data from the beginning, as it arrives. Raises BrokenDownloadError."""
        offset = 0
        while True:
            size, ended = self._more_than(offset)
            if ended and not self._is_whole:
                raise BrokenDownloadError
            while offset < size:
                data = os.pread(self._file.fileno(), min(_BLOCK, size - offset), offset)
                offset += len(data)
                yield data
            if ended:
                return

    def _more_than(self, offset: int) -> tuple[int, bool]:
        """Waits for data after ``offset``. Returns the size so far, and whether it is final."""
        with self._changed:
            self._changed.wait_for(lambda: self._ended or self.size > offset)
            return self.size, self._ended

    def close(self) -> None:
        self._file.close()
