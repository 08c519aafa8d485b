"""Renders a plan as text for a terminal, or as JSON. Does no I/O."""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict, replace
from typing import Final

import click
from rich.cells import cell_len, chop_cells

from components.compose.report import one_line

from . import wording
from .model import Plan, PlanAction, ValueChange
from .wording import PlanRow

WIDTH: Final = 80
_COLOURS: Final = {
    PlanAction.ADD: "green",
    PlanAction.CHANGE: "yellow",
    PlanAction.REPLACE: "magenta",
    PlanAction.REMOVE: "red",
}
_WIDEST_NAMES: Final = 34
_WIDEST_KEY: Final = 22
# For values longer than this, the plan shows only the differing part, with some context.
_LONGEST_VALUE: Final = 200
_CONTEXT: Final = 30
# A command in a message stays on one line, so that the user can copy it.
_WORD: Final = re.compile(r"(?:`[^`]{1,70}`|\S)+")


def as_json(plan: Plan) -> str:
    """Renders the whole plan as JSON, including the sentences of its summary."""
    fields = {**asdict(plan), "summary": wording.summary(plan)}
    return json.dumps(fields, indent=2)


def as_text(plan: Plan, *, width: int = WIDTH, colour: bool = False) -> str:
    """Renders the preview of `up` for a terminal. Error messages are not wrapped to ``width``."""

    def style(text: str, name: str) -> str:
        return click.style(text, fg=name) if colour else text

    lines = [f"{'No plan' if plan.errors else 'Plan'} for the lab {one_line(plan.lab)}"]
    lines += wording.basis(plan) if plan.base else []
    for title, rows in wording.sections(plan):
        lines += ["", title]
        for row, (first, *rest) in zip(rows, _table(rows, width), strict=True):
            sign = wording.SIGNS[row.action]
            is_marked = first.lstrip().startswith(sign)
            lines += [first.replace(sign, style(sign, _COLOURS[row.action]), is_marked), *rest]
    for label, texts in (("note:", plan.notes), ("warning:", plan.warnings)):
        lines += [""] if texts else []
        for text in texts:
            first, *rest = message_lines(f"{label} {text}", width)
            lines += [first.replace(label, style(label, "yellow"), label == "warning:"), *rest]
    for text in plan.errors:
        first, *rest = map(one_line, text.expandtabs().splitlines() or [""])
        lines += ["", f"{style('error:', 'red')} {first}", *(f"  {line}" for line in rest)]
    if sentences := wording.summary(plan):
        lines += ["", *_fill(_WORD.findall(one_line(" ".join(sentences))), width, "", "")]
    return "\n".join(lines)


def message_lines(text: str, width: int) -> list[str]:
    """Wraps a message to ``width``, and indents all lines after the first."""
    return [
        line
        for number, part in enumerate(text.expandtabs().splitlines())
        for line in _fill(_WORD.findall(one_line(part)), width, "  " * bool(number), "  ")
    ]


def values(change: ValueChange) -> tuple[str | None, str | None]:
    """Returns the old and new value, each on one line. Long values are cut to where they differ."""
    old, new = (side and one_line(side) for side in (change.old, change.new))
    if not old or not new or max(len(old), len(new)) <= _LONGEST_VALUE:
        return old, new
    same = _equal_start(old, new)
    start = max(same - _CONTEXT, 0)
    end = max(_equal_start(old[same:][::-1], new[same:][::-1]) - _CONTEXT, 0)
    one, other = (
        "…" * bool(start) + side[start : len(side) - end] + "…" * bool(end) for side in (old, new)
    )
    return one, other


def _equal_start(one: str, other: str) -> int:
    shorter = min(len(one), len(other))
    return next((at for at in range(shorter) if one[at] != other[at]), shorter)


def _table(rows: Sequence[PlanRow], width: int) -> Iterator[list[str]]:
    heads = [_head(row) for row in rows]
    with_facts = [head for head, row in zip(heads, rows, strict=True) if row.fact]
    column = _column(with_facts, min(_WIDEST_NAMES, width // 2))
    keys = _column((row.fact.key for row in rows if isinstance(row.fact, ValueChange)), _WIDEST_KEY)
    for at, (head, row) in enumerate(zip(heads, rows, strict=True)):
        above = rows[at - 1] if at else None
        repeats = above and replace(above, fact=row.fact) == row
        start = "" if repeats else head
        lines: list[str] = []
        if cell_len(start) + 2 > column or not row.fact:
            lines, start = _fill([start], width, "", " " * 6), ""
        start += " " * (column - cell_len(start))
        if isinstance(row.fact, ValueChange):
            lines += _change_lines(row.fact, start, keys, width)
        elif row.fact:
            lines += _fill(one_line(row.fact).split(" "), width, start, " " * column)
        yield lines


def _head(row: PlanRow) -> str:
    names = one_line(wording.listed(row.names, most=2))
    return f"{'    ' if row.nested else '  '}{wording.SIGNS[row.action]} {names}"


def _column(texts: Iterable[str], widest: int) -> int:
    return max((size for text in texts if (size := cell_len(text) + 2) <= widest), default=10)


def _change_lines(change: ValueChange, start: str, keys: int, width: int) -> list[str]:
    old, new = ("none" if side is None else side or '""' for side in values(change))
    key, indent = one_line(change.key), " " * cell_len(start)
    for gap in (max(keys - cell_len(key), 2), 2):
        if cell_len(line := f"{start}{key}{' ' * gap}{old} → {new}") <= width:
            return [line]
    # Long values need more room than the column has.
    if max(cell_len(old), cell_len(new)) + len(indent) + 4 > width:
        indent = " " * 6
    return [
        *_fill([key], width, start, indent),
        *_fill(old.split(" "), width, f"{indent}    ", f"{indent}    "),
        *_fill(new.split(" "), width, f"{indent}  → ", f"{indent}    "),
    ]


def _fill(words: Iterable[str], width: int, first: str, later: str) -> list[str]:
    """Wraps words like ``textwrap``, but counts terminal columns instead of characters."""
    lines, is_empty = [first], True
    room = max(width - max(cell_len(first), cell_len(later)), 10)
    for word in words:
        for piece in chop_cells(word, room) or [""]:
            if not is_empty and cell_len(lines[-1]) + 1 + cell_len(piece) > width:
                lines.append(later + piece)
            else:
                lines[-1] += piece if is_empty else f" {piece}"
            is_empty = False
    return lines
