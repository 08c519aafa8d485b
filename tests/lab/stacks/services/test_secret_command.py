"""`secret set` and `secret get`, which need no phone."""

import subprocess

import pytest

from tests.support.lab.harness import ROOT

pytestmark = pytest.mark.ci


def secret(lab, *words, given=""):
    options = {"cwd": ROOT, "env": lab.environment, "input": given.encode(), "timeout": 120}
    return subprocess.check_output(lab.command("secret", *words), **options).decode()


@pytest.mark.parametrize("value", ["two\nlines $HOME 'é'", "0123", "true"])
def test_a_secret_comes_back_as_it_was_set_and_is_encrypted(empty, value):
    secret(empty, "set", "TOKEN", given=f"{value}\n")
    assert empty.value("secrets")["TOKEN"].keys() == {"secure"}
    assert secret(empty, "get", "TOKEN") == f"{value}\n"
