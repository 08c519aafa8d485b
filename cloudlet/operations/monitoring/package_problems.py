"""Finds phones with an outdated system, for `status`. Does no I/O."""

from collections.abc import Iterator, Mapping
from typing import Final

from cloudlet.operations.plural import count_of
from cloudlet.operations.problems import Problem
from components.phones.packages import PackageRecord, Release
from components.phones.survey import Survey
from components.project.hints import hint
from components.project.program_terms import setting_name

# stacks/monitoring/rules.yml has the same number.
OVERDUE_DAYS: Final = 30
_RELEASE_NOTICE_DAYS: Final = 30


def problems(surveys: Mapping[str, Survey]) -> Iterator[Problem]:
    """Yields the problems of phones that may lack security updates."""
    for phone, seen in surveys.items():
        if seen.release and seen.release.has_ended:
            text = describe_release(phone, seen.release)
            yield Problem(kind="release-ended", subject=phone, message=text)
        if seen.packages is None:
            continue
        if seen.packages.pending_days >= OVERDUE_DAYS:
            text = (
                f"{phone} lacks {count_of(seen.packages.count, 'update')}, the oldest for "
                f"{seen.packages.pending_days} days; `{hint('upgrade')}` installs updates, and "
                "reboots one phone at a time"
            )
            yield Problem(kind="packages-outdated", subject=phone, message=text)
        if seen.packages.unchecked_days >= OVERDUE_DAYS:
            text = (
                f"{_describe_unknown(phone, seen.packages)}. For a lab without internet access, "
                f"write {setting_name('cloudlet:engine: {checkUpdates: false}')}"
            )
            yield Problem(kind="packages-unknown", subject=phone, message=text)


def notes(surveys: Mapping[str, Survey]) -> Iterator[str]:
    """Yields a note for each of these conditions that is not yet a problem."""
    for phone, seen in surveys.items():
        if seen.release and 0 <= seen.release.days_left < _RELEASE_NOTICE_DAYS:
            yield describe_release(phone, seen.release)
        record = seen.packages
        if record and record.current_count is None and record.unchecked_days < OVERDUE_DAYS:
            yield _describe_unknown(phone, record)


def describe_release(phone: str, release: Release) -> str:
    """Returns when the phone's release ends, and what to do about it."""
    gets = "has had no security updates since" if release.has_ended else "gets updates only until"
    return (
        f"{phone} runs {release.name}, which {gets} {release.ends}; make a backup, and upgrade "
        "the phone to the next release of its system"
    )


def _describe_unknown(phone: str, record: PackageRecord) -> str:
    days = count_of(record.unchecked_days, "day")
    since = f"no check has succeeded for {days}" if record.unchecked_days else "its check failed"
    reason = f" ({record.error})" if record.error else ""
    return (
        f"{phone} does not know whether it lacks updates, because {since}{reason}; "
        f"`{hint('upgrade', list=True)}` checks again"
    )
