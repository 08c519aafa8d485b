"""Tells the Pulumi program and its providers to which stacks `up APP` or `preview APP` is limited.

Such a command runs Pulumi twice. First a *survey* previews all edits. Then the limited run declares
only the named stacks' resources, and excludes all others of the survey and of the state.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from . import run_options
from .hints import hint


@dataclass(frozen=True, kw_only=True)
class Limit:
    """The limit of one run. Without ``stacks``, the run has none."""

    stacks: Sequence[str] = ()
    """The stacks that the user has named."""
    deployed: Mapping[str, Sequence[str]] = frozendict()
    """Each stack in the state, with Swarm's names of its services."""
    routing: str = ""
    """The phones' routing, if the lab's file has an edit of it. That edit concerns all stacks, so
    it waits."""
    volume_groups: Sequence[Mapping[str, Any]] = ()
    """The fields of each ``VolumeGroup`` in the state. A waiting stack keeps its own."""
    outputs: Mapping[str, Mapping[str, Any]] = frozendict()
    """The outputs ``pages`` and ``applications`` in the state."""
    declared: Sequence[str] | None = None
    """The stacks that the run may change: the named ones, and perhaps the proxy's. None in the
    survey, which has none of the following fields either."""
    changes_storage: bool = False
    """Whether the run changes the resources that serve the volumes of all stacks."""
    changes_hostnames: bool = False
    sent_images: Sequence[str] = ()
    """The images that earlier runs have sent to the phones."""
    borrowed: Mapping[str, Sequence[str]] = frozendict()
    """By KIND/NAME, the stack, Docker id and name in Swarm of the objects of waiting stacks."""
    checksum: str = ""
    """Of the waiting stacks' resources that the survey has seen. Pulumi would delete a new one."""
    is_whole: bool = False
    """Whether the run has all stacks, and excludes only resources that the survey found unchanged.
    It then counts as a deployment of the whole lab."""

    def names(self, stack: str) -> bool:
        """Returns whether the user wants the stack deployed."""
        return not self.stacks or stack in self.stacks

    def waits(self, stack: str) -> bool:
        """Returns whether this run must leave the stack as it is."""
        return self.declared is not None and stack not in self.declared

    @property
    def waiting_services(self) -> list[str]:
        """The deployed services that this run must leave as they are."""
        return [
            name for stack in filter(self.waits, self.deployed) for name in self.deployed[stack]
        ]

    def refusal(self, reason: str, others: Iterable[str] = ()) -> str:
        """Returns the error for an edit that needs the ``others``, or else the whole lab."""
        remedy = f"Run `{hint('up')}`, which deploys all edits"
        if more := sorted({*others} - {*self.stacks}):
            both = hint("up", app=",".join([*self.stacks, *more]))
            remedy = f"Run `{both}`, or `{hint('up')}` for all edits"
        return f"{', '.join(self.stacks)} cannot be deployed alone: {reason}. {remedy}"

    def dump(self) -> str:
        return json.dumps(asdict(self))


def parse(dumped: str) -> Limit:
    """Reads the result of :meth:`Limit.dump`; no text is no limit."""
    return Limit(**json.loads(dumped or "{}"))


def current() -> Limit:
    """Returns the limit of the run to which this program or provider belongs."""
    return parse(run_options.current().limit)
