"""An upgrade of cloudlet or of Python changes no folder's archive, whose bytes name its config."""

import gzip
from unittest.mock import Mock

from components.compose.folders import packing


def test_an_archive_is_compressed_as_by_earlier_releases():
    text = b"".join(b"line %d\n" % (number * number) for number in range(2000))
    entry = Mock(kind="file", link="", data=text, size=len(text), sent_mode=0o644)
    archive = packing.pack(Mock(), {"notes.txt": entry})
    assert archive == gzip.compress(gzip.decompress(archive), compresslevel=9, mtime=0)
