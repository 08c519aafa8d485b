"""Notices that a killed or failed rollout may have sent a spec which the state does not know.

Pulumi saves a rollout's inputs only when it has succeeded. So if the edit is then taken back, the
rollout seems unchanged. The service's ``Drain`` is saved first, and counts the different specs that
were about to be sent. A rollout that has missed one of those numbers is in doubt.
"""

from collections.abc import Mapping
from typing import Any

from pulumi.output import Unknown

from components.dynamic.props import PREVIEW
from components.run import shared

# The input of a ``Drain`` with a hash of the spec that its rollout is about to send.
SPEC_HASH = "spec_hash"
# The input of both resources with the number of that spec.
_NUMBER = "spec_number"
# The id of a service's swarm, and the service's name.
_Key = tuple[str, str]


class _Run:
    def __init__(self) -> None:
        self.numbers: dict[_Key, int | Unknown] = {}
        self.is_preview = False
        self.in_doubt: set[_Key] = set()


def checked_drain(olds: Mapping[str, Any], news: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the inputs of a ``Drain`` with the number of its spec."""
    run, spec_hash = shared(_Run), news.get(SPEC_HASH)
    run.is_preview = bool(news.get(PREVIEW))
    number = int(olds.get(_NUMBER, 0)) + (spec_hash != olds.get(SPEC_HASH))
    run.numbers[_key(news)] = spec_hash if isinstance(spec_hash, Unknown) else number
    inputs = {key: value for key, value in news.items() if key != PREVIEW}
    return inputs | {_NUMBER: run.numbers[_key(news)]}


def rollout_inputs(olds: Mapping[str, Any], news: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the input of a rollout with the number of its spec. With ``--target``, Pulumi may not
    have checked the ``Drain``."""
    run, last = shared(_Run), int(olds.get(_NUMBER, 0))
    number = run.numbers.get(_key(news), last)
    # A preview reaches no phone.
    if isinstance(number, int) and number > last + 1 and not run.is_preview:
        run.in_doubt.add(_key(news))
    return {_NUMBER: number} if number else {}


def is_in_doubt(props: Mapping[str, Any]) -> bool:
    """Returns whether only the swarm can tell which spec the service has."""
    return _key(props) in shared(_Run).in_doubt


def _key(props: Mapping[str, Any]) -> _Key:
    # The preview of a new swarm does not know its id.
    swarm_id = props.get("swarm_id")
    return swarm_id if isinstance(swarm_id, str) else "", props["service"]
