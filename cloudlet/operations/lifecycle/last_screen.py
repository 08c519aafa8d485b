"""Arranges `up`'s summary for a terminal, where only the last screen is read."""

import math
import os
from collections.abc import Collection, Sequence
from dataclasses import replace

from cloudlet.terminal.printing import wrapped
from components.project.hints import hint

from . import summary
from .summary import Row, Summary


def facts(whole: Summary, stand_ins: Sequence[str]) -> list[Row]:
    """Returns what the summary says, so that the next `up` can tell what is new."""
    phones = map(_without_battery, whole.phones)
    access = [*whole.places, *whole.closed, *whole.logins, *whole.passwords]
    return [*access, *phones, tuple(stand_ins)]


def lines(
    whole: Summary,
    stand_ins: Sequence[str],
    warnings: Sequence[str],
    known: Collection[Row],
    screen: os.terminal_size,
) -> list[str]:
    """Returns the lines to print. They end with the addresses and logins, new ones first, and the
    warnings. Everything else is left out if an earlier `up` has made it ``known``."""

    def new(rows: Sequence[Row]) -> list[Row]:
        return [row for row in rows if row not in known]

    above = [] if tuple(stand_ins) in known else [*stand_ins]
    above += summary.phone_table(
        [row for row in whole.phones if _without_battery(row) not in known]
    )
    only_new = Summary(
        places=new(whole.places),
        closed=new(whole.closed),
        logins=new(whole.logins),
        passwords=new(whole.passwords),
    )
    new_first = replace(
        only_new,
        places=sorted(whole.places, key=lambda row: row in known),
        closed=sorted(whole.closed, key=lambda row: row in known),
        logins=sorted(whole.logins, key=lambda row: row in known),
    )
    last = summary.addresses(new_first)
    # The shell's prompt takes a line, too.
    fits = _height([*last, *warnings], screen.columns) < screen.lines
    if not fits and only_new not in (Summary(), new_first):
        last = [*summary.addresses(only_new), "", f"The next `{hint('up')}` lists all addresses."]
    return [*above, *last, *warnings]


def _without_battery(phone: Row) -> Row:
    return tuple(
        cell for cell, name in zip(phone, summary.COLUMNS, strict=True) if name != "battery"
    )


def _height(printed: Sequence[str], columns: int) -> int:
    shown = wrapped("\n".join(printed), columns).split("\n")
    return sum(math.ceil(len(line) / columns) or 1 for line in shown)
