"""A minimal client for the local Docker API. The `docker` CLI would take ten times the CPU time."""

import binascii
import json
import socket
from collections.abc import Mapping, Sequence
from typing import Any

from ..interfaces import FailoverError
from ..record import Record
from ..state import StackSettings
from .blocking import REQUEST_SECONDS, in_thread

# Without a leader, Docker would wait for a long time.
SWARM_SECONDS = 10
STACK_LABEL = "com.docker.stack.namespace"
_FIRST_ERROR = 400


def request(
    method: str,
    path: str,
    body: object = None,
    *,
    filters: Mapping[str, Sequence[str]] | None = None,
    seconds: float | None = REQUEST_SECONDS,
) -> Any:
    """Sends a blocking request to Docker's newest API version, and returns the parsed JSON.

    It uses HTTP/1.0 to avoid chunked replies. ``http.client`` would add 2 MB to the daemon, and
    ``urllib.parse`` and ``base64`` together 0.5 MB.
    """
    if filters:
        quoted = "".join(f"%{byte:02X}" for byte in json.dumps(filters).encode())
        path += f"{'&' if '?' in path else '?'}filters={quoted}"
    data = b"" if body is None else json.dumps(body).encode()
    head = (
        f"{method} {path} HTTP/1.0\r\nHost: docker\r\nContent-Type: application/json\r\n"
        f"Content-Length: {len(data)}\r\n\r\n"
    )
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(seconds)
            connection.connect("/var/run/docker.sock")
            connection.sendall(head.encode() + data)
            with connection.makefile("rb") as stream:
                headers, _, payload = stream.read().partition(b"\r\n\r\n")
        status, answer = int(headers.split()[1]), json.loads(payload or b"null")
    except (OSError, ValueError, IndexError) as error:
        raise FailoverError(f"Docker does not answer ({error})") from None
    if status >= _FIRST_ERROR:
        raise FailoverError(f"Docker says: {answer['message']}")
    return answer


class DockerSwarm:
    """Implements :class:`interfaces.SwarmApi`. Swarm configs name the primary and standby phone."""

    def __init__(self, settings: StackSettings) -> None:
        self._stack = settings.stack
        self._labels = [f"cloudlet.volume.{volume}" for volume in settings.volumes]

    @in_thread
    def record(self) -> Record:
        return max(self._records(), default=Record())

    @in_thread
    def propose(self, record: Record) -> None:
        """Proposes a primary and a standby phone in a new Swarm config, ``failover.STACK.EPOCH``.
        Config names are unique, so only one proposal per epoch (version number) succeeds."""
        spec = {
            "Name": f"failover.{self._stack}.{record.epoch}",
            "Labels": {"cloudlet.failover": self._stack, "cloudlet.record": record.text},
            "Data": binascii.b2a_base64(record.text.encode(), newline=False).decode(),
        }
        request("POST", "/configs/create", spec)
        for _, config in sorted(self._records().items())[:-1]:
            request("DELETE", f"/configs/{config}")

    def _records(self) -> dict[Record, str]:
        filters = {"label": [f"cloudlet.failover={self._stack}"]}
        configs = request("GET", "/configs", filters=filters, seconds=SWARM_SECONDS)
        return {Record.parse(it["Spec"]["Labels"]["cloudlet.record"]): it["ID"] for it in configs}

    @in_thread
    def nodes(self) -> dict[str, str]:
        states = [
            (_phone_of(node), f"{node['Status']['State']}/{node['Spec']['Availability']}")
            for node in request("GET", "/nodes", seconds=SWARM_SECONDS)
        ]
        # A phone that has joined again also has its old node, which is down.
        return dict(sorted(states, key=lambda each: each[1].startswith("ready/")))

    @in_thread
    def label(self, phone: str) -> None:
        nodes = request("GET", "/nodes", seconds=SWARM_SECONDS)
        # Removing comes first, so that a volume never has two primary phones.
        for node in sorted(nodes, key=lambda node: _phone_of(node) == phone):
            labels: dict[str, str] = node["Spec"].get("Labels") or {}
            wanted = {key: value for key, value in labels.items() if key not in self._labels}
            if _phone_of(node) == phone:
                wanted |= dict.fromkeys(self._labels, "true")
            if wanted != labels:
                path = f"/nodes/{node['ID']}/update?version={node['Version']['Index']}"
                request("POST", path, node["Spec"] | {"Labels": wanted})

    @in_thread
    def images(self) -> list[str]:
        filters = {"label": [f"{STACK_LABEL}={self._stack}"]}
        services = request("GET", "/services", filters=filters, seconds=SWARM_SECONDS)
        return [service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"] for service in services]


def _phone_of(node: Mapping[str, Any]) -> str:
    labels: dict[str, str] = node["Spec"].get("Labels") or {}
    return labels.get("cloudlet.phone", "")
