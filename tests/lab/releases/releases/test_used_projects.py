"""The manual's commands upgrade a project in which somebody has worked. No phone is needed."""

import os
import re
import shutil
import subprocess

import pytest

from cloudlet import project, shipped_files
from tests.support.lab import released
from tests.support.lab.harness import ROOT
from tests.support.lab.installing import Installed, with_our_packages

pytestmark = [pytest.mark.slow, pytest.mark.promise("used-projects")]

RELEASES = [it for it in vars(released).values() if re.fullmatch("[0-9a-f]{40}", str(it))]
RULES = "stacks/monitoring/rules.yml"
# http://10.213.1.1/a, with the key of Pulumi.dev.yaml.
ALERTS_TO = "v1:gVg4MPRHdYu9IEkX:/eROerIF4yYUvx+o1bjvT8HmvssAPuZbZBpPYOPrOmJhKyU="
LOCK = "stacks/school.lock.yml"


def git(folder, *words):
    return subprocess.check_output(["git", "-C", folder, *words], text=True).strip()


def clone_at(release, folder):
    """A clone from the day of the release, whose origin has moved on to this commit."""
    origin = folder.with_name("origin")
    git(ROOT, "clone", "--quiet", "--bare", ".", origin)
    git(origin, "update-ref", "refs/heads/published", git(ROOT, "rev-parse", release))
    git(ROOT, "clone", "--quiet", "--branch=published", origin, folder)
    git(origin, "update-ref", "refs/heads/published", git(ROOT, "rev-parse", "HEAD"))
    git(folder, "config", "user.name", "test")
    git(folder, "config", "user.email", "test@example.org")


def follow_the_manual(user, heading):
    page = (ROOT / "docs/guides/upgrade-cloudlet.md").read_text().partition(f"## {heading}\n")[2]
    *lines, last = re.search(r"```sh\n(.*?)```", page, re.DOTALL)[1].splitlines()
    assert last.endswith(" up")
    return user.run("env", "STACK=school", "sh", "-ec", "\n".join(lines)).ok().output


def write_lab(folder):
    stacks = "  cloudlet:stacks:\n"
    lab = (folder / "Pulumi.dev.yaml").read_text()
    lab = lab.replace(stacks, f"{stacks}    monitoring: {{file: stacks/monitoring.yml}}\n")
    lab = lab.replace(":secrets:\n", f":secrets:\n    ALERTS_TO:\n      secure: {ALERTS_TO}\n")
    (folder / "Pulumi.school.yaml").write_text(lab)
    shutil.copy(ROOT / "tests/upgrade/first/lock.yml", folder / LOCK)
    return {name: (folder / name).read_text() for name in ("Pulumi.school.yaml", LOCK)}


def edit_alerts(folder):
    rules = (folder / RULES).read_text().replace("for: 3m", "for: 17m")
    assert "for: 17m" in rules
    (folder / RULES).write_text(rules)
    return rules


def prometheus(folder):
    return re.search(r"prometheus:v[\d.]+", (folder / "stacks/monitoring.yml").read_text())[0]


# The sixth release's rules differ from today's in a line next to the edit.
@pytest.mark.parametrize("release", ["f74ab273", released.SIXTH])
def test_a_clone_keeps_its_commits_and_edits(tmp_path, release):
    folder = tmp_path / "cloudlet"
    clone_at(release, folder)
    shutil.copytree(ROOT / ".venv", folder / ".venv", symlinks=True, copy_function=os.link)
    released.lend_pulumi(folder)
    own = write_lab(folder)
    git(folder, "add", *own)
    git(folder, "commit", "--quiet", "--message=school")
    edits = edit_alerts(folder).count("for: 17m")

    user = Installed(environment=folder / ".venv", folder=folder, home=tmp_path)
    assert prometheus(ROOT) in follow_the_manual(user, "In a clone")
    assert {name: (folder / name).read_text() for name in own} == own
    assert (folder / RULES).read_text().count("for: 17m") == edits
    assert {*git(folder, "diff", "--name-only", "FETCH_HEAD").split()} == {*own, RULES}
    assert git(folder, "status", "--porcelain") == ""


def test_a_pip_project_gets_the_newer_stacks_and_keeps_its_edits(tmp_path):
    source = tmp_path / "cloudlet"
    clone_at(released.SIXTH, source)
    user = with_our_packages(tmp_path, "labs")
    user.run(
        "python", "-m", "pip", "install", "--ignore-installed", "--no-deps", "pip", source
    ).ok()
    user.cloudlet("init").ok()
    version, old = user.cloudlet("--version").ok().output, prometheus(user.folder)
    own = write_lab(user.folder) | {RULES: edit_alerts(user.folder)}
    git(source, "pull", "--quiet")

    output = follow_the_manual(user, "With pip")
    assert prometheus(ROOT) in output
    assert old not in output
    assert f"kept your {RULES}" in output
    assert {name: (user.folder / name).read_text() for name in own} == own
    assert user.cloudlet("--version").ok().output != version

    name = "stacks/monitoring.yml"
    (user.folder / name).write_text(git(ROOT, "show", f"{released.SIXTH}:{name}") + "\n")
    assert f"newer versions of {name}" in user.cloudlet("preview", "--stack=school").ok().output


@pytest.mark.parametrize("release", RELEASES)
def test_each_releases_files_are_renewed_and_no_database_changes_its_major(tmp_path, release):
    def databases():
        major = r"(postgres|rabbitmq|prometheus)(?:ql-|:v?|:\$\{\w+:-)(\d+)[-. ]"
        files = [it for it in (tmp_path / "stacks").rglob("*") if it.is_file()]
        return {(it, *found) for it in files for found in re.findall(major, it.read_text("latin1"))}

    git(ROOT, "archive", f"--output={tmp_path}/release.tar", release)
    subprocess.run(["tar", "-xf", "release.tar", "--one-top-level"], cwd=tmp_path, check=True)
    code = tmp_path / "release"
    if (code / "lab_template").is_dir():
        shutil.copytree(code / "lab_template", tmp_path, dirs_exist_ok=True)
    else:
        shutil.copytree(code / "stacks", tmp_path / "stacks")
        shutil.copy(shipped_files.TEMPLATE / "Pulumi.yaml", tmp_path)
    before = databases()

    project.upgrade(tmp_path)
    project.update_own_files(tmp_path)
    assert before
    assert before <= databases()
    for file in shipped_files.TEMPLATE.rglob("*"):
        own = tmp_path / file.relative_to(shipped_files.TEMPLATE)
        if own.is_file() and own.name != "Pulumi.dev.yaml":
            assert own.read_bytes() == file.read_bytes(), f"add {own.name} to shipped_files.txt"
