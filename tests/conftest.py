"""A skipped test fails unless its reason is listed here, so a green run has run its tests."""

from __future__ import annotations

from collections.abc import Generator
from typing import TypeVar

import pytest

Report = TypeVar("Report", pytest.TestReport, pytest.CollectReport)

# How each reason begins.
ALLOWED_SKIPS = (
    # Tests that run only on request.
    "CLOUDLET_ORIGINAL_SHOP ",
    "CLOUDLET_STACK_FILES ",
    "CLOUDLET_TEMPLATES ",
    "CLOUDLET_CP_MEGABYTES ",
    "CLOUDLET_DROPS_WITHOUT_REPAIR ",
    # Unit tests must run without these programs, which cloudlet does not install for them.
    "the docker CLI is not installed",
    "this docker CLI has no `stack config`",
    "needs Chromium",
    "micromamba is not installed",
    "GitHub's machines have jq",
)


def _checked(report: Report) -> Report:
    # An expected failure also counts as skipped, but has no such tuple.
    if report.skipped and isinstance(report.longrepr, tuple):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if not reason.startswith(ALLOWED_SKIPS):
            report.outcome = "failed"
            report.longrepr = (
                f"skipped: {reason}\nGive the test what it needs, or add this reason to "
                "ALLOWED_SKIPS in tests/conftest.py"
            )
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    return _checked((yield))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    return _checked((yield))
