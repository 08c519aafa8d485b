"""Renders a lab's status page as one self-contained HTML file. Does no I/O."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.services.running import NOTHING, SwarmService, SwarmSnapshot, Task
from components.base.html_page import render
from components.config.lab import PhoneConfig
from components.phones.survey import Survey
from components.remote.ssh import PhoneError

from .phone_problems import EMPTY_PERCENT, HOT_CELSIUS
from .status import ClusterStatus, node_of

_TEMPLATE = Path(__file__).with_name("page.html.jinja")


@dataclass(frozen=True, kw_only=True)
class PageData:
    """The data of the HTML status page. ``pages`` has the applications' URLs by title.

    ``running`` is ``None`` if no manager answers. ``headline``, ``problems`` and ``notes`` are
    sentences. ``graphs`` is a table in HTML, or empty.
    """

    name: str
    phones: Mapping[str, PhoneConfig]
    cluster: ClusterStatus
    running: SwarmSnapshot | None
    pages: Mapping[str, str]
    notes: Iterable[str]
    at: datetime
    graphs: str = ""
    headline: str = ""
    problems: Sequence[str] = ()


@dataclass(frozen=True, kw_only=True)
class _Card:
    """A phone's tile on the status page. ``survey`` has its readings; ``None`` if unreachable."""

    name: str
    mark: str
    state: str
    node: SwarmNode | None
    survey: Survey | None
    tasks: Mapping[str, Sequence[Task]]


def html(lab: PageData, reload_seconds: int = 30) -> str:
    """Renders the status page, which makes the browser reload it every ``reload_seconds``."""
    running = lab.running or NOTHING
    cards = [_card(lab, name, running) for name in lab.phones]
    marks = (card.mark for card in cards)
    return render(
        _TEMPLATE,
        lab=lab,
        cards=cards,
        worst=max(marks, key=("good", "warn", "bad").index, default="good"),
        services=[(service, _places(service, running, cards)) for service in running.services],
        empty_percent=EMPTY_PERCENT,
        reload_seconds=reload_seconds,
    )


def _card(lab: PageData, name: str, running: SwarmSnapshot) -> _Card:
    seen = lab.cluster.phones[name]
    node = node_of(name, seen, lab.cluster.nodes or ())
    mark, state = _mark(lab, seen, node)
    survey = None if isinstance(seen, PhoneError) else seen
    tasks = running.on(node.id) if node else {}
    return _Card(name=name, mark=mark, state=state, node=node, survey=survey, tasks=tasks)


def _mark(lab: PageData, seen: Survey | PhoneError, node: SwarmNode | None) -> tuple[str, str]:
    if isinstance(seen, PhoneError):
        return "bad", "no answer"
    if seen.docker.state != "running":
        return "bad", f"Docker is {seen.docker.state}"
    if lab.cluster.nodes is not None and node is None:
        return "bad", "no member"
    if node is not None and node.state != "ready":
        return "bad", node.state
    if node is not None and node.availability != "active":
        return "warn", node.availability
    if seen.battery_celsius is not None and seen.battery_celsius >= HOT_CELSIUS:
        return "warn", "hot"
    if seen.battery_percent is not None and seen.battery_percent < EMPTY_PERCENT:
        return "warn", "battery low"
    return "good", "healthy" if node is None else node.state


def _places(service: SwarmService, running: SwarmSnapshot, cards: Sequence[_Card]) -> list[str]:
    nodes = {task.node for task in running.tasks if task.service == service.name and task.node}
    known = {card.node.id: card.name for card in cards if card.node and card.node.id in nodes}
    return [*known.values(), *(["another node"] if nodes - known.keys() else [])]
