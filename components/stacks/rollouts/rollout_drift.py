"""Finds and describes drift: differences between a running service and Pulumi's state."""

from collections.abc import Iterable

from components.compose.units import whole_numbers
from components.dynamic.props import DRIFT
from components.remote.swarm_objects import ServiceSpec
from components.services.specs.drift import changed_keys

from .rollout_props import DRIFTED_KEYS, RolloutInputs, RolloutOutputs, has_spec


def drifted_keys(props: RolloutOutputs, running: ServiceSpec) -> list[str]:
    """Returns a service's compose keys that changed outside of cloudlet, except ``replicas``."""
    keys = changed_keys(whole_numbers(props["spec"]), running) if "spec" in props else []
    return [key for key in keys if key != "deploy.mode"]


def plan_lines(olds: RolloutOutputs, news: RolloutInputs) -> Iterable[str]:
    """Yields the preview's lines about a service's drift, which a refresh saved in Pulumi's state.

    Drift in a key that was also edited in the compose file may come from an interrupted `up`. Only
    the preview can point that out, because a refresh does not read that file.
    """
    if DRIFT not in olds:
        return
    name, drifted = news["service"], olds.get(DRIFTED_KEYS, [])
    edited = _edited_keys(olds, news) if drifted else []
    unrecorded = [key for key in drifted if key in edited]
    if not unrecorded:
        yield olds[DRIFT]
        return
    if by_hand := [key for key in drifted if key not in edited]:
        yield manual_change_message(name, by_hand)
    yield (
        f"{name}: the state does not know the last change of its {format_keys(unrecorded)}, as "
        "after an interrupted `up`; `up` continues with what the file says"
    )


def _edited_keys(olds: RolloutOutputs, news: RolloutInputs) -> list[str]:
    if olds["spec_digest"] == news["spec_digest"] or "spec" not in olds or not has_spec(news):
        return []
    return changed_keys(whole_numbers(news["spec"]), whole_numbers(olds["spec"]))


def manual_change_message(name: str, keys: Iterable[str]) -> str:
    """Returns the message for a service whose ``keys`` somebody changed outside of cloudlet."""
    return f"{name}: somebody changed its {format_keys(keys)}; `up` changes it back"


def format_keys(keys: Iterable[str]) -> str:
    """Joins compose keys into a list for a message."""
    return ", ".join(key.replace("_", " ") for key in keys)
