"""What Docker answers becomes a sentence for the phone's owner."""

from __future__ import annotations

import io
from email.message import Message
from types import SimpleNamespace
from typing import Any, cast

import pytest

from components.remote.engine_api import TEMPORARY_ERRORS, Engine, EngineError, NoLeaderError
from components.remote.reasons import reason
from components.remote.ssh import Host, PhoneError, Session

HOST = Host(name="phone-1", host="192.0.2.1", port=22, user="u", key_file="k")


def silent(error: Exception, monkeypatch: pytest.MonkeyPatch) -> Engine:
    """An engine of which no answer comes, for this reason."""
    client = Engine(cast(Session, SimpleNamespace(host=HOST)))

    def request(*_: Any, **__: Any) -> None:
        raise error

    monkeypatch.setattr(client._http, "request", request)
    return client


def answering(status: int, message: str, monkeypatch: pytest.MonkeyPatch) -> Engine:
    """An engine of version 1.44 that gives this answer to everything else."""
    client = Engine(cast(Session, SimpleNamespace(host=HOST)))
    asked: list[str] = []

    def answer() -> Any:
        body = io.BytesIO(
            b"OK" if asked[-1] == "/_ping" else f'{{"message": "{message}"}}'.encode()
        )
        headers = Message()
        headers["Api-Version"] = "1.44"
        return SimpleNamespace(
            status=200 if asked[-1] == "/_ping" else status, headers=headers, read=body.read
        )

    http = SimpleNamespace(
        request=lambda _, target, **__: asked.append(target),
        getresponse=answer,
        close=lambda: None,
        allow=lambda *_, **__: None,
        timeout=30.0,
    )
    monkeypatch.setattr(client, "_http", http)
    return client


@pytest.mark.parametrize(
    "words",
    [
        "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too "
        "few managers are online.",
        "rpc error: code = Unknown desc = raft: failed to process the request: node lost leader "
        "status",
        "rpc error: code = Unknown desc = raft proposal dropped",
        "rpc error: code = Canceled desc = grpc: the client connection is closing",
        "rpc error: code = Unavailable desc = connection error: transport: Error while dialing",
    ],
)
def test_a_lost_majority_is_reported_with_the_two_ways_out(
    words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(NoLeaderError) as caught:
        answering(500, words, monkeypatch).get("/nodes")
    assert str(caught.value) == (
        "phone-1: the swarm has no leader now. Its managers are electing one, or have lost their "
        "majority. First try again in a minute. Start the managers that are off. If that is "
        "impossible, `make recover PHONE=…` lets one manager continue alone"
    )
    assert caught.value.reason == words


def test_a_slow_phone_gets_no_advice_to_recover(monkeypatch: pytest.MonkeyPatch) -> None:
    words = "rpc error: code = DeadlineExceeded desc = context deadline exceeded"
    with pytest.raises(NoLeaderError, match="The phone is slow") as caught:
        answering(500, words, monkeypatch).post("/swarm/init")
    assert "recover" not in str(caught.value)


def test_any_other_refusal_is_reported_in_dockers_words(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(EngineError, match="phone-1: Docker says: no such service") as caught:
        answering(404, "no such service", monkeypatch).get("/services/x")
    assert caught.value.status == 404
    assert not isinstance(caught.value, NoLeaderError)


@pytest.mark.parametrize(
    ("error", "words"),
    [
        (TimeoutError(), "no answer in time"),
        (TimeoutError("timed out"), "timed out"),
        (EOFError(), "EOFError"),
        (ConnectionResetError(104, "Connection reset by peer"), "Connection reset by peer"),
    ],
)
def test_a_docker_that_gives_no_answer_is_reported_with_the_reason(
    error: Exception, words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert words in reason(error)
    if isinstance(error, OSError):
        with pytest.raises(PhoneError, match=rf"phone-1: Docker did not answer \(.*{words}\); "):
            silent(error, monkeypatch).get("/nodes")


def test_headers_of_a_request_reach_docker_and_no_message(monkeypatch: pytest.MonkeyPatch) -> None:
    client = answering(500, "no basic auth credentials", monkeypatch)
    sent: list[dict[str, str]] = []
    ask = client._http.request
    monkeypatch.setattr(
        client._http,
        "request",
        lambda method, target, **more: (sent.append(more["headers"]), ask(method, target, **more)),
    )
    with pytest.raises(EngineError) as caught:
        client.request("GET", "/distribution/x/json", {}, headers={"X-Registry-Auth": "c2VjcmV0"})
    assert sent[-1] == {"X-Registry-Auth": "c2VjcmV0", "Host": "docker"}
    assert "c2VjcmV0" not in str(caught.value)


def test_a_docker_that_does_not_run_is_no_temporary_error(monkeypatch: pytest.MonkeyPatch) -> None:
    client = silent(ConnectionResetError(), monkeypatch)
    with pytest.raises(PhoneError) as caught:
        client.get("/info")
    assert not isinstance(caught.value, TEMPORARY_ERRORS)
    client._version = "1.44"
    with pytest.raises(TEMPORARY_ERRORS):
        client.get("/info")
