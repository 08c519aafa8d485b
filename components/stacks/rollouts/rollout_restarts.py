"""Implements ``restart: true`` under ``depends_on``: a dependency's change restarts a service.

Nothing of it is in the service's spec or digest, so that a running service gets the feature without
a restart. A rollout's inputs have the digests of its dependencies instead.
"""

import hashlib
from collections.abc import Iterable, Mapping
from typing import Any

import pulumi
from pulumi.output import Unknown

from components.compose import Service, StackSpec
from components.dynamic import program_state
from components.project.plan_data import ServicePlan
from components.state.stacks import DeployedService

Props = Mapping[str, Any]
# The input with the ``file_digest`` of each dependency, by its name in Swarm.
DIGESTS = "restarts_with"
# The same digests in Pulumi's state before the run. Only ``check`` gets them.
DEPLOYED_DIGESTS = "restarts_with_deployed"
# The input that changes with each restart. It is missing until the first one.
MARK = "restart_mark"


def dependencies(service: Service, spec: StackSpec) -> list[str]:
    """Returns the services whose change restarts this one, also by restarting one between them."""
    names, pending = set[str](), [service]
    while pending:
        new = {*pending.pop().depends_on_restart} - names
        pending += (spec.services[name] for name in new)
        names |= new
    return sorted(names)


def inputs(digests: Mapping[str, pulumi.Input[str]]) -> dict[str, Any]:
    """Returns a rollout's inputs for the dependencies with these digests. For the program."""
    if not digests:
        return {}
    return {DIGESTS: {**digests}, DEPLOYED_DIGESTS: _deployed(digests)}


def _deployed(services: Iterable[str]) -> dict[str, str]:
    digests = {old.name: old.file_digest for old in DeployedService.all(program_state.reader()())}
    return {name: digest for name in services if (digest := digests.get(name))}


def causes(olds: Props, news: Props) -> list[str]:
    """Returns the dependencies that change now, or have since the rollout with ``olds``."""
    if not (olds.get("replicas") and news["replicas"]):
        return []
    # After a failed `up` the two records differ: the dependency's own shows that this `up` changes
    # it, and the old inputs show a restart that is still due.
    records: tuple[Props, Props] = (news.get(DEPLOYED_DIGESTS, {}), olds.get(DIGESTS, {}))
    digests: Props = news.get(DIGESTS, {})
    return sorted(
        name
        for name, digest in digests.items()
        if any(record.get(name, digest) != digest for record in records)
    )


def checked(olds: Props, news: Props) -> dict[str, Any]:
    """Returns the inputs to store, with a new mark if the service must restart."""
    stored = {key: value for key, value in news.items() if key != DEPLOYED_DIGESTS}
    if MARK in olds:
        stored[MARK] = olds[MARK]
    if changed := causes(olds, news):
        digests = [news[DIGESTS][name] for name in changed]
        text = repr([olds.get(MARK), *digests])
        unknown = [digest for digest in digests if isinstance(digest, Unknown)]
        stored[MARK] = unknown[0] if unknown else hashlib.sha256(text.encode()).hexdigest()[:16]
    return stored


def is_due(olds: Props, news: Props) -> bool:
    """Returns whether an update with these checked inputs must replace the service's tasks."""
    return olds.get(MARK) != news.get(MARK)


def reason(changed: Iterable[str]) -> str:
    """Describes the restart that the ``changed`` dependencies cause."""
    return f"restarts after the change of {', '.join(changed)}"


def with_restart(plan: ServicePlan | None, changed: Iterable[str]) -> ServicePlan:
    """Adds the restart to the plan of a service's own changes."""
    plan = plan or ServicePlan(changes=[], remarks=[], edited=[])
    return ServicePlan(
        changes=plan["changes"],
        remarks=[*plan["remarks"], reason(changed)],
        edited=[*plan["edited"], "ForceUpdate"],
    )
