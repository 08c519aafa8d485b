"""Decides from a rollout's old and new inputs what it must send. Does no I/O."""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from components.compose.identifiers import ROLLED_BACK_LABEL
from components.compose.units import whole_numbers
from components.dynamic.props import DRIFT
from components.remote.swarm_objects import ServiceObject, ServiceSpec
from components.services.readiness.convergence import is_kept_ended
from components.services.specs import one_time
from components.services.specs.drift import changed_keys, differ_in_default_check, moved_proxy
from components.services.specs.fingerprints import digest_at

from . import rollout_restarts
from .rollout_props import HANDOVER, RolloutInputs, RolloutOutputs, has_spec, trial_of


@dataclass(frozen=True, kw_only=True)
class Running:
    """What is known of the service, besides its rollout's properties."""

    service: ServiceObject
    can_roll_back: bool = False
    """Whether its present version may return if a new one fails."""
    has_completed: bool = False
    """Whether its tasks have completed, as a migration's do. Needed only for a forced rollout."""
    was_stopped: bool = False
    """Whether a handover has stopped it."""
    is_in_doubt: bool = False
    """Whether an unfinished run may have sent it a spec that the state lacks."""
    is_renewed: bool = False
    """Whether this run renews its anonymous volumes."""


@dataclass(frozen=True, kw_only=True)
class Send:
    """Send ``spec``. With ``restarts``, the tasks are replaced even if theirs is unchanged."""

    spec: ServiceSpec
    restarts: bool
    rolls_back: bool


@dataclass(frozen=True, kw_only=True)
class Resume:
    """Send no spec, and only resume a paused update. With ``has_new_spec``, the service is known
    to match the new inputs, so the state may record their spec."""

    has_new_spec: bool
    rolls_back: bool


def decide(old: RolloutOutputs, new: RolloutInputs, running: Running) -> Send | Resume:
    """Returns the action for a rollout whose last outputs are ``old``."""
    spec, present = whole_numbers(new["spec"]), running.service["Spec"]
    rolls_back = running.can_roll_back and is_new_version(old, new)
    restarts = rollout_restarts.is_due(old, new) or changes_default_check(
        new, present, is_in_doubt=running.is_in_doubt
    )
    # The spec shows none of these.
    must_send = restarts or running.is_renewed or new.get("login", "") != old.get("login", "")
    if not must_send and _stays_ended(old, new, running):
        spec = deepcopy(spec)
        one_time.mark_ended(spec)

    applies_spec = _applies_spec(old, new, running)
    if applies_spec and (must_send or changed_keys(spec, present)):
        return Send(spec=spec, restarts=restarts, rolls_back=rolls_back)
    # Unless the file has changed, Swarm's previous spec is from an older update.
    is_edited = old["spec_digest"] != new["spec_digest"]
    return Resume(has_new_spec=applies_spec, rolls_back=rolls_back and is_edited)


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
    if "spec" not in olds or not is_forced(news):
        return False
    return olds["spec"]["TaskTemplate"] != news["spec"]["TaskTemplate"]


def changes_default_check(news: RolloutInputs, running: ServiceSpec, *, is_in_doubt: bool) -> bool:
    """Returns whether the stack has changed between ``file:`` and ``compose:``, or may have in an
    unfinished run. Only under ``compose:`` does an unhealthy container keep running."""
    is_converted = news.get(HANDOVER, {}).get("is_converted") or is_in_doubt
    return is_converted and differ_in_default_check(news["spec"], running)


def is_forced(news: RolloutInputs) -> bool:
    """Returns whether a handover or a removed network demands a rollout, even without an edit."""
    return bool(news.get(HANDOVER, {}).get("is_forced"))


def is_new_attempt(olds: RolloutOutputs, news: RolloutInputs) -> bool:
    """Returns whether an update or a handover may have stopped or changed the service. This is
    false in a Pulumi refresh, which passes the inputs from its state as ``news``."""
    attempts = {"attempt": news.get("attempt"), "trial_attempt": trial_of(news).get("attempt")}
    return any(value and value != olds.get(key) for key, value in attempts.items())


def _applies_spec(old: RolloutOutputs, new: RolloutInputs, running: Running) -> bool:
    """Returns whether an update makes the service match its spec. Otherwise it only waits for the
    tasks, as after a restore or a change of the managers."""
    if running.is_renewed or running.was_stopped or is_first_spec(old, new):
        return True
    if any(old.get(key) != new.get(key) for key in ("spec_digest", "replicas", "login", DRIFT)):
        return True
    if rollout_restarts.is_due(old, new) or is_forced(new):
        return True
    has_ended = is_kept_ended(running.service)
    if running.is_in_doubt and not has_ended:
        return True
    if "attempt" not in trial_of(new):
        return False
    # An update changes services behind Pulumi's back. A completed one must not run again.
    return not has_ended or ROLLED_BACK_LABEL in running.service["Spec"].get("Labels", {})


def _stays_ended(old: RolloutOutputs, new: RolloutInputs, running: Running) -> bool:
    """Returns whether the service has completed, and a forced rollout changes nothing but its
    networks. That is no reason to repeat its task."""
    has_ended = running.has_completed or is_kept_ended(running.service)
    if not has_ended or "spec" not in old or not is_forced(new):
        return False
    spec, present = whole_numbers(new["spec"]), running.service["Spec"]
    if "attempt" in trial_of(new) or "Replicated" not in spec["Mode"]:
        return False
    # A stop takes the service's replicas and ports, and adds labels.
    differences = {*changed_keys(spec, present)} - {"deploy.mode", "ports", "deploy.labels"}
    return differences.union(changed_keys(spec, whole_numbers(old["spec"]))) <= {"networks"}
