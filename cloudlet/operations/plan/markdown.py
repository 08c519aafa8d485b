"""Renders the preview of `up` as Markdown, for a comment on a pull request. Does no I/O.

All user text is inside code spans or fences, where GitHub renders no link, mention, image or HTML.
Each code span stays on one line, so the output may safely be truncated after any line.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from components.compose.report import one_line

from . import text, wording
from .model import Plan, PlanAction, ValueChange
from .wording import PlanRow

_VERBS: Final = {
    PlanAction.ADD: "**add** ",
    PlanAction.CHANGE: "",
    PlanAction.REPLACE: "**replace** ",
    PlanAction.REMOVE: "**remove** ",
}


def as_markdown(plan: Plan) -> str:
    """Renders the plan, with summary and warnings first, because long PR comments get truncated."""
    blocks = [f"### {'No plan' if plan.errors else 'Plan'} for the lab {_code(plan.lab)}"]
    blocks += wording.basis(plan, quote=_code)
    if sentences := wording.summary(plan, quote=_code):
        blocks.append(" ".join(sentences))
    blocks += [*_messages("Errors", plan.errors), *_messages("Warnings", plan.warnings)]
    for title, rows in wording.sections(plan):
        blocks += [f"#### {title}", "\n".join(_list(rows))]
    return "\n\n".join([*blocks, *_messages("Notes", plan.notes)])


def _list(rows: Sequence[PlanRow]) -> Iterator[str]:
    subjects = [(row.action, row.names, row.nested) for row in rows]
    for at, row in enumerate(rows):
        indent = "  " * row.nested
        head = f"{indent}- {_VERBS[row.action]}{', '.join(map(_code, row.names))}"
        is_first = subjects[at] not in subjects[max(at - 1, 0) : at]
        if is_first and subjects[at] not in subjects[at + 1 : at + 2]:
            yield f"{head}: {_fact(row.fact)}" if row.fact else head
        else:
            yield from [head] * is_first
            yield f"{indent}  - {_fact(row.fact)}"


def _fact(fact: ValueChange | str) -> str:
    if isinstance(fact, str):
        return _code(fact)
    old, new = ("none" if side is None else _code(side or '""') for side in text.values(fact))
    return f"{_code(fact.key)} {old} → {new}"


def _messages(title: str, messages: Sequence[str]) -> list[str]:
    if not messages:
        return []
    body = "\n".join(
        line for message in messages for line in text.message_lines(message, text.WIDTH)
    )
    fence = _backticks(body, least=3)
    return [f"#### {title}", f"{fence}text\n{body}\n{fence}"]


def _code(value: str) -> str:
    value = one_line(value)
    ticks = _backticks(value, least=1)
    # Markdown strips one space from both ends of a code span.
    space = " " if value.strip(" ") and {value[0], value[-1]} & {"`", " "} else ""
    return f"{ticks}{space}{value}{space}{ticks}"


def _backticks(value: str, *, least: int) -> str:
    return "`" * max([least, *(len(run) + 1 for run in re.findall("`+", value))])
