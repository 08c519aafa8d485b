"""Python starts sooner for Pulumi, and behaves as usual."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from pathlib import Path

from cloudlet.toolchain.environment import difference, for_speed
from cloudlet.toolchain.layout import here


def python(*words: str, quick: bool = True, **more: str) -> str:
    given = os.environ | more | {"PIP_DISABLE_PIP_VERSION_CHECK": "1"}
    environment = given | (for_speed(here(), given) if quick else {})
    return subprocess.check_output(
        [sys.executable, *words], env=environment, text=True, stderr=subprocess.STDOUT
    )


def test_pulumi_gets_the_same_packages_as_from_pip() -> None:
    ours, pips = (
        {
            # Pulumi compares names in this form.
            (re.sub("[-_.]+", "-", each["name"]).lower(), each["version"])
            for each in json.loads(python("-m", "pip", "list", "--format", "json", quick=quick))
        }
        for quick in (True, False)
    )
    assert ours == pips


def test_pulumi_gets_the_version_of_pip() -> None:
    words = ("-m", "pip", "--version")
    assert python(*words).split()[:2] == python(*words, quick=False).split()[:2]


def test_pip_itself_answers_other_questions() -> None:
    assert "Name: pulumi\n" in python("-m", "pip", "show", "pulumi")


def test_the_computers_own_start_module_still_runs(tmp_path: Path) -> None:
    (tmp_path / "sitecustomize.py").write_text("print('certificates')")
    assert python("-c", "pass", PYTHONPATH=str(tmp_path)) == "certificates\n"


def test_the_users_shell_gets_none_of_these_variables() -> None:
    assert not for_speed(here(), {}).items() & difference(here(), {}).items()
