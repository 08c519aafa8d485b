"""The manual's git commands upgrade a clone, whatever its user has edited or deleted."""

import re
import subprocess
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

PAGE = Path(__file__).parents[3] / "docs/guides/upgrade-cloudlet.md"
AUTHOR = "git config user.name test; git config user.email test@example.org"


def shell(folder, lines):
    return subprocess.run(["sh", "-ec", lines], cwd=folder, check=False).returncode


def follow_the_manual(clone):
    section = PAGE.read_text().partition("## In a clone\n")[2]
    return shell(clone, re.search(r"```sh\n(.*?)make ", section, re.DOTALL)[1])


@pytest.fixture
def clone(tmp_path):
    """Since it was cloned, a release has changed two files, and removed the third."""
    lines = f"""
        git init -q origin; cd origin; {AUTHOR}
        echo old >code; echo old test >tests.yml; echo old stack >stack.yml
        git add .; git commit -qm old; git clone -q . ../clone
        echo new >code; echo new >tests.yml; rm stack.yml; git commit -qam new
        cd ../clone; {AUTHOR}
    """
    assert shell(tmp_path, lines) == 0
    return tmp_path / "clone"


@pytest.mark.parametrize(
    ("edit", "expected"),
    [
        ("true", {"tests.yml": "new"}),
        ("echo mine >tests.yml", {"tests.yml": "mine"}),
        ("rm tests.yml", {}),
        ("echo mine >stack.yml", {"tests.yml": "new", "stack.yml": "mine"}),
        ("rm tests.yml; echo mine >stack.yml", {"stack.yml": "mine"}),
    ],
)
def test_the_users_side_of_each_conflict_stays(clone, edit, expected):
    shell(clone, edit)
    assert follow_the_manual(clone) == 0
    files = {file.name: file.read_text().strip() for file in clone.iterdir() if file.is_file()}
    assert files == {"code": "new", **expected}
    assert shell(clone, "git diff --quiet HEAD; git merge-base --is-ancestor @{u} HEAD") == 0


def test_a_failed_download_is_no_upgrade(clone):
    shell(clone, "mv ../origin ../away")
    assert follow_the_manual(clone) != 0
    assert (clone / "code").read_text() == "old\n"
