"""The examples of the README and of pulumi.md work as they are written."""

import os
import runpy
import subprocess
import sys
from unittest.mock import Mock

import pytest

from tests.support import library_example


def python(folder, *words, **variables):
    own = os.environ | {"PYTHONPATH": str(library_example.ROOT), **variables}
    done = subprocess.run(
        [sys.executable, *words], cwd=folder, env=own, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_readmes_program_is_short():
    assert len(library_example.block("README.md", "python").splitlines()) <= 15


@pytest.mark.integration
def test_the_manuals_test_passes_without_docker_pulumi_or_a_key(tmp_path):
    library_example.write(tmp_path)
    assert "1 passed" in python(tmp_path, "-m", "pytest", PATH="", HOME=str(tmp_path))


@pytest.mark.slow
def test_pyright_accepts_both_examples(tmp_path):
    library_example.write(tmp_path)
    # The first `up` writes this file, whose folder must not hide the package.
    (tmp_path / "components").mkdir()
    (tmp_path / "components/dial.py").touch()
    assert "0 errors" in python(tmp_path, "-m", "pyright", "--pythonpath", sys.executable)


@pytest.mark.integration
def test_the_command_line_does_not_import_pulumi(tmp_path):
    code = "import sys, cloudlet.cli.root, components.config; print('pulumi' in sys.modules)"
    assert python(tmp_path, "-c", code) == "False\n"


def test_a_new_phone_whose_name_sorts_first_does_not_become_the_manager(tmp_path, monkeypatch):
    config = Mock(require_object=lambda _: {"oneplus": {}, "phone-1": {}})
    library = Mock(Phone=lambda name, **_: name)
    monkeypatch.setitem(sys.modules, "pulumi", Mock(Config=lambda: config))
    monkeypatch.setitem(sys.modules, "cloudlet", library)
    library_example.write(tmp_path)
    runpy.run_path(str(tmp_path / "__main__.py"))
    library.Swarm.assert_called_once_with("swarm", managers=["phone-1"], workers=["oneplus"])
