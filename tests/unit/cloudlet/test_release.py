"""A version has the release's number, and tells different code apart."""

import re
import subprocess
from pathlib import Path

import pytest
from packaging.version import Version

from cloudlet import release, version

PAGE = Path(__file__).parents[3] / "CHANGELOG.md"


def git(folder, *words):
    author = ("-c", "user.name=test", "-c", "user.email=test@example.org")
    return subprocess.check_output(["git", *author, *words], cwd=folder, text=True).strip()


def edit(folder, text):
    (folder / "cloudlet").mkdir(parents=True, exist_ok=True)
    (folder / "cloudlet/code.py").write_text(text)


def commit(folder):
    git(folder, "init", "--quiet")
    git(folder, "add", ".")
    git(folder, "commit", "--quiet", "--message", "edit")
    return git(folder, "rev-parse", "HEAD")[:8]


@pytest.mark.integration
def test_a_clone_and_its_package_have_the_number_and_the_commit_without_a_tag(tmp_path):
    edit(tmp_path, "one")
    expected = f"{release.NUMBER}+g{commit(tmp_path)}"
    assert release.package_version(tmp_path) == version.of_checkout(tmp_path) == expected


@pytest.mark.integration
def test_each_edit_of_a_clone_gives_pip_a_different_version(tmp_path):
    edit(tmp_path, "one")
    commit(tmp_path)
    versions = set()
    for text in ("one", "two", "three"):
        edit(tmp_path, text)
        versions.add(Version(release.package_version(tmp_path)))
    assert len(versions) == 3


@pytest.mark.integration
def test_an_archive_does_not_take_the_commit_of_a_repository_around_it(tmp_path):
    edit(tmp_path / "archive", "one")
    commit(tmp_path)
    packaged = release.package_version(tmp_path / "archive")
    assert packaged == version.of_checkout(tmp_path / "archive")
    assert re.fullmatch(rf"{re.escape(release.NUMBER)}\+[0-9a-f]{{8}}", packaged)


@pytest.mark.parametrize(
    "old", ["0.1.0", "0.1.1.dev2515+gc0df62a37", "0.1.dev9+g8c16d45.d20270101"]
)
def test_pip_takes_this_release_for_newer_than_a_wheel_without_a_number(tmp_path, old):
    assert Version(release.package_version(tmp_path)) > Version(old)


def test_the_changelog_goes_from_the_newest_release_to_the_oldest():
    headings = re.findall(r"^## (\d\S+)$", PAGE.read_text(), re.MULTILINE)
    numbers = [Version(number) for number in headings]
    assert numbers[0] <= Version(release.NUMBER)
    assert numbers == sorted(set(numbers), reverse=True)
