"""Plain Pulumi may run a pulled release with the .venv of the one before."""

import sys

import pulumi
import pytest

import cloudlet


def test_a_program_names_the_remedy_instead_of_a_syntax_error(monkeypatch):
    monkeypatch.setattr(sys, "version_info", (3, 11, 2))
    with pytest.raises(pulumi.RunError, match=r"needs Python 3\.15, but .* run `make ready`"):
        cloudlet._refuse_older_python()
