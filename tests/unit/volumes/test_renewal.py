"""Which volumes `up --renew` empties."""

import pytest

from cloudlet.cli import questions
from cloudlet.operations import labs
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from components.project.run_options import RENEW
from components.volumes import renewal
from tests.unit.home_lab import read, spec_of


@pytest.fixture
def lab(tmp_path, monkeypatch):
    made = read(tmp_path, "volumes: [/modules, 'of-mine:/data']", "volumes: {of-mine: {}}")
    monkeypatch.setenv(RENEW, "")
    monkeypatch.setattr(labs, "configured", lambda _: None)
    monkeypatch.setattr(lock, "stacks_of", lambda _: made.stacks)
    return made


@pytest.mark.parametrize("names", ["app", "app_web", "app,app_web", ""])
def test_only_anonymous_volumes_are_renewed_and_only_on_request(lab, names):
    questions.renew(None, names)
    assert renewal.wanted(spec_of(lab)) == ["app_of-web-modules"] * bool(names)


def test_an_unknown_name_is_refused_before_anything_is_renewed(lab):
    with pytest.raises(OperationError, match="no stack or service '1'; write STACK"):
        questions.renew(None, "app,1")
    assert renewal.wanted(spec_of(lab)) == []
