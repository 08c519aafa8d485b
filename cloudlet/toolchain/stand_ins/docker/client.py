"""Sends requests to the Docker Engine, with a timeout, over a small connection pool."""

import json
import urllib.parse
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from queue import LifoQueue
from typing import Any, Final, cast

from .errors import ApiError, NoAnswerError, PluginError
from .transport import Address, EngineConnection

# The first request waits for ssh as well, which may search for a manager for 60 s (docker_ssh.py).
# The official provider sets no limit here.
_CONNECT_TIMEOUT_SECONDS: Final = 120.0
_REQUEST_TIMEOUT_SECONDS: Final = 60.0
_POOL: Final = 4
_NEWEST_API: Final = (1, 51)
_is_awaited: Final[ContextVar[Callable[[], bool]]] = ContextVar("is_awaited", default=lambda: True)


@contextmanager
def only_while(is_awaited: Callable[[], bool]) -> Generator[None]:
    """In the block, this thread's requests raise PluginError once `is_awaited` returns False. The
    official plugin, too, sends nothing more for a call whose engine was killed."""
    token = _is_awaited.set(is_awaited)
    try:
        yield
    finally:
        _is_awaited.reset(token)


class Client:
    """A thread-safe client of the Docker Engine, which connects at the first request."""

    def __init__(self, address: Address) -> None:
        self._connections = [EngineConnection(address) for _ in range(_POOL)]
        # The most recently used connection comes first, because it is probably still open.
        self._free: LifoQueue[EngineConnection] = LifoQueue()
        for connection in self._connections:
            self._free.put(connection)
        self._version = ""

    def get(self, path: str, query: Mapping[str, Any] | None = None, **options: Any) -> Any:
        return self.request("GET", path, query=query, **options)

    def inspect(self, path: str) -> Any:
        """Returns the object at `path`, or None if it does not exist."""
        try:
            return self.get(path)
        except ApiError as error:
            if error.status == 404:
                return None
            raise

    def inspect_or_forget(self, path: str) -> Any:
        """Returns the object at `path`, or None after any error, even though the object may exist.

        The official plugin reads networks, secrets and configs so, and cloudlet must cope with it.
        That plugin fails only if the Engine has not yet answered its first ping.
        """
        try:
            return self.get(path)
        except PluginError as error:
            if isinstance(error, NoAnswerError) or not self._version:
                raise
            return None

    def post(
        self, path: str, body: Any, query: Mapping[str, Any] | None = None, **options: Any
    ) -> Any:
        return self.request("POST", path, body=body, query=query, **options)

    def delete(self, path: str) -> None:
        self.request("DELETE", path)

    def request(
        self,
        method: str,
        path: str,
        *,
        body: Any = None,
        query: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        limit: float = _REQUEST_TIMEOUT_SECONDS,
    ) -> Any:
        """Returns the parsed response. Raises ApiError for an error status, and PluginError if the
        Engine is unreachable or does not respond within `limit` seconds."""
        data = None if body is None else json.dumps(body).encode()
        sent = {**({"Content-Type": "application/json"} if data else {}), **(headers or {})}
        connection = self._free.get()
        try:
            if not connection.usable():
                self._open(connection)
            if not _is_awaited.get()():
                raise PluginError("context canceled")
            target = f"/v{self._version}{path}{_query_string(query)}"
            response, answer = connection.exchange(method, target, data, sent, limit)
        finally:
            self._free.put(connection)
        if response.status >= 400:
            raise ApiError(response.status, _message(answer, response.status))
        return _parsed(answer)

    def close(self) -> None:
        """Closes every connection, including those in use."""
        for connection in self._connections:
            connection.end()

    def _open(self, connection: EngineConnection) -> None:
        """Reconnects and pings the Engine. Like the official plugin, it makes one attempt."""
        connection.end()
        response, answer = connection.exchange("GET", "/_ping", None, {}, _CONNECT_TIMEOUT_SECONDS)
        if response.status != 200:
            connection.end()
            raise ApiError(response.status, _message(answer, response.status))
        self._version = _api_version(response.getheader("Api-Version", ""))


def _query_string(query: Mapping[str, Any] | None) -> str:
    if not query:
        return ""
    values = {
        key: json.dumps(argument) if isinstance(argument, dict) else str(argument)
        for key, argument in query.items()
    }
    return f"?{urllib.parse.urlencode(values)}"


def filters(**terms: Sequence[str]) -> dict[str, Any]:
    """Returns the `filters` query parameter for a Docker API request that lists objects."""
    return {"filters": {key: list(values) for key, values in terms.items()}}


def _api_version(offered: str) -> str:
    try:
        major, minor = (int(part) for part in offered.split("."))
    except ValueError:
        return "1.40"
    return "{}.{}".format(*min((major, minor), _NEWEST_API))


def _parsed(answer: bytes) -> Any:
    try:
        return json.loads(answer) if answer.strip() else None
    except ValueError:
        return answer.decode(errors="replace")


def _message(answer: bytes, status: int) -> str:
    parsed = _parsed(answer)
    if isinstance(parsed, dict):
        text = str(cast("dict[str, Any]", parsed).get("message", ""))
    else:
        text = str(parsed or "")
    text = " ".join(text.split())
    return text or f"the Docker Engine answered with status {status}"
