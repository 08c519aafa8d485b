"""Formats tables. On a terminal they fit its width; in a pipe, each row stays on one line."""

import shutil
import sys
from collections.abc import Sequence
from typing import Final

lazy from rich.console import Console
lazy from rich.table import Column, Table
lazy from rich.text import Text

from components.project.hints import option_hint

from . import printing

_GAP: Final = "  "
# A column up to this width has values such as "3 of 128 MB", which wrap last.
_SHORT: Final = 15

Rows = Sequence[Sequence[str]]


def table(
    rows: Rows,
    *,
    optional: Sequence[str] = (),
    indent: str = "",
    wide: bool = False,
    splits_words: bool = True,
) -> list[str]:
    """Formats the rows as lines. Each column is as wide as its widest cell.

    If the table is too wide for the terminal, the columns whose headings are listed in ``optional``
    are dropped in that order, until it fits. If it is still too wide, cells wrap. A command with
    such columns must offer ``--wide``, which sets ``wide`` and keeps each row whole. Without
    ``splits_words``, the rows also stay whole if wrapping would split a name that users must type.
    """
    if not sys.stdout.isatty():
        return [indent + line for line in whole(rows)]
    width = shutil.get_terminal_size().columns - len(indent)
    rows = [[printing.plain(cell) for cell in row] for row in rows]
    lines = whole(rows) if wide else fitted(rows, width, optional, splits_words=splits_words)
    return [indent + line for line in lines]


def fitted(
    rows: Rows, width: int, optional: Sequence[str] = (), *, splits_words: bool = True
) -> list[str]:
    """Formats the rows for lines of ``width`` characters, by the rules of :func:`table`."""
    hidden: list[str] = []
    for heading in optional:
        if heading in rows[0] and _width(rows) > width:
            column = rows[0].index(heading)
            rows = [[*row[:column], *row[column + 1 :]] for row in rows]
            hidden.append(heading)
    # Other characters may be two columns wide, which only Rich measures.
    is_simple = all(cell.isascii() and "\n" not in cell for row in rows for cell in row)
    must_split = sum(_longest_words(rows)) + len(_GAP) * (len(rows[0]) - 1) > width
    is_whole = (is_simple and _width(rows) <= width) or (must_split and not splits_words)
    lines = whole(rows) if is_whole else _wrapped(rows, width)
    if hidden:
        lines.append(printing.wrapped(f"{option_hint('wide')} adds: {', '.join(hidden)}", width))
    return lines


def _widths(rows: Rows) -> list[int]:
    return [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]


def _longest_words(rows: Rows) -> list[int]:
    return [
        max((len(word) for row in rows for word in row[column].split()), default=0)
        for column in range(len(rows[0]))
    ]


def _width(rows: Rows) -> int:
    return sum(_widths(rows)) + len(_GAP) * (len(rows[0]) - 1)


def whole(rows: Rows) -> list[str]:
    """Formats each row as one unwrapped line, so that the user can copy commands from the cells."""
    widths = _widths(rows)
    return [
        _GAP.join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
        for row in rows
    ]


def _wrapped(rows: Rows, width: int) -> list[str]:
    # A name or an address must stay in one piece, so prose wraps first.
    words = _longest_words(rows)
    room = width - len(_GAP) * (len(words) - 1)
    widths: Sequence[int | None] = [None] * len(words)
    full = _widths(rows)
    short = [length if length <= _SHORT else word for length, word in zip(full, words, strict=True)]
    least = short if sum(short) <= room else words
    if sum(least) <= room < sum(full):
        widths = _narrowed(full, least, room)
    columns = (Column(overflow="fold", width=column_width) for column_width in widths)
    grid = Table.grid(*columns, padding=(0, len(_GAP), 0, 0))
    for row in rows:
        grid.add_row(*map(Text, row))
    console = Console(width=width, height=len(rows))
    return [
        "".join(segment.text for segment in line).rstrip() for line in console.render_lines(grid)
    ]


def _narrowed(widths: list[int], least: Sequence[int], room: int) -> list[int]:
    while sum(widths) > room:
        widths[max(range(len(widths)), key=lambda column: widths[column] - least[column])] -= 1
    return widths
