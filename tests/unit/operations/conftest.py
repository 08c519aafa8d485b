"""Fixtures for the tests of several commands."""

import io
import sys

import pytest

from cloudlet.operations.configuration import lab_secrets


@pytest.fixture
def set_secret(lab, monkeypatch):
    def store(name, value):
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(value.encode())))
        return lab_secrets.store(lab, name)

    return store
