"""A report that fails says why, and never shows its URL."""

import errno
import socket
import ssl
from http.client import BadStatusLine, InvalidURL, RemoteDisconnected
from unittest.mock import Mock
from urllib.error import URLError

import pytest

from cloudlet.operations.following import report
from cloudlet.operations.following.rounds import RoundResult
from components.project import offline

URL = "https://localhost/token"


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (URLError(socket.gaierror(socket.EAI_NONAME, URL)), "DNS"),
        (URLError(ssl.SSLCertVerificationError(1, URL)), "certificate"),
        (URLError(ssl.SSLError(1, URL)), "TLS"),
        (URLError(OSError(errno.ECONNREFUSED, URL)), "Connection refused"),
        (URLError(URL), "the connection has failed"),
        (TimeoutError(URL), "no answer within 10 s"),
        (RemoteDisconnected(URL), "no valid HTTP"),
        (BadStatusLine(URL), "no valid HTTP"),
        (InvalidURL(URL), "malformed"),
        (ValueError(URL), "malformed"),
        (OSError(offline.REASON), offline.REASON),
    ],
)
def test_the_warning_has_a_reason_without_the_url(monkeypatch, error, reason):
    monkeypatch.setattr("urllib.request.urlopen", Mock(side_effect=error))
    lines = []
    report.send(URL, RoundResult(status=0, summary="done"), lines.append)
    (line,) = lines
    assert reason in line
    assert "localhost" not in line
    assert "token" not in line
