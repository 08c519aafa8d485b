"""A green run has skipped only tests that may be skipped."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.clone.clean_copy import IN_PLACE

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(
    ("test", "green"),
    [
        ("def test(): pytest.skip('needs Chromium')", True),
        ("@pytest.mark.xfail\ndef test(): assert False", True),
        ("def test(): pytest.skip('no busybox')", False),
        ("@pytest.mark.skipif(True, reason='no busybox')\ndef test(): pass", False),
        ("pytest.importorskip('no_such_module')", False),
    ],
)
def test_a_skip_that_is_not_listed_fails_the_run(tmp_path: Path, test: str, *, green: bool) -> None:
    shutil.copy(Path(__file__).parents[2] / "conftest.py", tmp_path)
    (tmp_path / "test_one.py").write_text(f"import pytest\n{test}\n")
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-p", "pytest_timeout"],
        cwd=tmp_path,
        env={
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            "GITHUB_ACTIONS": "true",
            IN_PLACE: "1",
            "PYTHONPATH": str(Path(__file__).parents[3]),
        },
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode == 0) == green, done.stdout
    assert ("ALLOWED_SKIPS" in done.stdout) != green
    assert ("\n::warning title=Skipped tests (1)::" in done.stdout) == ("Chromium" in test)
