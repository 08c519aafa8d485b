"""A Docker client that repeats a request if a manager is slow, or the swarm changes its leader.

A request that got no answer may have taken effect, or may still do so. Swarm never does the work
twice: a name is unique, an update names the version that it replaces, and an id is deleted once.
This client recognizes the refusal of a repeated create or delete. A repeated update ends in a
version conflict, which the caller resolves by reading the object again.
"""

import json
import re
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, ExitStack, suppress
from functools import partial
from http import HTTPStatus
from typing import Any

from components.base.retries import while_failing

from .engine_api import NAME_TAKEN, NOT_FOUND, TEMPORARY_ERRORS, Engine, EngineError, asks_registry
from .errors import NoAnswerError

# The managers miss their leader after at most 20 s. With two of them, a stall of one lasts until it
# answers again, and an election follows.
OUTAGE_TIMEOUT_SECONDS = 60.0
_RETRY_PAUSE_SECONDS = 0.25
_CREATE = re.compile(r"/(services|networks|secrets|configs)/create")


def until_answered[T](work: Callable[[], T]) -> T:
    """Calls ``work``, and again after a timeout, a lost leader or a lost reply, for a limited time.
    ``work`` must be safe to repeat."""
    return while_failing(work, TEMPORARY_ERRORS, OUTAGE_TIMEOUT_SECONDS, pause=_RETRY_PAUSE_SECONDS)


class ManagerClient(Engine):
    """A client for whichever manager ``find`` opens. It calls ``find`` again before each retry, so
    ``phone`` and ``host`` may change."""

    def __init__(self, find: Callable[[], AbstractContextManager[Engine]]) -> None:
        self._find = find
        self._opened = ExitStack()
        self._client: Engine | None = None
        self._connected()

    def request(
        self,
        method: str,
        path: str,
        query: Mapping[str, Any],
        body: Any = None,
        headers: Mapping[str, str] | None = None,
    ) -> bytes:
        """Works like :meth:`Engine.request`. Also raises the errors of ``find``."""
        is_repeated = False

        def attempt() -> bytes:
            nonlocal is_repeated
            client = self._connected()
            send = partial(client.request, method, path, query, body, headers)
            try:
                if path.startswith("/networks") and method != "POST":
                    send = partial(_confirmed, client, send, is_list=path == "/networks")
                return _send_again(client, send, method, path, body) if is_repeated else send()
            except TEMPORARY_ERRORS:
                is_repeated = True
                self.close()
                raise

        if asks_registry(path):
            # The second attempt first waits for a manager. If it fails, too, the registry hangs.
            with suppress(NoAnswerError):
                return attempt()
            return attempt()
        # A log comes from the task's phone, which may be off. No run depends on it.
        return attempt() if path.endswith("/logs") else until_answered(attempt)

    def close(self) -> None:
        self._client = None
        self._opened.close()

    def _connected(self) -> Engine:
        if self._client is None:
            self._client = self._opened.enter_context(self._find())
            self.host, self.phone = self._client.host, self._client.phone
        return self._client


def _send_again(
    client: Engine, send: Callable[[], bytes], method: str, path: str, body: Any
) -> bytes:
    """Returns the answer that the first request would have got, if that one has taken effect."""
    try:
        return send()
    except TEMPORARY_ERRORS:
        raise
    except EngineError as error:
        if method == "DELETE" and _is_missing(error):
            return b""
        creates = _CREATE.fullmatch(path)
        if creates and (error.status == HTTPStatus.CONFLICT or NAME_TAKEN.search(error.reason)):
            kind = creates[1]
            if docker_id := _created_id(client, kind, body):
                return json.dumps({"Id" if kind == "networks" else "ID": docker_id}).encode()
        raise


def _created_id(client: Engine, kind: str, spec: Mapping[str, Any]) -> str:
    """Returns the id of the object with the spec's name and labels; empty if there is none."""
    send = partial(client.request, "GET", f"/{kind}", {"filters": {"name": [spec["Name"]]}})
    listed = _confirmed(client, send, is_list=True) if kind == "networks" else send()
    for docker_object in json.loads(listed):
        listed_spec = docker_object.get("Spec") or docker_object
        labels: list[Mapping[str, str]] = [
            holder.get("Labels") or {} for holder in (listed_spec, spec)
        ]
        if listed_spec["Name"] == spec["Name"] and labels[0] == labels[1]:
            return docker_object.get("ID") or docker_object["Id"]
    return ""


def _confirmed(client: Engine, send: Callable[[], bytes], *, is_list: bool) -> bytes:
    """Asks a second time before it believes that a network is missing. If Swarm does not answer,
    Docker reports no error, and looks only at the phone's own networks:
    https://github.com/moby/moby/blob/v28.5.2/api/server/router/network/network_routes.go"""
    first = b"[]"
    try:
        first = send()
        if not is_list:
            return first
    except EngineError as error:
        if not _is_missing(error):
            raise
    # This fails while the outage lasts.
    client.get("/swarm")
    if not is_list:
        return send()
    return max(send(), first, key=lambda listed: len(json.loads(listed)))


def _is_missing(error: EngineError) -> bool:
    return error.status == HTTPStatus.NOT_FOUND or bool(NOT_FOUND.search(error.reason))
