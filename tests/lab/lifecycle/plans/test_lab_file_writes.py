"""Commands that make the real Pulumi rewrite a lab's file. They need no phone."""

import os
import subprocess
import sys

import pytest

from tests.support.lab.harness import ROOT
from tests.support.lab.small_project import UP, SmallProject

pytestmark = pytest.mark.ci
ODD = ("TAG: 1.10", "UMASK: 022", "DAY: 2026-01-02", "BIG: 1e3", "FLAG: True")
LAB = f"""\
# Jürgen's lab
config:
  cloudlet:ssh: {{user: cloudlet}}
  cloudlet:stacks:
    app: {{file: app.yml, variables: &both {{{", ".join(ODD)}}}}}
    other: {{file: app.yml, variables: {{<<: *both, MORE: "1.0"}}}}
"""


def test_secrets_and_the_passphrase_change_and_no_other_value_does(tmp_path):
    file = SmallProject(tmp_path, LAB).file

    def cloudlet(words, passphrase, given=b"", status=0):
        own = {"PYTHONPATH": str(ROOT), "PULUMI_CONFIG_PASSPHRASE": passphrase}
        done = subprocess.run(
            [sys.executable, "-m", "cloudlet", *words.split(), "--stack", "school"],
            cwd=tmp_path,
            env={key: it for key, it in os.environ.items() if "PULUMI" not in key} | own,
            input=given,
            capture_output=True,
            check=False,
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done.stderr if status else done.stdout

    cloudlet("secret set TOKEN", "old", b"a\r\nbc\r\n")
    cloudlet("pulumi up --yes --skip-preview", "old")
    before = file.read_bytes()
    assert b"one line of text" in cloudlet("passphrase --change", "old", b"\n", status=1)
    assert b"incorrect passphrase" in cloudlet("passphrase --change", "wrong", b"new\n", status=1)
    assert file.read_bytes() == before

    cloudlet("passphrase --change", "old", b"new\n")
    assert cloudlet("secret get TOKEN", "new") == b"a\r\nbc\n"
    assert cloudlet("pulumi stack output kept --show-secrets", "new") == b"in the state\n"
    assert b"incorrect passphrase" in cloudlet("secret get TOKEN", "old", status=1)
    assert [it for it in (*ODD, "# Jürgen's lab") if it not in file.read_text()] == []


@pytest.fixture
def project(tmp_path):
    made = SmallProject(tmp_path)
    made.run(f"echo abc | cloudlet secret set TOKEN; {UP}").ok()
    return made


def test_parallel_commands_keep_each_others_secrets(tmp_path):
    project = SmallProject(tmp_path)
    project.run(
        "cloudlet ready; for it in A B C; do echo $it | cloudlet secret set $it & done; wait"
    )
    printed = project.run("for it in A B C; do cloudlet secret get $it; done 2>/dev/null").ok()
    assert printed.output.split() == [*"ABC"]


def test_a_refused_change_of_the_passphrase_leaves_the_old_one(project):
    folded = 'config:\n  own:json: >-\n    {\n      "a": 1\n    }\n'
    project.file.write_text(project.file.read_text().replace("config:\n", folded))
    assert "has not changed" in project.run("echo new | cloudlet passphrase --change").output
    assert project.opens_with("old")
