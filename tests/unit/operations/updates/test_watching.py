"""The watch after an update, with Docker's log on a real connection."""

import socket
import time
from contextlib import nullcontext
from itertools import count
from unittest.mock import Mock

import pytest

from cloudlet.operations.updates import watching
from cloudlet.operations.updates.trial import Rules
from components.remote.engine_api import Engine
from components.services.convergence import Progress

LOG = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nf\r\n\1\0\0\0\0\0\0\7fatal!\n\r\n"
REFUSAL = b"HTTP/1.1 501 No\r\nContent-Length: 2\r\n\r\n{}"
PING = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"


class Channel(socket.socket):
    """Closes at once, like an SSH channel, even while a thread reads."""

    def __exit__(self, *_):
        self.shutdown(socket.SHUT_RDWR)
        self.close()


@pytest.fixture
def watch(monkeypatch, clock):
    """Watches a service whose task is another one at each poll, and is never listed as failed."""
    tasks, ends = count(), []

    def progress(*_):
        time.sleep(0.05)
        placed = frozenset({(str(next(tasks)), "node")})
        return Progress(running=1, desired=1, updating=False, placed=placed)

    def channel(answer):
        ours, theirs = socket.socketpair()
        theirs.sendall(answer)
        theirs.settimeout(5)
        ends.append(theirs)
        return Channel(fileno=ours.detach())

    def run(answer):
        manager = Engine(Mock(open_channel=Mock(side_effect=[channel(PING), channel(answer)])))
        manager.ping()
        monkeypatch.setattr(manager, "request", lambda *_: b"")
        monkeypatch.setattr(watching, "any_manager", lambda *_: nullcontext(manager))
        monkeypatch.setattr(watching, "progress_of", progress)
        rules = Rules(healthy_seconds=60, timeout_seconds=600, serving=frozenset())
        fault = watching.watch(Mock(), ["web"], [], rules, print)
        manager.close()
        return fault, ends[1]

    yield run
    for end in ends:
        end.close()


def test_the_error_has_the_last_words_of_a_task_that_swarm_deleted_between_two_polls(watch):
    fault, docker = watch(LOG)
    assert fault.endswith("the last lines of the log:\n  fatal!")
    assert b"follow=1" in docker.recv(1000)
    assert docker.recv(1) == b""


def test_a_service_without_a_readable_log_still_fails_the_update(watch):
    assert watch(REFUSAL)[0].startswith("web keeps failing")
