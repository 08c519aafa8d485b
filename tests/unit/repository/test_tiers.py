"""Which tests a command runs, and what `make test` does without simulated phones."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from cloudlet.simulator import commands
from cloudlet.simulator.preflight import UnsupportedError
from components.base.processes import capture
from tests.clone.clean_copy import IN_PLACE
from tests.support import with_phones

ROOT = Path(__file__).parents[3]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("", {"unit"}),
        (".", {"unit"}),
        ("tests", {"unit"}),
        ("tests/unit/scripts", {"scripts"}),
        ("tests/lab", {"lab"}),
        ("tests -m lab", {"lab"}),
    ],
)
def test_pytest_runs_only_fast_tests_unless_others_are_named(tmp_path, words, expected):
    for folder in ("unit", "unit/scripts", "lab"):
        (tmp_path / "tests" / folder).mkdir(parents=True)
        (tmp_path / "tests" / folder / "test_it.py").write_text("def test(): pass")
    for file in ("pyproject.toml", "tests/conftest.py"):
        shutil.copy(ROOT / file, tmp_path / file)
    (tmp_path / "tests/clone").symlink_to(ROOT / "tests/clone")
    command = [sys.executable, "-m", "pytest", "-p", "pytest_timeout", "--collect-only", "-q"]
    command += words.split()
    environment = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", IN_PLACE: "1"}
    listed = subprocess.check_output(command, cwd=tmp_path, env=environment, text=True)
    assert {Path(word).parent.name for word in listed.split() if "::" in word} == expected


@pytest.mark.integration
def test_a_test_that_hangs_fails(tmp_path):
    rules = (ROOT / "tests/conftest.py").read_text()
    (tmp_path / "conftest.py").write_text(f"{rules}\nFAST_TIMEOUT_MINUTES = 0.001\n")
    (tmp_path / "test_it.py").write_text("import time\ndef test(): time.sleep(60)")
    environment = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", IN_PLACE: "1", "PYTHONPATH": str(ROOT)}
    command = [sys.executable, "-m", "pytest", "-p", "pytest_timeout", tmp_path]
    assert "Failed: Timeout" in capture(command, env=environment).stdout


@pytest.mark.integration
@pytest.mark.parametrize("missing", ["hypothesis", "locust"])
def test_pytest_without_a_package_prints_only_the_readmes_line_that_installs_it(missing):
    hidden = f"import sys, pytest; sys.modules['{missing}'] = None; sys.exit(pytest.main())"
    environment = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = capture([sys.executable, "-c", hidden, ROOT / "tests/unit"], env=environment)
    (line,) = (done.stdout + done.stderr).strip().splitlines()
    assert done.returncode
    assert line.split("run: ")[1] in (ROOT / "tests/README.md").read_text().splitlines()


@pytest.fixture
def linux(monkeypatch):
    monkeypatch.setattr(sys, "platform", "linux")
    monkeypatch.setattr(commands, "check", lambda _: None)
    monkeypatch.setattr(commands, "down", lambda *_, **__: print("removed"))


@pytest.mark.parametrize("ci", ["", "true"])
def test_a_skipped_lab_is_the_last_line_and_no_failure(linux, monkeypatch, capsys, ci):
    def refuse(_lab):
        raise UnsupportedError("no Docker")

    monkeypatch.setattr(commands, "check", refuse)
    monkeypatch.setenv("CI", ci)
    assert with_phones.main(["never-started"]) == 0
    last = capsys.readouterr().out.splitlines()[-1].lower()
    assert last.endswith("skipped the test on simulated phones: no docker")


@pytest.mark.integration
def test_a_failed_lab_fails_make_test_and_is_removed_with_its_images(linux, capsys):
    assert with_phones.main([sys.executable, "-c", "raise SystemExit(2)"]) == 2
    assert capsys.readouterr().out == "removed\n"
