"""Invents a round from a seed: an accident, and what each site's author does before and after it.
Does no I/O."""

import re
from collections.abc import Callable, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from random import Random

from tests.support.lab.any_edit import files
from tests.support.lab.any_edit.generator import Edit, next_edit
from tests.support.lab.any_edit.model import Site, kind_of

# A series draws from this deck, so that even a short one has each kind.
MISHAPS = ("kill", "kill", "kill", "crash", "crash", "freeze", "frozen refresh")
# Docker's events. After one that creates or removes, Pulumi has not yet recorded the change.
EVENTS = (
    *("network create", "service create", "container start") * 2,
    *("secret create", "config create", "service update", "service remove", "network remove"),
)
_ATTEMPTS = 2000


@dataclass(frozen=True, kw_only=True)
class Accident:
    mishap: str
    is_plain: bool
    """Whether the user runs `pulumi` itself, and not `cloudlet`."""
    refresh: str = ""
    """When the user also refreshes: `before` or `after` the mishap."""
    event: str = "service update"
    share: float = 0
    """How many of the expected events pass before the mishap. A count would not fit the replay of
    a single site."""

    def __str__(self) -> str:
        moment = {
            "kill": f" at {self.share:.0%} of {self.event}",
            "freeze": f" at {self.share:.0%} of {self.event}",
            "frozen refresh": f" at {self.share:.0%}",
        }.get(self.mishap, "")
        refresh = f", refresh {self.refresh}" if self.refresh else ""
        return f"{self.mishap}{moment}{refresh}, by {'pulumi' if self.is_plain else 'cloudlet'}"


@dataclass(frozen=True, kw_only=True)
class Step:
    """A site's edit, which meets the accident, and any edit that follows before the last `up`."""

    edit: Edit
    sequel: Edit | None = None

    @property
    def result(self) -> Site:
        return (self.sequel or self.edit).after

    def __str__(self) -> str:
        return (
            f"{self.edit}, then {'; '.join(self.sequel.changes)}" if self.sequel else f"{self.edit}"
        )


def next_accident(seed: int, number: int, wanted: str = "") -> Accident:
    """Returns the accident of a round. ``wanted`` is a pattern for its description."""
    lap, place = divmod(number - 1, len(MISHAPS))
    mishap = Random(f"{seed}/deck/{lap}").sample(MISHAPS, len(MISHAPS))[place]
    is_plain = (number + Random(f"{seed}/plain").randrange(2)) % 2 == 0
    random = Random(f"{seed}/accident/{number}")
    for _ in range(_ATTEMPTS):
        times = ("",) if mishap == "frozen refresh" else ("", "before", "before", "after")
        accident = Accident(
            mishap=mishap,
            is_plain=is_plain,
            refresh=random.choice(times),
            event=random.choice(EVENTS),
            share=random.randrange(100) / 100,
        )
        if re.search(wanted, str(accident)):
            return accident
        mishap, is_plain = random.choice(MISHAPS), random.random() < 1 / 2
    raise ValueError(f"no accident matches {wanted!r}; tests/README.md has an example")


def next_steps(
    sites: Sequence[Site],
    accident: Accident,
    seed: int,
    number: int,
    is_wanted: Callable[[Edit], bool] = lambda _: True,
) -> list[Step]:
    """Returns a step for each site. After a mishap in `up`, a third of the authors keep their
    edit, a third revert it, and a third edit again."""
    steps: list[Step] = []
    for site in sites:
        random = Random(f"{seed}/{site.number}/{number}/sequel")
        edit = next_edit(site, seed, number, is_wanted)
        if accident.mishap == "frozen refresh":
            steps.append(Step(edit=edit))
            continue
        good = edit.after
        has_crash = any(crashing(step.edit.after) for step in steps)
        if accident.mishap == "crash" and (random.random() < 1 / 4 or not has_crash):
            edit = _with_crash(edit, random)
        sequel = random.choice(("keep", "revert", "edit"))
        if sequel == "revert":
            after, changes = site, ("revert",)
        elif sequel == "edit":
            again = next_edit(good, seed, number + 1 / 2)
            after, changes = again.after, again.changes
        else:
            after, changes = good, ("correct the crash",)
        following = Edit(before=edit.after, after=after, changes=changes)
        steps.append(Step(edit=edit, sequel=None if after == edit.after else following))
    return steps


def crashing(site: Site) -> list[str]:
    return [site.docker_name(service) for service in site.services.values() if service.crashes]


def moment(accident: Accident, before: Sequence[Site], after: Sequence[Site]) -> tuple[str, int]:
    """Returns a pattern for Docker's events, and the number of the one at which the mishap comes.
    If the edits cause no event of the accident's kind, it is the first change of any kind."""
    kind, action = accident.event.split()
    kind = "service" if kind == "container" else kind
    old, new = _names(before, kind), _names(after, kind)
    expected = len(old - new if action == "remove" else new - old)
    if not expected:
        return "(service|network|secret|config) (create|update|remove)", 1
    return accident.event, 1 + int(accident.share * expected)


def _names(sites: Sequence[Site], kind: str) -> set[str]:
    return {
        site.docker_name(member)
        for site in sites
        for member in site.members()
        if kind_of(member) == kind
    }


def _with_crash(edit: Edit, random: Random) -> Edit:
    """One service crashes at its start: if possible a new one, or else one that has changed."""
    after = deepcopy(edit.after)
    old, new = (files.definitions([site], 1000) for site in (edit.before, after))
    starting = {
        after.docker_name(service): service
        for service in after.services.values()
        if service.mode != "scheduled job"
    }
    added = [name for name in starting if name not in old]
    changed = [name for name in starting if old.get(name) != new[name]]
    if not starting:
        return edit
    name = random.choice(added or changed or [*starting])
    starting[name].crashes = True
    return replace(edit, after=after, changes=(*edit.changes, f"{name} crashes"))
