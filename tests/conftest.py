"""Sorts the tests into tiers. A skipped test fails unless its reason is listed here, so a green run
has run its tests."""

from __future__ import annotations

import asyncio
import gc
import os
import tempfile
from collections import Counter
from collections.abc import Generator
from importlib.util import find_spec
from pathlib import Path
from typing import TypeVar

import pytest

from tests.clone import clean_copy

Report = TypeVar("Report", pytest.TestReport, pytest.CollectReport)

TESTS = Path(__file__).resolve().parent
MARKS_OF_FOLDERS = {TESTS / "lab": "lab", TESTS / "unit/scripts": "integration"}
INSTALL = "pip install -r requirements.txt -r tests/requirements.txt -r load_test/requirements.txt"
NEEDED_MODULES = (
    *("pulumi", "hypothesis", "importlinter", "playwright", "pyrage", "pytest_timeout"),
    *("locust", "matplotlib", "pg8000"),
)
USERS_VARIABLES = (
    *("PULUMI_STACK", "PULUMI_OPTION_STACK"),
    *("STACK", "CI", "NO_COLOR", "SSH_AUTH_SOCK", "REGISTRY_AUTH_FILE"),
    *("PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE", "PULUMI_BACKEND_URL"),
    *("PULUMI_ACCESS_TOKEN", "PULUMI_OPTION_CONFIG_FILE", "PULUMI_HOME", "PULUMI_PARALLEL"),
    *("CLOUDLET_BACKUP_PASSPHRASE", "CLOUDLET_PHONE_PASSWORD", "CLOUDLET_WIFI_PASSWORD"),
    "CLOUDLET_ALERTS_TO",
    *("CLOUDLET_OFFLINE", "CLOUDLET_CLOSED_LAB", "CLOUDLET_REPORT_URL", "CLOUDLET_DEBUG"),
    *("CLOUDLET_LISTEN_TIMEOUT", "CLOUDLET_ROLLOUT_TIMEOUT", "CLOUDLET_TAKE_OVER"),
    *("CLOUDLET_FORCE", "CLOUDLET_PRUNE", "CLOUDLET_RENEW", "CLOUDLET_CLEANUP"),
    "CLOUDLET_MADE_UP_SECRETS",
)
# With these, the slower tests reach this computer's Docker and the package servers.
COMPUTERS_VARIABLES = (
    *("DOCKER_HOST", "DOCKER_CONTEXT", "DOCKER_CONFIG"),
    *("http_proxy", "https_proxy", "no_proxy", "SSL_CERT_FILE"),
)
# These limits end a test that hangs, and include its fixtures. The first mark that it has counts.
TIMEOUT_MINUTES = {"slow": 150, "lab": 45, "integration": 15}
FAST_TIMEOUT_MINUTES = 2
# With Python's default, the fast tests spend a twentieth of their time on garbage collection.
OBJECTS_PER_COLLECTION = 50_000
# How each reason begins.
ALLOWED_SKIPS = (
    # Tests that run only on request.
    "CLOUDLET_ORIGINAL_IMAGES ",
    "CLOUDLET_STACK_FILES ",
    "CLOUDLET_TEMPLATES ",
    "CLOUDLET_CP_MEGABYTES ",
    "CLOUDLET_DROPS_WITHOUT_REPAIR ",
    # Unit tests must run without these programs, which cloudlet does not install for them.
    "the docker CLI is not installed",
    "this docker CLI has no `stack config`",
    "needs Chromium",
    "GNOME Keyring is not installed",
    "micromamba is not installed",
    "GitHub's machines have jq",
)


@pytest.hookimpl(tryfirst=True)
def pytest_cmdline_main(config: pytest.Config) -> None:
    if not all(map(find_spec, NEEDED_MODULES)):
        raise pytest.UsageError(f"the tests need more packages; run: {INSTALL}")
    clean_copy.restart_if_used(config)
    _remove_time_limits_of_hypothesis()


def _remove_time_limits_of_hypothesis() -> None:
    """They would fail a property test whenever the computer is busy."""
    from hypothesis import HealthCheck, settings  # noqa: PLC0415  it may be missing before

    settings.register_profile(
        "patient", deadline=None, suppress_health_check=[HealthCheck.too_slow]
    )
    settings.load_profile("patient")


def pytest_configure(config: pytest.Config) -> None:
    """Runs only the fast tests, unless the command has `-m` or a path below the folder tests."""
    _leave_the_users_choices_alone(config)
    gc.set_threshold(OBJECTS_PER_COLLECTION)
    # Pulumi's outputs need an event loop, and Python creates none on demand.
    asyncio.set_event_loop(asyncio.new_event_loop())
    paths = [(config.invocation_params.dir / each).resolve() for each in config.args]
    has_paths = config.args_source == config.ArgsSource.ARGS
    if not config.option.markexpr and (not has_paths or any(map(TESTS.is_relative_to, paths))):
        config.option.markexpr = "not lab and not integration and not slow"


def _leave_the_users_choices_alone(config: pytest.Config) -> None:
    """No test uses or changes the lab that the checkout has selected, or the user's keyring. No
    variable of the manual changes a test's result."""
    folder = tempfile.TemporaryDirectory(prefix="cloudlet-selection-")
    config.add_cleanup(folder.cleanup)
    os.environ["CLOUDLET_SELECTION_FILE"] = f"{folder.name}/selected-lab"
    os.environ["PYTHON_KEYRING_BACKEND"] = "keyring.backends.null.Keyring"
    for name in USERS_VARIABLES:
        os.environ.pop(name, None)


def pytest_itemcollected(item: pytest.Item) -> None:
    for folder, mark in MARKS_OF_FOLDERS.items():
        if item.path.is_relative_to(folder):
            item.add_marker(mark)
    if item.config.getoption("timeout") is None and "PYTEST_TIMEOUT" not in os.environ:
        limits = (it for mark, it in TIMEOUT_MINUTES.items() if item.get_closest_marker(mark))
        item.add_marker(pytest.mark.timeout(60 * next(limits, FAST_TIMEOUT_MINUTES)))


def pytest_collection_finish() -> None:
    """Each full garbage collection would search all modules and collected tests again."""
    gc.freeze()


def _checked[Report: (pytest.TestReport, pytest.CollectReport)](report: Report) -> Report:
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


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """GitHub shows these lines on the page of a run. Nobody reads the log of a green job."""
    if os.environ.get("GITHUB_ACTIONS"):
        skipped = terminalreporter.stats.get("skipped", ())
        for reason, count in Counter(report.longrepr[2] for report in skipped).items():
            terminalreporter.write_line(f"::warning title=Skipped tests ({count})::{reason}")
