"""Sends requests to the Docker Engine, with a time limit, over a small pool of connections."""

import json
import re
import time
import urllib.parse
from collections.abc import Mapping, Sequence
from queue import LifoQueue
from typing import Any, Final, cast

from .errors import ApiError, PluginError
from .transport import Address, Connection

# The first request waits for ssh as well, which itself gives up after 30 s.
_CONNECT_LIMIT: Final = 40.0
_REQUEST_LIMIT: Final = 60.0
_POOL: Final = 4
_NEWEST_API: Final = (1, 51)
# sshd turns away connections beyond its MaxStartups before any request is sent: try again then.
_DROPPED: Final = re.compile(r"kex_exchange_identification|Connection (reset|closed) by")
_PAUSES: Final = (0.5, 1.5)


class Client:
    """Thread-safe. Nothing is connected before the first request."""

    def __init__(self, address: Address) -> None:
        self._connections = [Connection(address) for _ in range(_POOL)]
        # The last one used comes first, because it is still open.
        self._free: LifoQueue[Connection] = LifoQueue()
        for connection in self._connections:
            self._free.put(connection)
        self._version = ""

    def get(self, path: str, query: Mapping[str, Any] | None = None, **options: Any) -> Any:
        return self.request("GET", path, query=query, **options)

    def inspect(self, path: str) -> Any:
        """The object at `path`, or None if there is none."""
        try:
            return self.get(path)
        except ApiError as error:
            if error.status == 404:
                return None
            raise

    def post(
        self, path: str, body: Any, query: Mapping[str, Any] | None = None, **options: Any
    ) -> Any:
        return self.request("POST", path, body=body, query=query, **options)

    def delete(self, path: str) -> None:
        """Removes what is at the path; that it is gone already is fine."""
        try:
            self.request("DELETE", path)
        except ApiError as error:
            if error.status != 404:
                raise

    def request(
        self,
        method: str,
        path: str,
        *,
        body: Any = None,
        query: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
        limit: float = _REQUEST_LIMIT,
    ) -> Any:
        """The parsed answer. Raises ApiError for an error of the Engine, PluginError when the
        Engine cannot be reached or stays silent for `limit` seconds."""
        data = None if body is None else json.dumps(body).encode()
        sent = {**({"Content-Type": "application/json"} if data else {}), **(headers or {})}
        connection = self._free.get()
        try:
            if not connection.usable():
                self._open(connection)
            target = f"/v{self._version}{path}{_suffix(query)}"
            response, answer = connection.exchange(method, target, data, sent, limit)
        finally:
            self._free.put(connection)
        if response.status >= 400:
            raise ApiError(response.status, _message(answer, response.status))
        return _parsed(answer)

    def close(self) -> None:
        """Ends every connection, also those in use."""
        for connection in self._connections:
            connection.end()

    def _open(self, connection: Connection, pauses: Sequence[float] = _PAUSES) -> None:
        """The first exchange of a connection is a ping, which may be repeated without harm."""
        connection.end()
        try:
            response, answer = connection.exchange("GET", "/_ping", None, {}, _CONNECT_LIMIT)
        except PluginError as error:
            if not pauses or not _DROPPED.search(str(error)):
                raise
            time.sleep(pauses[0])
            self._open(connection, pauses[1:])
            return
        if response.status != 200:
            connection.end()
            raise ApiError(response.status, _message(answer, response.status))
        self._version = _api_version(response.getheader("Api-Version", ""))


def _suffix(query: Mapping[str, Any] | None) -> str:
    if not query:
        return ""
    return "?" + urllib.parse.urlencode({key: _query_value(v) for key, v in query.items()})


def filters(**terms: Sequence[str]) -> dict[str, Any]:
    """The query for a filtered list."""
    return {"filters": {key: list(values) for key, values in terms.items()}}


def _query_value(value: Any) -> str:
    return json.dumps(value) if isinstance(value, dict) else str(value)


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
    text = re.sub(r"^rpc error: code = \w+ desc = ", "", " ".join(text.split()))
    return text or f"the Docker Engine answered with status {status}"
