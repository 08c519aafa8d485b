"""After a commit has removed a submodule, the follower's clone has what a fresh clone has."""

import os
import subprocess

import pytest

from cloudlet.operations.following.clone import Clone, CloneError

pytestmark = pytest.mark.integration

EDITS = {
    "removed": "git rm -q www/theme",
    "moved": "git mv www/theme www/look",
    "replaced": "git rm -q www/theme; mkdir -p www/theme; echo new >www/theme/style.css",
    "removed inside": "cd ../theme; git rm -q fonts; git commit -qm Edit; cd ../admin\n"
    "git submodule -q update --remote",
}


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Runs shell lines beside `admin`, and its clone `lab`, which has nested submodules."""
    for name in [name for name in os.environ if name.startswith("GIT_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / "gitconfig"))
    (tmp_path / "gitconfig").write_text(
        "[init]\ndefaultBranch = master\n[protocol.file]\nallow = always\n"
        "[user]\nname = Anna\nemail = anna@example.org\n"
    )

    def shell(lines):
        subprocess.run(["sh", "-ec", lines], cwd=tmp_path, check=True)

    shell(
        "new() { git init -q $1; (cd $1; echo .env >.gitignore; echo 1 >style.css; eval $2\n"
        "git add -A; git commit -qm First); }\n"
        "new fonts; new theme 'git submodule -q add ../fonts'\n"
        "new admin 'git submodule -q add ../theme www/theme'\n"
        "git clone -q --recurse-submodules admin lab"
    )
    return shell


def follow(folder):
    clone = Clone.around(folder)
    clone.pull(folder / "lock")
    clone.check_out_submodules()


def commit(run, edit):
    run(f"cd admin; {EDITS[edit]}; git add -A; git commit -qm Edit")


@pytest.mark.parametrize("edit", EDITS)
def test_a_former_submodule_leaves_no_file(run, tmp_path, edit):
    commit(run, edit)
    follow(tmp_path / "lab")
    run("git clone -q --recurse-submodules admin fresh; diff -r -x .git lab fresh")


def test_a_folder_that_an_earlier_pull_has_left_goes_too_but_no_other_repository(run, tmp_path):
    commit(run, "removed")
    run("git -C lab pull -q; git clone -q fonts lab/mine; git -C lab worktree add -q tree")
    follow(tmp_path / "lab")
    run("test ! -e lab/www/theme; test -e lab/mine/style.css; test -e lab/tree/style.css")


@pytest.mark.parametrize("own", ["style.css", "notes", ".env", "fonts/.env"])
def test_a_former_submodule_with_files_of_its_own_stops_the_round(run, tmp_path, own):
    commit(run, "removed")
    (file := tmp_path / "lab/www/theme" / own).write_text("mine")
    with pytest.raises(CloneError, match="www/theme is no longer a submodule"):
        follow(tmp_path / "lab")
    assert file.read_text() == "mine"
    run("rm -r lab/www/theme")
    follow(tmp_path / "lab")


@pytest.mark.parametrize("flag", ["--assume-unchanged", "--skip-worktree"])
def test_an_edit_that_git_status_hides_stops_the_round_too(run, tmp_path, flag):
    commit(run, "removed")
    run(f"cd lab/www/theme; git update-index {flag} style.css; echo mine >style.css")
    with pytest.raises(CloneError, match="www/theme is no longer a submodule"):
        follow(tmp_path / "lab")
    assert (tmp_path / "lab/www/theme/style.css").read_text() == "mine\n"


def test_a_renamed_branch_is_named_with_the_command_that_follows_it(run, tmp_path):
    run("git -C admin branch -m main")
    with pytest.raises(CloneError, match=r"origin has no branch master.*=origin/NEW_NAME"):
        follow(tmp_path / "lab")
    run("git -C lab branch --set-upstream-to=origin/main")
    follow(tmp_path / "lab")
