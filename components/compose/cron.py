"""Evaluates the cron expressions of scheduled jobs, with the rules of Debian's cron."""

import re
from datetime import datetime
from zoneinfo import ZoneInfo

lazy from cronsim import CronSim, CronSimError

from .model import Schedule

_NICKNAMES = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}
# The number of values of each field.
_FIELDS = {"minute": 60, "hour": 24, "day": 31, "month": 12, "weekday": 7}


def timetable(expression: str) -> str:
    """Expands a cron expression for ``run_jobs.sh``, which only looks numbers up in lists.

    The words are: minutes, hours, days, months, weekdays; ``and`` or ``or``, which combines day and
    weekday; and ``fixed`` for a time of day that must come once when summer time begins or ends.

    Raises:
        ValueError: what is wrong with the expression.
    """
    runs = _runs(Schedule(cron=expression), 0)
    weekdays = {day for day in runs.weekdays if isinstance(day, int)}
    if weekdays != runs.weekdays or min(runs.days) < 1:
        raise ValueError("has L, W or #, which standard cron lacks")
    lists = (runs.minutes, runs.hours, runs.days, runs.months, {day % 7 for day in weekdays})
    words = [",".join(map(str, sorted(numbers))) for numbers in lists]
    return " ".join([*words, "and" if runs.day_and else "or", "fixed" if runs.fixup_tz else "any"])


def step_warning(expression: str) -> str:
    """Returns a warning for a step such as ``*/90``, which runs hourly and not every 90 minutes."""
    for field, (unit, size) in zip(expression.split(), _FIELDS.items(), strict=False):
        if any(int(step) > size for step in re.findall(r"/([0-9]+)", field)):
            return (
                f"cron counts only {size} {unit}s and then starts again, so the job runs more "
                f"often than its step says; write a step of at most {size}"
            )
    return ""


def next_run(schedule: Schedule, after: float) -> float:
    """Returns the Unix time of the first run after the Unix time ``after``."""
    # In the hour that repeats in autumn, the first results may lie in its first pass.
    return next(at for run in _runs(schedule, after) if (at := run.timestamp()) > after)


def _runs(schedule: Schedule, after: float) -> CronSim:
    expression = _NICKNAMES.get(schedule.cron, schedule.cron)
    if expression.startswith("@") or expression.isalpha():
        raise ValueError(f"is none of {', '.join(_NICKNAMES)}")
    if len(expression.split()) != len(_FIELDS):
        raise ValueError("does not have five fields")
    try:
        return CronSim(expression, datetime.fromtimestamp(after, ZoneInfo(schedule.zone)))
    except CronSimError as error:
        rule = " (a range must ascend, as in 22-23,0-6 or sat-7)" * ("-" in expression)
        raise ValueError(f"has a {str(error).lower()}{rule}") from None
