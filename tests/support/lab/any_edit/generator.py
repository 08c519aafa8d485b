"""Invents sites and their edits from a seed. Does no I/O."""

from collections.abc import Callable
from copy import deepcopy
from dataclasses import dataclass
from random import Random

from tests.support.lab.any_edit import files
from tests.support.lab.any_edit.changes import CHANGES, Editor
from tests.support.lab.any_edit.handovers import handovers
from tests.support.lab.any_edit.model import RESOURCE_KINDS, Site, is_valid, tidy

# Changes with these words are twice as likely. Without `add`, a site would soon lose its resources.
_FAVOURED = {"service", "network", "stack", "add"}
_ATTEMPTS_FOR_A_CHANGE = 20
_ATTEMPTS_FOR_AN_EDIT = 2000


@dataclass(frozen=True, kw_only=True)
class Edit:
    before: Site
    after: Site
    changes: tuple[str, ...]

    @property
    def handovers(self) -> list[str]:
        return handovers(self.before, self.after)

    def __str__(self) -> str:
        needs = f" (hands over: {', '.join(self.handovers)})" if self.handovers else ""
        return f"{self.after.prefix}: {'; '.join(self.changes)}{needs}"


def first_site(seed: int, number: int) -> Site:
    random = Random(f"{seed}/{number}")
    while True:
        site = Site(number=number)
        editor = Editor(site, random)
        editor.add_stack()
        editor.add_stack()
        editor.add_service()
        for kind in ("network", *random.choices(RESOURCE_KINDS, k=3)):
            editor.add_resource(kind)
        editor.add_hostname()
        tidy(site)
        if is_valid(site):
            return site


def next_edit(
    site: Site, seed: int, step: float, is_wanted: Callable[[Edit], bool] = lambda _: True
) -> Edit:
    """Returns an edit with one to three changes. If the site allows no edit for which
    ``is_wanted`` is true, it returns a different one, so that the series goes on."""
    random = Random(f"{seed}/{site.number}/{step}")
    attempts = 0
    while True:
        after, changes = site, []
        for _ in range(random.randint(1, 3)):
            name, after = _with_one_change(after, random)
            changes.append(name)
        edit = Edit(before=site, after=after, changes=tuple(changes))
        attempts += 1
        if _differ(site, after) and (is_wanted(edit) or attempts > _ATTEMPTS_FOR_AN_EDIT):
            return edit


def _with_one_change(site: Site, random: Random) -> tuple[str, Site]:
    weights = [2 if _FAVOURED.intersection(name.split()) else 1 for name in CHANGES]
    while True:
        (name,) = random.choices(list(CHANGES), weights)
        # Several attempts, so that a change which seldom fits is not much rarer than the others.
        for _ in range(_ATTEMPTS_FOR_A_CHANGE):
            changed = deepcopy(site)
            try:
                CHANGES[name](Editor(changed, random))
            except IndexError:
                continue
            tidy(changed)
            if is_valid(changed) and _differ(site, changed):
                return name, changed


def _differ(one: Site, other: Site) -> bool:
    return files.outline(one) != files.outline(other)
