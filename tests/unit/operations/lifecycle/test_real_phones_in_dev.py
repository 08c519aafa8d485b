"""The state of `dev` may have real phones, although its file has simulated ones."""

from unittest.mock import Mock

import pytest

from cloudlet import cli, lifecycle
from cloudlet.cli import prepare, questions
from cloudlet.operations.lifecycle import removals, take_over
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.services import foreign_lookup


@pytest.fixture(params=[True, False], ids=["mixed", "simulated"])
def has_real_phone(request, monkeypatch):
    addresses = ["10.213.1.11", "192.168.8.12" if request.param else "10.213.1.12"]
    resources = [
        {"type": "pulumi-python:dynamic/cloudlet:Condition", "inputs": {"address": address}}
        for address in addresses
    ]
    state = {"deployment": {"resources": resources}}
    monkeypatch.setattr(PulumiStack, "read_state", lambda _: state)
    return request.param


def test_clean_removes_only_simulated_phones(has_real_phone, monkeypatch, capsys):
    monkeypatch.delenv("PULUMI_BACKEND_URL", raising=False)
    monkeypatch.setattr(prepare, "stack", lambda name, **_: PulumiStack(name=name))
    monkeypatch.setattr(lifecycle, "has_state", lambda _: True)
    monkeypatch.setattr(lifecycle, "clean", clean := Mock(return_value=0))
    assert cli.main(["clean"]) == (1 if has_real_phone else 0)
    assert clean.called is not has_real_phone
    assert ("192.168.8.12" in capsys.readouterr().err) is has_real_phone


def test_down_asks_only_about_real_phones(has_real_phone, monkeypatch):
    monkeypatch.setattr("sys.stdin", Mock(isatty=lambda: True))
    monkeypatch.setattr(take_over, "refuse_old", lambda _: None)
    monkeypatch.setattr(foreign_lookup, "stacks", lambda _: {})
    monkeypatch.setattr(removals, "removed_by_down", lambda *_: "Remove the lab?")
    monkeypatch.setattr(questions, "confirm", confirm := Mock())
    questions.before_down(PulumiStack(name="dev"), yes=False)
    assert confirm.called is has_real_phone
