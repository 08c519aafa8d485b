"""Picks a test round's commands and faults from a random seed and a round number. Does no I/O."""

import random
from collections.abc import Sequence
from typing import NamedTuple

SAFE, PLAIN = STACKS = ("safe", "plain")
# A step targets a role, because only the running lab shows which phone has it.
HOME, STANDBY, PLAIN_HOME, OTHER = "home", "standby", "plain-home", "other"
FAULTS = ("power", "wifi", "frozen", "cut", "split", "dockerd")
# This many rounds of one seed cover all short actions, and half of the long ones.
HAND = 5


class RoundStep(NamedTuple):
    """One step of a fault test: a user's action, or the start or end of a fault.

    ``aim`` is the target phone's role, such as standby. With the flag ``waits``, the lab gets time
    to react to a fault. With the flag ``stays``, the simulated user cannot end the fault early.
    """

    kind: str
    aim: str = ""
    stack: str = ""
    waits: bool = False
    stays: bool = False

    def __str__(self) -> str:
        marks = ["waits"] * self.waits + ["stays"] * self.stays
        words = " ".join(filter(None, [self.kind, self.stack, self.aim]))
        return f"{words} ({', '.join(marks)})" if marks else words


_AIMS = (HOME, HOME, HOME, STANDBY, STANDBY, PLAIN_HOME, PLAIN_HOME, OTHER)
_FAULT_WEIGHTS = (8, 3, 1, 2, 1, 1)
_SHORT = (
    *map(RoundStep, ("up", "refresh-up", "failover", "backup", "restore-volumes", "status")),
    *map(RoundStep, ("delete-volume", "edit")),
    *(RoundStep("move", stack=stack) for stack in STACKS),
)
# Faults may start and end between the halves of a long action.
_LONG = (
    ("down", "up"),
    ("backup", "restore-lab"),
    ("recover", "rejoin"),
    ("take-over",),
    ("replace", "adopt"),
    ("replace", "adopt"),
    ("rename",),
    ("remove", "add"),
    ("remove-dead", "add"),
    ("switch-failover", "switch-failover"),
)
_UPDATES = (("update",), ("update-dies",), ("update-undo",), (), ())
ACTIONS = frozenset({step.kind for step in _SHORT}.union(*_LONG, *_UPDATES))
_WITH_AIM = ("recover", "replace", "rename", "remove", "remove-dead")
_WITH_STACK = ("restore-volumes", "edit", "switch-failover")


def draw(seed: int, number: int) -> list[RoundStep]:
    """Picks a test round at random: three user actions, 1-2 faults, and maybe an image update."""
    chance = _chance(seed, number)
    aim, stack = chance.choice(_AIMS), chance.choice((SAFE, SAFE, PLAIN))
    (long,) = _deal(_LONG, 1, seed, number)
    steps = [RoundStep(kind) for kind in long]
    for short in _deal(_SHORT, 2, seed, number):
        # A lab that is down refuses most commands for that reason alone.
        places = [
            place for place in range(len(steps) + 1) if not place or steps[place - 1].kind != "down"
        ]
        steps.insert(chance.choice(places), short)
    steps = [step._replace(aim=aim) if step.kind in _WITH_AIM else step for step in steps]
    steps = [step._replace(stack=stack) if step.kind in _WITH_STACK else step for step in steps]
    for target in dict.fromkeys(chance.choices(_AIMS, k=chance.choice((1, 1, 2)))):
        (kind,) = chance.choices(FAULTS, _FAULT_WEIGHTS)
        start = chance.choice((0, chance.randrange(len(steps))))
        steps.insert(chance.randint(start + 1, len(steps)), RoundStep("end", target))
        waits, stays = chance.random() < 0.6, chance.random() < 0.6
        steps.insert(start, RoundStep(kind, target, waits=waits, stays=stays))
    for kind in _deal(_UPDATES, 1, seed, number)[0]:
        steps.insert(chance.choice(_places_for_update(steps)), RoundStep(kind, stack=stack))
    return steps


def _places_for_update(steps: Sequence[RoundStep]) -> list[int]:
    """Returns where `update` may be inserted: anywhere but between the two steps of one action."""
    halves = [place for place, step in enumerate(steps) if any(step.kind in long for long in _LONG)]
    return [place for place in range(len(steps) + 1) if not halves[0] < place <= halves[-1]]


def _deal[Card](deck: Sequence[Card], count: int, seed: int, number: int) -> list[Card]:
    """Picks ``count`` of the actions in ``deck`` for round ``number``. Each random seed continues
    in the shuffled list where the previous one stopped, so a few seeds in a row cover them all."""
    series, within = divmod(number - 1, HAND)
    shuffle, first = divmod(((seed - 1) * HAND + within) * count, len(deck))
    return _chance("deck", count, series, shuffle).sample(deck, len(deck))[first : first + count]


def _chance(*parts: object) -> random.Random:
    return random.Random("/".join(map(str, ("owner", *parts))))  # noqa: S311  it must repeat
