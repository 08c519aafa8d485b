"""The data model of a plan, which `preview` renders as text, JSON or Markdown. Does no I/O."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

STATE: Final = "state"


class ItemKind(StrEnum):
    """The kind of object that an entry in the preview of `up` describes."""

    PHONE = "phone"
    STACK = "stack"
    SERVICE = "service"
    VOLUME = "volume"
    NETWORK = "network"
    NAME = "name"
    SETTING = "setting"  # of the whole lab, such as `backup`
    RESOURCE = "resource"  # of the user's own program


class PlanAction(StrEnum):
    """What `up` would do with a phone, service or other object in a plan."""

    ADD = "add"
    CHANGE = "change"
    REPLACE = "replace"
    REMOVE = "remove"


class Effect(StrEnum):
    """What a change does to a running service, a phone, or the data in a volume."""

    RESTART = "restart"  # some task runs at all times
    PAUSE = "pause"  # for a moment, no task runs
    STOP = "stop"
    MAY_MOVE = "may-move"  # tasks restart if their phone no longer fits
    RUN_AGAIN = "run-again"  # a job
    DRAIN = "drain"  # the phone's tasks move to other phones
    PROGRAM_RESTART = "program-restart"
    DOCKER_RESTART = "docker-restart"
    RECONNECT = "reconnect"  # the phone joins a wifi
    DATA_STAYS = "data-stays"
    DATA_DELETED = "data-deleted"


@dataclass(frozen=True)
class ValueChange:
    """One setting's old and new value. ``None`` means unset. No value contains a secret."""

    key: str
    old: str | None
    new: str | None


@dataclass(frozen=True, kw_only=True)
class Item:
    """One entry of a plan: a phone, service or other object that `up` would change. A new object
    has its settings in ``changes``, and the main ones in ``summary``. ``remarks`` describe changes
    that have no old and new value, such as a repair."""

    kind: ItemKind
    name: str
    action: PlanAction
    stack: str | None = None
    summary: str = ""
    changes: tuple[ValueChange, ...] = ()
    remarks: tuple[str, ...] = ()
    effects: tuple[Effect, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Plan:
    """All changes that `up` would make. ``items`` lists them for the user, and is empty if Pulumi
    stopped with ``errors``. ``steps`` counts all changed Pulumi resources, listed or not.
    ``base`` has the old values: :data:`STATE`, a commit, or None if there is neither."""

    lab: str
    items: tuple[Item, ...] = ()
    steps: int = 0
    notes: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    errors: tuple[str, ...] = ()
    base: str | None = STATE

    def of_kind(self, kind: ItemKind) -> list[Item]:
        return [item for item in self.items if item.kind is kind]


def compare(
    old: Mapping[str, str | None], new: Mapping[str, str | None]
) -> tuple[ValueChange, ...]:
    """Returns the settings that differ, in the order of ``new``."""
    keys = dict.fromkeys([*new, *old])
    return tuple(
        ValueChange(key, old.get(key), new.get(key)) for key in keys if old.get(key) != new.get(key)
    )
