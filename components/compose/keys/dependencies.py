"""Reads ``depends_on``: which services of a stack wait for which."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from components.compose.model import Service
from components.compose.node import YamlNode

# Like ``restart: true`` under ``depends_on``, where `docker stack deploy` accepts only a list.
RESTART_WITH = "x-cloudlet-restart-with"
_DONE = "service_completed_successfully"
_STARTED = "service_started"
_CONDITIONS = (_STARTED, "service_healthy", _DONE)


@dataclass(frozen=True, kw_only=True)
class Dependencies:
    """A service's ``depends_on``. ``inside`` lists services of the same stack. Those that are also
    in ``done`` must have exited successfully, and those in ``started`` need not be healthy.
    A change of those in ``restart`` restarts the service. ``outside`` lists all other names, which
    may belong to another stack."""

    inside: tuple[str, ...] = ()
    done: tuple[str, ...] = ()
    started: tuple[str, ...] = ()
    restart: tuple[str, ...] = ()
    outside: tuple[str, ...] = ()


def depends_on(node: YamlNode, known: frozenset[str]) -> Dependencies:
    """Parses ``depends_on``, a list or a mapping. ``known`` are the compose file's services."""
    names: list[str] = []
    conditions: dict[str, str] = {}
    restart: list[str] = []
    if node.is_mapping:
        for name, entry in node.entries().items():
            names.append(name)
            fields = entry.fields({"condition", "required", "restart"})
            if "condition" in fields:
                conditions[name] = fields["condition"].choice(*_CONDITIONS)
            if "restart" in fields and fields["restart"].boolean():
                if name in known:
                    restart.append(name)
                else:
                    fields["restart"].warn("cloudlet ignores this key for another stack's service")
    else:
        names = list(dict.fromkeys(item.text() for item in node.items() if item.text()))
    inside = tuple(name for name in names if name in known)
    # docker stack deploy ignores the order, so for its files cloudlet always waits for health.
    started = inside if node.report.compose else ()
    return Dependencies(
        inside=inside,
        done=tuple(name for name in inside if conditions.get(name) == _DONE),
        started=tuple(name for name in started if conditions.get(name, _STARTED) == _STARTED),
        restart=tuple(restart),
        outside=tuple(name for name in names if name not in known),
    )


def with_restarts(needed: Dependencies, nodes: Sequence[YamlNode]) -> Dependencies:
    """Adds the names under ``x-cloudlet-restart-with`` in each of a service's files."""
    restart = [*needed.restart]
    for keys in (node.entries() for node in nodes):
        for item in keys[RESTART_WITH].items() if RESTART_WITH in keys else ():
            if item.text() in needed.inside:
                restart.append(item.text())
            else:
                item.warn(
                    "cloudlet ignores this name; write a service of the same stack that "
                    "depends_on lists"
                )
    return replace(needed, restart=tuple(dict.fromkeys(restart)))


def check_cycles(
    services: Mapping[str, Service], entries: Mapping[str, Sequence[YamlNode]]
) -> None:
    """Reports services that wait for each other."""
    done: set[str] = set()
    for start in services:
        path: list[str] = []
        waiting: list[tuple[str, bool]] = [(start, False)]
        while waiting:
            name, leaving = waiting.pop()
            if leaving:
                path.pop()
                done.add(name)
                continue
            if name in path:
                circle = " → ".join([*path[path.index(name) :], name])
                entries[name][-1].at("depends_on", None).problem(
                    f"the services wait for each other ({circle}); remove one of the links",
                )
                continue
            if name in done:
                continue
            path.append(name)
            waiting.append((name, True))
            waiting += [(other, False) for other in reversed(services[name].depends_on)]


def check_ends(services: Mapping[str, Service], entries: Mapping[str, Sequence[YamlNode]]) -> None:
    """Reports a service that awaits the completion of a service that Swarm always restarts."""
    for name, service in services.items():
        for needed in service.depends_on_done:
            other = services[needed]
            if other.schedule:
                entries[name][-1].at("depends_on", None).problem(
                    f"{needed} runs only on its schedule, so nothing can wait for its end; remove "
                    f"{needed} here"
                )
            elif other.restart.condition == "any" and not other.mode.endswith("-job"):
                entries[name][-1].at("depends_on", None).problem(
                    f"Swarm starts {needed} again each time it ends; write "
                    f"deploy.restart_policy.condition: on-failure at services.{needed}"
                )
