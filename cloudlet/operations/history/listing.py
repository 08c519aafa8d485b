"""`history`: lists the record of deployments, and the steps back to one of its entries. No I/O."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import asdict, replace
from typing import Final

from cloudlet.operations.errors import OperationError
from cloudlet.terminal.tables import table
from components.compose import build_names
from components.history.origin import FOLLOWER_SUBJECT
from components.history.record import Deployment, History, Result, ServiceChange
from components.history.store import RecordReading
from components.project.hints import hint
from components.storage.downgrades.image_history import contrast

from . import verdict

COLUMNS: Final = ("id", "time", "admin", "commit", "subject", "result", "changes")
_ID_LENGTH: Final = 6
_MAX_CHANGES: Final = 3


def entries(history: History, app: str) -> list[Deployment]:
    """Returns the listed runs, the newest first; with ``app``, only that application's part of
    those that concern it. Raises OperationError if the record does not know it."""
    listed = [run for run in reversed(history.runs) if run.is_listed]
    known = sorted({name for run in history.runs for name in run.applications})
    if not app or not history.runs:
        return listed
    if app not in known:
        raise OperationError(
            f"the record of deployments has no application {app!r}; it has "
            f"{', '.join(known) or 'none'}"
        )
    parts = (
        replace(
            run,
            result=run.applications.get(app, run.result),
            changes=[change for change in run.changes if change.application == app],
        )
        for run in listed
        # Nobody knows what a killed run has changed, or whose files have ended a run early.
        if app in run.applications or run.result is Result.UNFINISHED or not run.applications
    )
    return [
        run for run in parts if run.changes or run.result not in (Result.DEPLOYED, Result.PARTIAL)
    ]


def text(history: History, app: str, *, wide: bool) -> str:
    """Formats the running commit, any problem, and the table of runs."""
    problem, runs = verdict.problem(history), entries(history, app)
    lines = [verdict.what_runs(history), *([f"- {problem.message}"] if problem else [])]
    if runs:
        rows = [COLUMNS, *(_row(run, is_whole=wide or bool(app)) for run in runs)]
        lines += ["", *table(rows, optional=("admin",), wide=wide), ""]
        lines.append(f"`{hint('history', back='ID')}` prints the steps back to an entry.")
    return "\n".join(lines)


def as_json(reading: RecordReading, app: str) -> str:
    """Formats the JSON of docs/guides/monitoring.md. Scripts rely on it: only add new keys."""
    problem = verdict.problem(reading.history)
    document = verdict.as_json(reading.history) | {
        "problem": problem and asdict(problem),
        "certain": not reading.doubt,
        "deployments": [verdict.run_as_json(run) for run in entries(reading.history, app)],
    }
    return json.dumps(document, indent=2)


def steps_back(history: History, entry: str) -> Iterator[str]:
    """Yields the steps to the files of the run with this id. Raises OperationError if it has none
    that git could bring back."""
    found = [run for run in history.runs if run.is_listed and run.id.startswith(entry)]
    of_commit = [run for run in entries(history, "") if run.source.commit.startswith(entry)]
    if of_commit and not found:
        best = max(of_commit, key=lambda run: (run.source.is_commit, run.result is Result.DEPLOYED))
        raise OperationError(
            f"{entry} is a commit, not the id of an entry; for its entry, write "
            f"`{hint('history', back=best.id[:_ID_LENGTH])}`"
        )
    if len(found) != 1:
        raise OperationError(
            f"{entry!r} is not the id of one entry; `{hint('history')}` lists them"
        )
    (run,) = found
    if not run.source.is_commit:
        raise OperationError(
            f"{entry} has deployed {run.source}, which git cannot bring back; choose a different "
            f"entry, or write its images into the files, and run `{hint('up')}`"
        )
    if run.result is not Result.DEPLOYED:
        yield f"warning: this entry's result is not `deployed`, but `{run.result}`"
    others = f"--no-merges --invert-grep --grep='^{FOLLOWER_SUBJECT}'"
    yield f"To go back to {run.source}, in a clone without uncommitted edits:"
    yield "    git pull"
    yield f"    git revert --no-edit {others} {run.source.commit[:12]}..HEAD"
    yield "    git push"
    yield f"    {hint('up')}"
    yield (
        "That reverts every later commit of the repository, also in other folders. If there is "
        'none, git says "empty commit set"; go on.'
    )
    later = [other for other in history.runs if other.time > run.time]
    newer = {
        change.application
        for other in later
        for change in other.changes
        if change.old and change.new and change.old != change.new
        if other.applications.get(change.application) is not Result.FAILED
    }
    for name in sorted(newer):
        yield (
            f"{name} has got a different image since. If that is a newer tag, and may have "
            f"migrated its data, `up` holds {name} back, and names the label with which a commit "
            f"accepts that. Without git, `{hint('update', app=name, undo=True)}` takes its last "
            "update or build back, with the data of that moment."
        )


def _row(run: Deployment, *, is_whole: bool) -> tuple[str, ...]:
    source = run.source
    changes = _in_words(run.changes)
    if not is_whole and len(changes) > _MAX_CHANGES:
        changes[_MAX_CHANGES:] = [f"and {len(changes) - _MAX_CHANGES} more"]
    return (
        run.id[:_ID_LENGTH],
        verdict.when(run),
        run.admin,
        f"{source.commit[:8]}{' + edits' * source.uncommitted}" or "-",
        source.subject or "-",
        run.result,
        ", ".join(changes) or "-",
    )


def _in_words(changes: Iterable[ServiceChange]) -> list[str]:
    """Describes the changes. Services that go from one image to the same other share an entry."""
    services: dict[tuple[str, str], list[str]] = {}
    for change in changes:
        is_shared = change.old and change.new and change.old != change.new
        key = (change.application if is_shared else change.service, _what(change))
        services.setdefault(key, []).append(change.service)
    return [f"{' and '.join(names)} {what}".strip() for (_, what), names in services.items()]


def _what(change: ServiceChange) -> str:
    if not change.service:
        return f"files of {change.application}"
    if not change.new:
        return "removed"
    if not change.old:
        return f"added with {build_names.shown(change.new)}"
    if change.old == change.new:
        return "changed"
    return " → ".join(contrast(change.old, change.new))
