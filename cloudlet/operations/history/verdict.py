"""Says what the record of deployments means, for `status`, `history` and `follow`. No I/O."""

from collections import defaultdict
from datetime import UTC, datetime
from typing import Any, Final

from cloudlet.operations.problems import Problem
from components.history.record import Deployment, History, Result, Source
from components.project.hints import hint

# By the last run's result: the kind of problem, and what has happened to that run's files.
_PROBLEMS: Final = {
    Result.FAILED: ("deployment-failed", "has failed"),
    Result.ROLLED_BACK: ("deployment-failed", "has failed"),
    Result.REFUSED: ("deployment-refused", "was refused"),
    Result.PARTIAL: ("deployment-partial", "is only partly deployed"),
    Result.UNFINISHED: ("deployment-unfinished", "is being deployed, or that run was killed"),
}


def when(run: Deployment) -> str:
    """Formats the time at which a run began, in the same way on every computer."""
    return f"{datetime.fromtimestamp(run.time, UTC):%Y-%m-%d %H:%M} UTC"


def what_runs(history: History) -> str:
    """Returns the sentence that names the running commit."""
    if not history.runs:
        return f"The lab has no record of deployments; the next `{hint('up')}` begins it."
    if source := history.running:
        return f"The lab runs {source}{f': {source.subject}' if source.subject else '.'}"
    if history.runs[-1].result is Result.RESTORED:
        return f"The lab runs the swarm of a backup; `{hint('up')}` deploys your files."
    names = defaultdict[Source, list[str]](list)
    for name, source in history.sources.items():
        names[source].append(name)
    parts = "; ".join(f"{', '.join(names[source])} from {source}" for source in names)
    return f"No commit runs wholly.{f' Last deployed: {parts}.' if parts else ''}"


def problem(history: History) -> Problem | None:
    """Returns the problem of the last run that no later one has mended."""
    if (run := _open_run(history)) is None:
        return None
    kind, words = _PROBLEMS[run.result]
    advice = f"`{hint('up')}` deploys the rest"
    if kind in ("deployment-failed", "deployment-refused"):
        advice = f"correct it or take it back, and run `{hint('up')}`"
    faults = [f"{name} {run.applications[name]}" for name in _faulty(run)]
    what = run.source if run.source.commit else "the last change"
    details = ", ".join([*faults, run.admin, when(run)])
    return Problem(kind=kind, subject="", message=f"{what} {words} ({details}); {advice}")


def _open_run(history: History) -> Deployment | None:
    mended: set[str] = set()
    for run in reversed(history.runs):
        if run.result is Result.PARTIAL:
            # Somebody who is still editing has chosen that, and no commit claims anything else.
            if run.source.is_commit and run.source != history.running:
                return run
            mended |= {name for name, word in run.applications.items() if word is Result.DEPLOYED}
            continue
        is_own_edit = run.result is Result.ROLLED_BACK and not run.source.is_commit
        is_mended = bool(faulty := _faulty(run)) and mended.issuperset(faulty)
        return None if run.result not in _PROBLEMS or is_own_edit or is_mended else run
    return None


def _faulty(run: Deployment) -> list[str]:
    faults = (Result.FAILED, Result.REFUSED, Result.ROLLED_BACK)
    return [name for name, result in run.applications.items() if result in faults]


def as_json(history: History) -> dict[str, Any]:
    """Returns the keys that `status` and `history` share. Scripts rely on them: only add keys."""
    running = history.running
    return {
        "running": running and _source_as_json(running),
        "applications": {name: _source_as_json(source) for name, source in history.sources.items()},
        "last": history.last and run_as_json(history.last),
    }


def _source_as_json(source: Source) -> dict[str, Any]:
    return {
        "commit": source.commit or None,
        "subject": source.subject,
        "uncommitted": source.uncommitted,
    }


def run_as_json(run: Deployment) -> dict[str, Any]:
    """Returns an entry of the JSON of `history`."""
    return {
        "id": run.id,
        "time": run.time,
        "admin": run.admin,
        **_source_as_json(run.source),
        "result": run.result,
        "applications": dict(run.applications),
        "changes": [
            {
                "application": change.application,
                "service": change.service or None,
                "from": change.old or None,
                "to": change.new or None,
            }
            for change in run.changes
        ],
    }
