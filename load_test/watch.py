"""Records each phone's metrics and the swarm's events during a load test."""

import threading
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from cloudlet.operations.labs import DeployedLab
from components.remote.engine_api import Engine
from components.remote.shell import command, parse_facts
from components.remote.ssh import Host, PhoneError, connect
from components.remote.swarm_api import any_manager, name_of
from components.remote.swarm_objects import NodeObject, ServiceObject, TaskObject

POLL_SECONDS = 3.0
RESPONSE_TIMEOUT_SECONDS = 10.0
_SAMPLE = (Path(__file__).parent / "sample.sh").read_text()


@dataclass(frozen=True, kw_only=True)
class Sample:
    """A phone's metrics at the Unix time ``at``. ``cores`` is the mean number of busy cores since
    the last sample. Temperatures are ``None`` if the phone reports none."""

    phone: str
    at: float
    cores: float
    memory_mb: int
    celsius: float | None
    battery_celsius: float | None


@dataclass(frozen=True, kw_only=True)
class Event:
    """An event during a load test, marked in the report's chart; ``at`` is Unix time."""

    at: float
    text: str


@dataclass(frozen=True, kw_only=True)
class SwarmLayout:
    """A snapshot of the swarm's nodes and services.

    ``nodes`` has each node's state and availability, by phone. ``places`` has the phones on which
    each service runs. ``images`` has each service's image, by which updates are detected.
    """

    nodes: Mapping[str, str]
    places: Mapping[str, tuple[str, ...]]
    images: Mapping[str, str]


@dataclass
class Recorder:
    """A context manager that records the reachable phones' metrics and the swarm's events."""

    lab: DeployedLab
    samples: list[Sample] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)

    def __post_init__(self) -> None:
        self._ended = threading.Event()
        hosts = self.lab.hosts.values()
        self._threads = [
            threading.Thread(target=self._record_phone, args=(host,), daemon=True) for host in hosts
        ]
        self._threads.append(threading.Thread(target=self._record_swarm, daemon=True))

    def __enter__(self) -> Recorder:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        for thread in self._threads:
            thread.join(2 * RESPONSE_TIMEOUT_SECONDS)

    def note(self, text: str) -> float:
        """Records an event that the test caused itself, such as a fault; returns the time."""
        now = time.time()
        self.events.append(Event(at=now, text=text))
        return now

    def _record_phone(self, host: Host) -> None:
        while not self._ended.is_set():
            try:
                with connect(host) as session:
                    before: tuple[float, float] | None = None
                    while not self._ended.is_set():
                        result = session.run(command(), _SAMPLE, RESPONSE_TIMEOUT_SECONDS)
                        reported, now = parse_facts(result.stdout), time.time()
                        spent = float(reported["cpu_seconds"])
                        if before is not None:
                            cores = (spent - before[1]) / (now - before[0])
                            self.samples.append(_sample(host.name, now, cores, reported))
                        before = now, spent
                        self._ended.wait(POLL_SECONDS)
            except PhoneError, KeyError, ValueError:
                self._ended.wait(POLL_SECONDS)

    def _record_swarm(self) -> None:
        seen: SwarmLayout | None = None
        while not self._ended.is_set():
            try:
                with any_manager(self.lab.managers, self.lab.swarm_id) as manager:
                    while not self._ended.is_set():
                        now = read_swarm(manager)
                        if seen is not None:
                            at = time.time()
                            for text in changes(seen, now):
                                self.events.append(Event(at=at, text=text))
                        seen = now
                        self._ended.wait(1.0)
            except PhoneError:
                self._ended.wait(1.0)


def read_swarm(manager: Engine) -> SwarmLayout:
    """Queries a manager for the swarm's nodes, services and running tasks."""
    return snapshot(
        manager.get("/nodes"),
        manager.get("/services"),
        manager.get("/tasks", filters={"desired-state": ["running"]}),
    )


def snapshot(
    nodes: Sequence[NodeObject],
    services: Sequence[ServiceObject],
    tasks: Sequence[TaskObject],
) -> SwarmLayout:
    """Builds a :class:`SwarmLayout` from Docker's API objects."""
    names = {node["ID"]: name_of(node) for node in nodes}
    called = {service["ID"]: service["Spec"]["Name"] for service in services}
    places: dict[str, list[str]] = {name: [] for name in called.values()}
    for task in tasks:
        service = called.get(task.get("ServiceID", ""))
        if service and task["Status"]["State"] == "running" and (node_id := task.get("NodeID")):
            places[service].append(names.get(node_id) or node_id)
    return SwarmLayout(
        nodes={
            names[node["ID"]]: f"{node['Status']['State']}, {node['Spec']['Availability']}"
            for node in nodes
        },
        places={name: tuple(sorted(there)) for name, there in places.items()},
        images={
            service["Spec"]["Name"]: service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]
            for service in services
        },
    )


def changes(before: SwarmLayout, after: SwarmLayout) -> list[str]:
    """Describes the changes between two snapshots of the swarm, for the chart."""
    reported: list[str] = []
    for phone in sorted({*before.nodes, *after.nodes}):
        was, now = before.nodes.get(phone, "no member"), after.nodes.get(phone, "no member")
        if was != now:
            reported.append(f"{phone}: {now}")
    reported += [
        f"{short(name)} updated"
        for name in sorted(set(before.images) & set(after.images))
        if before.images[name] != after.images[name]
    ]
    for name in sorted(set(before.places) & set(after.places)):
        new = Counter(after.places[name]) - Counter(before.places[name])
        reported += [f"{short(name)} on {phone}" for phone in new.elements()]
    return reported


def short(service: str) -> str:
    """Returns a service's name without its stack's prefix."""
    return service.removeprefix("go_coffee_").removeprefix("portainer_")


def _sample(phone: str, at: float, cores: float, reported: Mapping[str, str]) -> Sample:
    def number(name: str) -> float | None:
        return float(reported[name]) if name in reported else None

    return Sample(
        phone=phone,
        at=at,
        cores=cores,
        memory_mb=int(reported["memory_mb"]),
        celsius=number("celsius"),
        battery_celsius=number("battery_celsius"),
    )
