"""Decides from a rollout's old and new inputs what it must send. Does no I/O.

Pulumi saves a rollout's inputs only when it has succeeded. If the edit of a killed or failed one is
taken back, the rollout seems unchanged. So each spec has a label with its hash, and the
rollout records that label.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from components.base.slow_hash import slow_hash
from components.compose.identifiers import ROLLED_BACK_LABEL, SENT_LABEL
from components.compose.units import whole_numbers
from components.dynamic.props import DRIFT
from components.remote.swarm_objects import ServiceObject, ServiceSpec
from components.services import holds
from components.services.holds import Hold
from components.services.readiness.convergence import is_kept_ended
from components.services.specs import one_time
from components.services.specs.drift import changed_keys, differ_in_default_check, moved_proxy
from components.services.specs.fingerprints import digest_at
from components.storage.volumes.anonymous_volumes import MOVING_FROM

from . import rollout_restarts
from .rollout_props import HANDOVER, RolloutInputs, RolloutOutputs, has_spec, trial_of


@dataclass(frozen=True, kw_only=True)
class Running:
    """What is known of the service, besides its rollout's properties."""

    service: ServiceObject
    can_roll_back: bool = False
    """Whether its present version may return if a new one fails."""
    was_healthy: bool = False
    """Whether that version ran well. Needed only without a last rollout, or if tasks may end."""
    has_completed: bool = False
    """Whether its tasks have completed, as a migration's do. Needed only for a forced rollout."""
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


def decide(old: RolloutOutputs | None, new: RolloutInputs, running: Running) -> Send | Resume:
    """Returns the action for a rollout whose last outputs are ``old``, if it has any."""
    spec, present = labelled(new), running.service["Spec"]
    restarts = _changes_default_check(new, present)
    if old is None:
        # The service is new or taken over, or its first rollout has failed or was interrupted.
        is_new = running.was_healthy and bool(changed_keys(spec, present))
        has_login, is_edited = _needs_login(new, running.service), False
    else:
        is_new, is_edited = is_new_version(old, new), old["spec_digest"] != new["spec_digest"]
        has_login = new.get("login", "") != old.get("login", "")
        restarts |= rollout_restarts.is_due(old, new)
    rolls_back = running.can_roll_back and is_new
    # The spec shows none of these.
    must_send = restarts or running.is_renewed or has_login
    if old and not must_send and _stays_ended(old, new, running):
        one_time.mark_ended(spec)
    elif old and not (must_send or is_edited) and _is_held_although_ended(new, running.service):
        one_time.mark_ended(spec)
        must_send = True

    applies_spec = old is None or must_send or _applies_spec(old, new, running.service)
    if applies_spec and (must_send or changed_keys(spec, present)):
        return Send(spec=spec, restarts=restarts, rolls_back=rolls_back)
    # Unless the file has changed, Swarm's previous spec is from an older update.
    return Resume(has_new_spec=applies_spec, rolls_back=rolls_back and is_edited)


def labelled(props: RolloutInputs) -> ServiceSpec:
    """Returns the spec to send."""
    spec = whole_numbers(props["spec"])
    digest = slow_hash(json.dumps(spec, sort_keys=True).encode(), props["service"], 10_000)[:16]
    spec["Labels"] = spec.get("Labels", {}) | {SENT_LABEL: f"{digest} {_form(props)}"}
    return spec


def label_of(spec: ServiceSpec) -> str:
    """Returns what the output ``sent`` records of a service's spec; empty without the label."""
    return (spec.get("Labels") or {}).get(SENT_LABEL, "")


def is_unrecorded(old: RolloutOutputs, service: ServiceObject) -> bool:
    """Returns whether a rollout that has not succeeded has changed the service. Before it sends a
    spec, it stops one whose unnamed data moves, or that hands something over."""
    labels = service["Spec"].get("Labels") or {}
    is_stopped = MOVING_FROM in labels or holds.HANDOVER_RECORD in labels
    has_changed = is_stopped or label_of(service["Spec"]) != old.get("sent", "")
    return has_changed and not is_kept_ended(service) and Hold.MOVE not in labels


def mark_unrecorded(spec: ServiceSpec) -> None:
    """Makes the next `up` send whatever the files say by then."""
    spec["Labels"][SENT_LABEL] = f"stopped {_sent_form(spec)}"


def _sent_form(spec: ServiceSpec) -> str:
    return label_of(spec).rpartition(" ")[2]


def _form(props: RolloutInputs) -> str:
    return "compose" if "storage" in props else "file"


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


def _needs_login(props: RolloutInputs, running: ServiceObject) -> bool:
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


def _changes_default_check(new: RolloutInputs, running: ServiceSpec) -> bool:
    """Returns whether the stack has changed between ``file:`` and ``compose:``, perhaps in an
    unfinished run. Only under ``compose:`` does an unhealthy container keep running."""
    has_other_form = _sent_form(running) not in ("", _form(new))
    is_converted = new.get(HANDOVER, {}).get("is_converted") or has_other_form
    return is_converted and differ_in_default_check(new["spec"], running)


def is_forced(news: RolloutInputs) -> bool:
    """Returns whether a handover or a removed network demands a rollout, even without an edit."""
    return bool(news.get(HANDOVER, {}).get("is_forced"))


def is_in_update(news: RolloutInputs) -> bool:
    """Returns whether this run's update or an earlier command stops or changes the service."""
    return bool(trial_of(news).get("is_forced"))


def _applies_spec(old: RolloutOutputs, new: RolloutInputs, service: ServiceObject) -> bool:
    """Returns whether an update makes the service match its spec. Otherwise it only waits for the
    tasks, as after a restore or a change of the managers."""
    if any(old.get(key) != new.get(key) for key in ("spec_digest", "replicas", DRIFT)):
        return True
    if is_forced(new) or is_first_spec(old, new) or is_unrecorded(old, service):
        return True
    labels = service["Spec"].get("Labels", {})
    if holds.HANDOVER_RECORD in labels:
        return True
    # A completed service must not run again.
    return is_in_update(new) and (not is_kept_ended(service) or ROLLED_BACK_LABEL in labels)


def _stays_ended(old: RolloutOutputs, new: RolloutInputs, running: Running) -> bool:
    """Returns whether the service has completed, and a forced rollout changes nothing but its
    networks. That is no reason to repeat its task."""
    has_ended = running.has_completed or is_kept_ended(running.service)
    if not has_ended or "spec" not in old or not is_forced(new):
        return False
    spec, present = whole_numbers(new["spec"]), running.service["Spec"]
    if is_in_update(new) or "Replicated" not in spec["Mode"]:
        return False
    # A stop takes the service's replicas and ports, and adds labels.
    differences = {*changed_keys(spec, present)} - {"deploy.mode", "ports", "deploy.labels"}
    return differences.union(changed_keys(spec, whole_numbers(old["spec"]))) <= {"networks"}


def _is_held_although_ended(new: RolloutInputs, service: ServiceObject) -> bool:
    """Returns whether a completed service only needs to lose a hold that has stopped nothing."""
    is_held = not {Hold.NEWER_DATA, Hold.RENEWAL}.isdisjoint(holds.of(service["Spec"]))
    return is_held and is_in_update(new) and is_kept_ended(service)
