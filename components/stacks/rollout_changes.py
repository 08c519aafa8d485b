"""Decides from a rollout's old and new inputs what it must send. Does no I/O."""

from collections.abc import Mapping
from typing import Any

from components.compose.identifiers import ROLLED_BACK_LABEL
from components.compose.units import whole_numbers
from components.dynamic.props import DRIFT
from components.remote.swarm_objects import ServiceObject
from components.services.convergence import is_kept_ended
from components.services.drift import (
    changed_keys,
    differ_in_default_check,
    moved_proxy,
)
from components.services.fingerprints import digest_at

from . import attempts, rollout_restarts
from .rollout_props import (
    HANDOVER,
    RolloutInputs,
    RolloutOutputs,
    has_spec,
    trial_of,
)


def new_digest(olds: Mapping[str, Any], news: RolloutInputs) -> str | None:
    """Returns the ``spec_digest`` of a new or changed service; ``None`` if it is unchanged."""
    if olds.get("file_digest", olds.get("spec_digest")) != news["file_digest"]:
        return news["file_digest"]
    if has_spec(olds) and has_spec(news) and (address := moved_proxy(olds["spec"], news["spec"])):
        return digest_at(news["file_digest"], address)
    return None


def is_first_spec(olds: Mapping[str, Any], news: Mapping[str, Any]) -> bool:
    """Returns whether the outputs ``olds`` are of a service that the first release has defined, in
    a different form. It gets its spec even without an edit, which restarts its tasks."""
    return "spec" not in olds and "spec" in news


def has_other_definition(replaced: Mapping[str, Any], news: RolloutInputs) -> bool:
    """Returns whether the rollout that this one replaces had a different compose definition."""
    return "file_digest" in replaced and replaced["file_digest"] != news["file_digest"]


def needs_login(props: RolloutInputs, running: ServiceObject) -> bool:
    """Returns whether a service that is taken over gets the registry login again. Swarm does not
    show the one that it has, which may be revoked. A job or a completed task must not run again."""
    is_job = not props["service_id"]
    return bool(props.get("login")) and not is_job and not is_kept_ended(running)


def is_new_version(olds: RolloutOutputs, news: RolloutInputs) -> bool:
    """Returns whether there is something to roll back. A new ``depends_on`` alone changes the
    digest, but not the spec. A switch between ``file:`` and ``compose:`` changes only the tasks,
    and is forced. Swarm cannot roll back a new number of replicas."""
    if olds["spec_digest"] != news["spec_digest"] or is_first_spec(olds, news):
        return olds.get("spec") != news["spec"]
    if "spec" not in olds or not news.get(HANDOVER, {}).get("is_forced"):
        return False
    return olds["spec"]["TaskTemplate"] != news["spec"]["TaskTemplate"]


def applies_spec(olds: RolloutOutputs, news: RolloutInputs, running: ServiceObject) -> bool:
    """Returns whether an update makes the service match its spec. Otherwise it only waits for the
    tasks, as after a restore or a change of the managers."""
    if any(olds.get(key) != news.get(key) for key in ("spec_digest", "replicas", "login", DRIFT)):
        return True
    if rollout_restarts.is_due(olds, news) or news.get(HANDOVER, {}).get("is_forced"):
        return True
    if is_first_spec(olds, news):
        return True
    if attempts.is_in_doubt(news) and not is_kept_ended(running):
        return True
    if "attempt" not in trial_of(news):
        return False
    # An update changes services behind Pulumi's back. A completed one must not run again.
    return not is_kept_ended(running) or ROLLED_BACK_LABEL in running["Spec"].get("Labels", {})


def gets_only_new_networks(
    olds: RolloutOutputs, news: RolloutInputs, running: ServiceObject
) -> bool:
    """Returns whether a handover or a removed network forces the rollout, and the service changes
    in nothing but its networks. That is no reason to repeat a completed task."""
    if "spec" not in olds or not news.get(HANDOVER, {}).get("is_forced"):
        return False
    spec = whole_numbers(news["spec"])
    if "attempt" in trial_of(news) or "Replicated" not in spec["Mode"]:
        return False
    # A stop takes the service's replicas and ports, and adds labels.
    differences = {*changed_keys(spec, running["Spec"])} - {"deploy.mode", "ports", "deploy.labels"}
    return differences.union(changed_keys(spec, whole_numbers(olds["spec"]))) <= {"networks"}


def needs_restart(olds: RolloutOutputs, news: RolloutInputs, running: ServiceObject) -> bool:
    """Returns whether the tasks are replaced even if their spec counts as unchanged."""
    return changes_default_check(news, running) or rollout_restarts.is_due(olds, news)


def changes_default_check(news: RolloutInputs, running: ServiceObject) -> bool:
    """Returns whether the stack has changed between ``file:`` and ``compose:``, or may have in an
    unfinished run. Only under ``compose:`` does an unhealthy container keep running."""
    is_converted = news.get(HANDOVER, {}).get("is_converted") or attempts.is_in_doubt(news)
    return is_converted and differ_in_default_check(news["spec"], running["Spec"])


def is_new_attempt(olds: RolloutOutputs, news: RolloutInputs) -> bool:
    """Returns whether an update or a handover may have stopped or changed the service. This is
    false in a Pulumi refresh, which passes the inputs from its state as ``news``."""
    attempts = {"attempt": news.get("attempt"), "trial_attempt": trial_of(news).get("attempt")}
    return any(value and value != olds.get(key) for key, value in attempts.items())
