"""The workflows on GitHub: what nobody can try here is at least read with care."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from cloudlet.toolchain import versions
from tests.support.lab.git_commits import commit

ROOT = Path(__file__).parents[3]
FILES = sorted((ROOT / ".github" / "workflows").glob("*.yml"))
# Whether the run may know a secret or write: never on a pull request from a fork.
OURS = (
    "github.event.pull_request.head.repo.full_name == github.repository "
    "&& github.actor != 'dependabot[bot]'"
)


def load(file: Path) -> dict[Any, Any]:
    return yaml.safe_load(file.read_text())


def steps(file: Path) -> Iterator[dict[str, Any]]:
    for job in load(file)["jobs"].values():
        yield from job["steps"]


def named(name: str) -> dict[Any, Any]:
    return load(ROOT / ".github" / "workflows" / f"{name}.yml")


@pytest.fixture(params=FILES, ids=lambda file: file.stem)
def workflow(request: pytest.FixtureRequest) -> Path:
    return request.param


def test_tests_run_on_every_push_and_previews_on_pull_requests() -> None:
    # YAML reads the key `on` as true.
    assert "push" in named("tests")[True]
    assert list(named("preview")[True]) == ["pull_request"]


def starts(workflow: Path, event: str, head: str = "", **variables: str) -> bool:
    """Whether GitHub starts a job in the repository `ours`, for a pull request from `head`."""
    values = {f"vars.{name}": value for name, value in variables.items()} | {
        "github.event_name": event,
        "github.repository": "ours",
        "github.event.pull_request.head.repo.full_name": head,
    }

    def holds(condition: str) -> bool:
        filled = re.sub(r"\w+\.[\w.]+", lambda name: repr(values.get(name[0], "")), condition)
        return eval(filled.replace("&&", "and").replace("||", "or"))

    # GitHub skips a job that needs a skipped one.
    jobs = [job for job in load(workflow)["jobs"].values() if "needs" not in job]
    return event in load(workflow)[True] and any(holds(job.get("if", "True")) for job in jobs)


def test_a_users_repository_runs_only_the_preview(workflow: Path) -> None:
    assert starts(workflow, "pull_request", "ours") == (workflow.stem == "preview")
    assert not starts(workflow, "push")
    assert not starts(workflow, "schedule")


def test_a_forks_pull_request_is_tested_although_it_gets_no_variables(workflow: Path) -> None:
    expected = workflow.stem in ("tests", "macos", "preview")
    assert starts(workflow, "pull_request", "fork") == expected


def test_one_variable_enables_the_tests_and_one_the_manual(workflow: Path) -> None:
    is_test = workflow.stem in ("tests", "macos")
    assert starts(workflow, "push", CLOUDLET_DEVELOPMENT="true") == is_test
    assert starts(workflow, "push", CLOUDLET_PUBLISH_MANUAL="true") == (workflow.stem == "manual")


def test_a_mac_of_each_processor_installs_and_previews() -> None:
    job = named("macos")["jobs"]["preview"]
    assert ["intel" in name for name in job["strategy"]["matrix"]["runner"]] == [False, True]
    assert "make preview" in [step.get("run") for step in job["steps"]]


def test_every_action_is_pinned_by_its_commit(workflow: Path) -> None:
    used = re.findall(r"uses: *(.*)", workflow.read_text())
    assert used
    for action in used:
        assert re.fullmatch(r"[\w-]+/[\w-]+@[0-9a-f]{40} # v\d+\.\d+\.\d+", action)


def test_a_job_has_no_more_rights_than_it_names(workflow: Path) -> None:
    text = load(workflow)
    assert text["permissions"] == {}
    for name, job in text["jobs"].items():
        allowed = {("contents", "read"), ("pull-requests", "write")}
        if (workflow.stem, name) == ("manual", "publish"):
            allowed = {("pages", "write"), ("id-token", "write")}
        assert set(job["permissions"].items()) <= allowed
        assert job["timeout-minutes"] <= (180 if workflow.stem == "long-tests" else 60)


def test_no_code_of_a_fork_meets_a_secret(workflow: Path) -> None:
    text = workflow.read_text()
    assert not {"pull_request_target", "workflow_run"} & set(load(workflow)[True])
    for line in text.splitlines():
        if re.search(r"secrets[.\[]\w", line):
            assert re.search(r"matrix.lab != 'dev' && \(?secrets", line)
    for step in steps(workflow):
        if step.get("uses", "").startswith("actions/checkout@"):
            assert step["with"]["persist-credentials"] is False
        if "GH_TOKEN" in step.get("env", {}):
            assert step["if"].endswith(f"&& {OURS} }}}}")


def test_what_others_write_is_never_part_of_a_script(workflow: Path) -> None:
    for step in steps(workflow):
        assert "${{" not in step.get("run", "")


@pytest.mark.integration
def test_the_scripts_pass_shellcheck(workflow: Path) -> None:
    shellcheck = shutil.which("shellcheck", path=f"{ROOT}/.venv/bin:{os.environ['PATH']}")
    if shellcheck is None:
        pytest.skip("no shellcheck for this machine")
    for step in steps(workflow):
        if "run" in step:
            checked = subprocess.run(
                [shellcheck, "--shell=bash", "-"],
                input=step["run"],
                capture_output=True,
                text=True,
                check=False,
            )
            assert checked.returncode == 0, checked.stdout


def test_pulumi_is_the_version_that_the_checkout_wants() -> None:
    used = [
        step["with"]["pulumi-version"]
        for step in steps(ROOT / ".github/workflows/preview.yml")
        if step.get("uses", "").startswith("pulumi/actions@")
    ]
    assert used
    assert set(used) == {versions.WANTED}


@pytest.mark.integration
@pytest.mark.parametrize(("known", "call"), [("", "issues/7/comments"), ("42", "comments/42")])
def test_a_lab_has_one_comment_and_a_long_plan_is_cut_after_a_line(tmp_path, known, call):
    step = named("preview")["jobs"]["preview"]["steps"][-1]
    line = "- `a` `<b>` → `c`\n"
    (tmp_path / "plan.md").write_text(line * 5000)
    (tmp_path / "gh").write_text(f'#!/bin/sh\necho "$*" >>calls\necho "{known}"\n')
    (tmp_path / "gh").chmod(0o755)
    given = {"ISSUES": "issues", "NUMBER": "7", "MARK": "<!-- m -->", "RUNNER_TEMP": str(tmp_path)}
    environment = os.environ | given | {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    subprocess.run(["bash", "-e", "-c", step["run"]], env=environment, check=True)
    _, written = (tmp_path / "calls").read_text().splitlines()
    assert written.endswith(f"{call} --field body=@comment.md")
    comment = (tmp_path / "comment.md").read_text()
    assert comment.startswith("<!-- m -->\n")
    assert comment.endswith(line)
    assert len(comment) < 65_536


@pytest.mark.skipif(shutil.which("jq") is None, reason="GitHub's machines have jq")
@pytest.mark.integration
def test_each_lab_gets_a_preview_and_its_own_passphrase_or_a_line_that_says_why_not(tmp_path):
    shutil.copy(ROOT / "Pulumi.lab.yaml", tmp_path)
    for lab, key in {"room-3": "encryptionsalt", "kms": "secretsprovider", "old": "config"}.items():
        (tmp_path / f"Pulumi.{lab}.yaml").write_text(f"{key}: x\n")
    commit(tmp_path)
    (tmp_path / "Pulumi.old.yaml").unlink()
    commit(tmp_path)
    script = named("preview")["jobs"]["labs"]["steps"][-1]["run"]
    environment = os.environ | {"GITHUB_OUTPUT": "output", "GITHUB_STEP_SUMMARY": "summary"}
    subprocess.run(["bash", "-ec", script], cwd=tmp_path, env=environment, check=True)
    outputs = dict(line.split("=") for line in (tmp_path / "output").read_text().splitlines())
    assert json.loads(outputs["names"]) == ["kms", "room-3"]
    assert json.loads(outputs["passphrases"])["room-3"] == "PULUMI_CONFIG_PASSPHRASE_ROOM_3"
    assert re.findall(r"Pulumi\.(\w+)", (tmp_path / "summary").read_text()) == ["lab", "old"]


@pytest.mark.integration
def test_the_scheduled_run_has_every_file_of_lab_tests(tmp_path: Path) -> None:
    assert "schedule" in named("long-tests")[True]
    (script,) = (step for step in named("long-tests")["jobs"]["parts"]["steps"] if "run" in step)
    output = tmp_path / "output"
    environment = os.environ | {"GITHUB_OUTPUT": str(output)}
    subprocess.run(["bash", "-ec", script["run"]], cwd=ROOT, env=environment, check=True)
    folders = {file.parent.name for file in (ROOT / "tests/lab").rglob("test_*.py")}
    assert {*json.loads(output.read_text().removeprefix("names="))} == {
        "unit",
        "simulation",
        *folders,
    }


def test_the_scheduled_run_sets_each_variable_without_which_a_test_is_skipped() -> None:
    reasons = (ROOT / "tests/conftest.py").read_text()
    needed = set(re.findall(r'"(CLOUDLET_\w+) "', reasons))
    job = named("long-tests")["jobs"]["test"]
    assert needed
    assert needed <= {name for step in job["steps"] for name in step.get("env", {})}
