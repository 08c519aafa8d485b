"""A request that has timed out leaves no traceback behind."""

import sys
from unittest.mock import Mock

import paramiko
import pytest

from components.remote.channels import open_session


def test_an_unanswered_read_is_collected_silently_in_any_order(monkeypatch):
    printed = []
    monkeypatch.setattr(sys, "unraisablehook", lambda report: printed.append(str(report.exc_value)))
    channel = open_session(Mock(open_session=lambda timeout: paramiko.Channel(1)), 1)
    channel.settimeout(0)
    reader = channel.makefile("rb")
    with pytest.raises(TimeoutError):
        reader.readline()
    # In a reference cycle, the garbage collector may close the file's buffer before the file.
    reader._wbuffer.close()
    del reader
    assert printed == []
