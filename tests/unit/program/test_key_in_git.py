"""The program warns of an SSH key that a commit would take."""

import json
import subprocess

import pytest

from cloudlet.program import inputs
from tests.support.keys import private_key

pytestmark = pytest.mark.integration


@pytest.fixture
def root(tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    monkeypatch.setattr(inputs, "is_mocked", lambda: False)
    (tmp_path / "lab/.cloudlet").mkdir(parents=True)
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    return tmp_path / "lab"


def warned(root, key="labkey"):
    if not (root / key).exists():
        private_key(root / key)
    values = {
        "cloudlet:phones": json.dumps({"a": {"address": "10.0.0.1", "role": "manager"}}),
        "cloudlet:ssh": json.dumps({"user": "me", "privateKeyFile": key}),
    }
    lines = inputs.read(values, encrypted=(), project="cloudlet", root=root).warnings
    return "".join(line for line in lines if "privateKeyFile" in line)


def test_a_key_is_named_until_git_ignores_it_and_does_not_track_it(root):
    assert "`git add` would take labkey" in warned(root)
    (root / ".gitignore").write_text("labkey\n")
    assert not warned(root)
    subprocess.run(["git", "add", "--force", "labkey"], cwd=root, check=True)
    assert "`git rm --cached labkey`" in warned(root)


@pytest.mark.parametrize("key", ["../labkey", ".cloudlet/labkey"])
def test_a_key_elsewhere_is_no_concern(root, key):
    assert not warned(root, key)


def test_git_is_not_needed(root, monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert not warned(root)


def test_git_is_not_asked_under_mocks(root, monkeypatch):
    monkeypatch.setattr(inputs, "is_mocked", lambda: True)
    assert not warned(root)


def test_a_damaged_repository_does_not_pass_for_a_safe_one(root):
    (root.parent / ".git/index").write_text("damaged")
    assert "cannot tell whether git would take labkey" in warned(root)
