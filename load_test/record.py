"""Reads a load test's CSV record of requests, and computes its statistics."""

import csv
import math
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

KINDS = ("menu", "order", "list")


@dataclass(frozen=True, kw_only=True)
class LoadRequest:
    """One request. ``start`` is Unix time in seconds; ``size`` is the response's size in bytes.

    ``error`` is empty after a correct response. ``order`` is the id of a confirmed order, and empty
    for all other requests. ``users`` is the number of users at that time.
    """

    start: float
    kind: str
    milliseconds: float
    size: int
    users: int
    error: str
    order: str

    @property
    def end(self) -> float:
        return self.start + self.milliseconds / 1000


@dataclass(frozen=True, kw_only=True)
class Summary:
    """Statistics of a set of requests. ``rate`` is requests per second, including failed ones."""

    requests: int
    failures: int
    rate: float
    p50: float
    p95: float
    slowest: float
    bytes_each: float


@dataclass(frozen=True, kw_only=True)
class Second(Summary):
    """Statistics of the requests that ended in one second, with times in milliseconds."""

    at: int
    users: int
    list_bytes: int


def read(path: Path) -> list[LoadRequest]:
    """Reads requests from a CSV file. Skips lines left incomplete because Locust was killed."""
    requests: list[LoadRequest] = []
    with path.open(newline="") as file:
        for line in csv.DictReader(file):
            with suppress(TypeError, ValueError):
                requests.append(
                    LoadRequest(
                        start=float(line["start"]),
                        kind=line["kind"],
                        milliseconds=float(line["milliseconds"]),
                        size=int(line["bytes"]),
                        users=int(line["users"]),
                        error=line["error"],
                        order=line["order"],
                    )
                )
    return requests


def confirmed(requests: Iterable[LoadRequest]) -> set[str]:
    """Returns the ids of the orders that the shop confirmed."""
    return {request.order for request in requests if request.order}


def percentile(values: Sequence[float], share: float) -> float:
    """Returns the nearest-rank percentile for ``share`` (0 to 1); 0 if there are no values."""
    ordered = sorted(values)
    return ordered[max(0, math.ceil(share * len(ordered)) - 1)] if ordered else 0.0


def seconds(requests: Sequence[LoadRequest], began: float) -> list[Second]:
    """Returns the statistics of every second from ``began`` on, even if no request ended in it."""
    if not requests:
        return []
    ended: dict[int, list[LoadRequest]] = {}
    for request in requests:
        ended.setdefault(int(request.end - began), []).append(request)
    line: list[Second] = []
    users = 0
    for at in range(max(ended) + 1):
        these = ended.get(at, [])
        users = max((request.users for request in these), default=users)
        line.append(
            Second(
                **vars(summary(these)),
                at=at,
                users=users,
                list_bytes=max(
                    (r.size for r in these if r.kind == "list" and not r.error), default=0
                ),
            )
        )
    return line


def summary(requests: Sequence[LoadRequest]) -> Summary:
    """Returns the statistics of all these requests together."""
    times = [request.milliseconds for request in requests]
    length = max((r.end for r in requests), default=0) - min((r.start for r in requests), default=0)
    return Summary(
        requests=len(requests),
        failures=sum(bool(request.error) for request in requests),
        rate=len(requests) / length if length else 0.0,
        p50=percentile(times, 0.5),
        p95=percentile(times, 0.95),
        slowest=max(times, default=0.0),
        bytes_each=sum(r.size for r in requests) / len(requests) if requests else 0.0,
    )


def by_kind(requests: Sequence[LoadRequest]) -> dict[str, Summary]:
    """Returns the :func:`summary` of each kind of request, in the order of :data:`KINDS`."""
    return {
        kind: summary(those)
        for kind in KINDS
        if (those := [request for request in requests if request.kind == kind])
    }
