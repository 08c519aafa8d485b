"""How the stand-in language host judges the end of a program: as the official one does."""

from __future__ import annotations

import sys
from pathlib import Path

import pulumi
import pytest
import yaml

from cloudlet.toolchain.stand_ins.language_host import packages
from cloudlet.toolchain.stand_ins.language_host.program import ProgramResult, _result_of
from components.dynamic import interruption

ROOT = Path(__file__).parents[4]


@pytest.fixture
def logged(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    lines: list[str] = []
    monkeypatch.setattr(pulumi.log, "error", lines.append)
    return lines


def test_a_mistake_in_a_labs_file_is_logged_once(logged, tmp_path, monkeypatch) -> None:
    # The mocks of an earlier test stay set.
    monkeypatch.setattr("components.pulumi_compat.is_mocked", lambda: False)
    with pytest.raises(SystemExit) as ended, interruption.report_run_error():
        raise pulumi.RunError("phones: unknown key")
    assert ended.value.code == interruption.ALREADY_REPORTED
    assert _result_of(ended.value, tmp_path) == ProgramResult(shown=True)
    assert logged == ["phones: unknown key"]


def test_a_program_that_ends_with_a_status_of_its_own_is_reported(
    logged: list[str], tmp_path: Path
) -> None:
    outcome = _result_of(SystemExit(3), tmp_path)
    assert outcome == ProgramResult(error="program exited with non-zero exit code: 3")
    assert logged == []


def test_what_is_no_mistake_of_the_users_passes_through() -> None:
    with pytest.raises(ValueError, match="ours"), interruption.report_run_error():
        raise ValueError("ours")


def test_a_lock_file_above_the_program_chooses_the_tool_unless_the_project_names_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    (tmp_path / "poetry.lock").touch()
    assert "poetry" in packages.refusal(tmp_path / "labs", {})
    for project in (ROOT / "Pulumi.yaml", ROOT / "lab_template" / "Pulumi.yaml"):
        options = yaml.safe_load(project.read_text())["runtime"]["options"]
        assert packages.refusal(tmp_path / "labs", options) == ""


def test_an_environment_without_pip_is_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "pip", None)
    assert "pip" in packages.refusal(tmp_path, {"toolchain": "pip"})
