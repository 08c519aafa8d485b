"""Concludes a round of `follow` from the lab's record of deployments. Does no I/O."""

import os
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from components.project.hints import hint

_WORDS: Final = {"refused": "was refused", "failed": "has failed", "rolled back": "has failed"}


@dataclass(frozen=True, kw_only=True)
class RoundResult:
    """A round's exit code, and one line about it that has no secret."""

    status: int
    summary: str


def of_commit(commit: str, record: Mapping[str, Any] | None, *, has_failed: bool) -> RoundResult:
    """Returns the exit code, and what to say of the commit. ``record`` is the JSON of `history`, or
    None if it cannot be read. ``has_failed`` says that the commit's last `up` here has failed."""
    retry = f"`{hint('follow', retry=True)}`"
    failure = f"push a new commit, or run {retry}"
    last: Mapping[str, Any] = (record and record["last"]) or {}
    running: Mapping[str, Any] = (record and record["running"]) or {}
    if _is_exactly(last, commit) and last["result"] in _WORDS:
        advice = [
            f"{name} was rolled back, and only `{hint('update', app=name)}` tries that again"
            for name, result in last["applications"].items()
            if result == "rolled back"
        ]
        return RoundResult(status=1, summary="; ".join([_WORDS[last["result"]], *advice, failure]))
    if _is_exactly(running, commit):
        return RoundResult(status=0, summary="is deployed")
    if has_failed:
        return RoundResult(status=1, summary=f"has failed; {failure}")
    if record is None:
        summary = "may not run: the lab's record cannot be read; a later round looks again"
        return RoundResult(status=os.EX_TEMPFAIL, summary=summary)
    if not last:
        return RoundResult(status=1, summary=f"is in no record of the lab; {retry} deploys it")
    files = f"commit {last['commit'][:8]}" if last["commit"] else "files without a commit"
    files += " with uncommitted edits" * last["uncommitted"]
    summary = f"is not what runs: the last run had {files} ({last['result']}); {retry} deploys it"
    # That run may still go on, and nothing is lost by asking again.
    status = os.EX_TEMPFAIL if last["result"] == "unfinished" else 1
    return RoundResult(status=status, summary=summary)


def with_upgrade(result: RoundResult, status: int) -> RoundResult:
    """Adds the exit code of an upgrade of the phones to a round's result."""
    if status == os.EX_TEMPFAIL:
        summary = f"{result.summary}; not all phones could be upgraded this time"
        return RoundResult(status=result.status or status, summary=summary)
    if status:
        summary = (
            f"{result.summary}; the upgrade of the phones has failed: run `{hint('upgrade')}`, "
            f"and then `{hint('follow', upgrade_phones=True)}`"
        )
        return RoundResult(status=1, summary=summary)
    return result


def _is_exactly(source: Mapping[str, Any], commit: str) -> bool:
    return source.get("commit") == commit and not source["uncommitted"]
