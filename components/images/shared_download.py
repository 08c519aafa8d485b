"""A download that several readers follow while it comes in."""

import os
import tempfile
from collections.abc import Iterator
from threading import Condition

_BLOCK = 65536


class BrokenDownloadError(Exception):
    """The download failed, so what a reader has is incomplete."""


class SharedDownload:
    """Keeps the data in a temporary file until :meth:`close`.

    One thread writes and then calls :meth:`end`. Each reader gets everything from the beginning.
    """

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile()  # noqa: SIM115  (close does it)
        self._news = Condition()
        self.size = 0
        self._ended = False
        self._is_whole = False

    def write(self, data: bytes) -> int:
        self._file.write(data)
        self._file.flush()
        with self._news:
            self.size += len(data)
            self._news.notify_all()
        return len(data)

    def end(self, *, is_whole: bool) -> None:
        """Tells the readers that nothing more will come. Only the first call counts."""
        with self._news:
            self._is_whole = self._is_whole or (is_whole and not self._ended)
            self._ended = True
            self._news.notify_all()

    def read(self) -> Iterator[bytes]:
        """The data, as it comes in.

        Raises:
            BrokenDownloadError: the download failed.
        """
        place = 0
        while True:
            size, ended = self._more_than(place)
            if ended and not self._is_whole:
                raise BrokenDownloadError
            while place < size:
                data = os.pread(self._file.fileno(), min(_BLOCK, size - place), place)
                place += len(data)
                yield data
            if ended:
                return

    def _more_than(self, place: int) -> tuple[int, bool]:
        """Waits for data after ``place``. Returns how much there is, and whether that is all."""
        with self._news:
            self._news.wait_for(lambda: self._ended or self.size > place)
            return self.size, self._ended

    def close(self) -> None:
        self._file.close()
