"""The workflow that `cloudlet init` writes, in a clone that has no state and no key."""

import json
import os
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from cloudlet.project import WORKFLOW
from tests.support.lab import released
from tests.support.lab.git_commits import commit
from tests.support.lab.harness import ROOT
from tests.support.lab.installing import wheel, with_our_packages

pytestmark = pytest.mark.slow
PASSPHRASE = (ROOT / "lab/passphrase").read_text().strip()
SITE = """
services:
  web: {image: "busybox:1", env_file: site.env, volumes: ["./www:/www:ro"]}
  made: {build: made}
  same: {build: www}
"""


def step(runner, name, **variables):
    """Runs a step of the workflow as GitHub does, and returns the run's summary."""
    steps = yaml.safe_load((runner.folder / WORKFLOW).read_text())["jobs"]["preview"]["steps"]
    (script,) = (it["run"] for it in steps if it.get("id") == name)
    summary = runner.home / "summary.md"
    summary.write_text("")
    kept = {key: it for key, it in os.environ.items() if not key.startswith(("PULUMI_", "PYTHON"))}
    own = {"RUNNER_TEMP": runner.home, "GITHUB_STEP_SUMMARY": summary, **variables}
    done = subprocess.run(["bash", "-ec", script], cwd=runner.folder, env=kept | own, check=False)
    assert done.returncode == 0, summary.read_text()
    return summary.read_text()


def edit(file, old, new):
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


@pytest.fixture(scope="module")
def runner(tmp_path_factory):
    """A project with the labs dev and school, after the workflow has installed its cloudlet."""
    folder = tmp_path_factory.mktemp("pull request")
    author = with_our_packages(folder, "labs")
    author.run("python", "-m", "pip", "install", "--no-deps", "--no-compile", wheel(folder)).ok()
    author.cloudlet("init").ok()
    lab = yaml.safe_load((author.folder / "Pulumi.dev.yaml").read_text())
    lab["config"]["cloudlet:stacks"]["site"] = {"compose": "site"}
    lab["config"]["cloudlet:registry"] = {"phone": "phone-1"}
    lab["config"]["cloudlet:names"] = {"site": "site_web:80"}
    (author.folder / "Pulumi.school.yaml").write_text(yaml.safe_dump(lab))
    files = {"compose.yaml": SITE, "site.env": "A=sesame-old\n"}
    files |= dict.fromkeys(("made/Dockerfile", "www/Dockerfile"), "FROM busybox:1\n")
    for name, text in files.items():
        (author.folder / "site" / name).parent.mkdir(exist_ok=True)
        (author.folder / "site" / name).write_text(text)
    commit(author.folder)
    author.run("git", "clone", ".", "../runner").ok()
    next(folder.glob("*.whl")).unlink()
    made = replace(author, folder=folder / "runner", environment=folder / "runner/.venv")
    released.lend_pulumi(made.folder)
    # As after the step `setup-python`. This computer's python3 may be older.
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    step(made, "install", PIP_QUIET="1", PATH=path)
    assert made.cloudlet("--version").ok().output == author.cloudlet("--version").ok().output
    return made


@pytest.mark.promise("pull-request")
def test_the_comment_has_only_what_the_pull_request_changes(runner):
    edit(runner.folder / "stacks/go_coffee.yml", "limits: {memory: 128M", "limits: {memory: 160M")
    commit(runner.folder)
    comment = step(runner, "plan", LAB="dev")
    assert "Compared with the base commit" in comment
    stack, services = (it for it in comment.splitlines() if it.lstrip().startswith("- "))
    assert stack == "- `go_coffee`"
    assert services.endswith("`memory` `128M` → `160M`")
    assert runner.run("git", "status", "--porcelain").ok().output == ""


def test_a_fork_gets_a_diff_without_the_passphrase(runner):
    lab = runner.folder / "Pulumi.school.yaml"
    config = yaml.safe_load(lab.read_text())["config"]
    edit(
        lab,
        *(
            config["cloudlet:secrets"][f"{it}_PASSWORD"]["secure"]
            for it in ("RABBITMQ", "POSTGRES")
        ),
    )
    edit(lab, "role: worker", "role: worker\n      availability: pause")
    edit(lab, "site: site_web", "page: site_web")
    edit(runner.folder / "stacks/go_coffee.yml", "14-alpine", "13-alpine")
    edit(runner.folder / "site/site.env", "old", "new")
    edit(runner.folder / "site/made/Dockerfile", "\n", "\nUSER 1\n")
    commit(runner.folder)
    comment = step(runner, "plan", LAB="school")
    for expected in (
        "`phone-4`: `availability` `active` → `pause`",
        "`environment.A` `[secret]` → `[new secret]`",
        "`environment.RABBITMQ_URL` `[secret]` → `[new secret]`",
        "`made` - `image` `commit ",
        "`changed files: Dockerfile`",
        "**add** `page",
        "goes back to an older version",
        "compared in their encrypted form",
    ):
        assert expected in " ".join(comment.split())
    assert not [
        it
        for it in ("sesame", "placeholder", "`same`", "build same", "`portainer`")
        if it in comment
    ]


def test_a_backend_without_the_lab_is_reported_and_stays_empty(runner, tmp_path):
    commit(runner.folder)
    comment = step(runner, "plan", LAB="school", PASSPHRASE=PASSPHRASE, BACKEND=tmp_path.as_uri())
    assert "No changes." in comment
    assert "the backend has no state of the lab school" in comment
    command = f"PULUMI_BACKEND_URL={tmp_path.as_uri()} cloudlet preview --json 2>/dev/null"
    assert json.loads(runner.run("sh", "-c", command).ok().output)["base"] is None
    assert [*tmp_path.iterdir()] == []


def test_the_workflow_passes_actionlint(runner, tmp_path):
    if not (program := shutil.which("actionlint")):
        mamba = shutil.which("micromamba") or pytest.skip("micromamba is not installed")
        place = ["-r", tmp_path, "-p", tmp_path / "env", "-c", "conda-forge"]
        subprocess.run([mamba, "create", "-qy", *place, "actionlint=1.7.12"], check=True)
        program = tmp_path / "env/bin/actionlint"
    runner.run(program, WORKFLOW).ok()
