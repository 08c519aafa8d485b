"""The versions that git knows of a release's files, which decide whether a deleted one goes."""

import subprocess

import pytest

from components.storage.folders import git_files
from tests.support.generated_folders import git

pytestmark = pytest.mark.integration
LINES = "".join(f"{number}\n" for number in range(9))


@pytest.mark.parametrize("strategy", [(), ("--strategy=ours",)], ids=["both edits", "one edit"])
def test_each_version_of_merged_branches_counts(tmp_path, strategy):
    (page := tmp_path / "site/page").parent.mkdir()
    versions = set()

    def record():
        made = subprocess.check_output(["git", "hash-object", page], text=True)
        versions.add(("page", made.strip()))

    def commit(text):
        page.write_text(text)
        git(tmp_path, "add", ".")
        git(tmp_path, "commit", "--message=Edit")
        record()

    git(tmp_path, "init", "--initial-branch=main")
    git(tmp_path, "config", "log.showRoot", "false")
    git(tmp_path, "config", "log.diffMerges", "combined")
    commit(LINES)
    git(tmp_path, "switch", "--create", "other")
    commit(f"first\n{LINES}")
    git(tmp_path, "switch", "main")
    commit(f"{LINES}last\n")
    git(tmp_path, "merge", "--no-edit", *strategy, "other")
    record()
    assert git_files.committed(page.parent) >= versions
