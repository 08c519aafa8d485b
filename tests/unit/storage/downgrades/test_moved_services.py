"""Which services a move starts again, and which of them it waits for."""

from copy import deepcopy

import pytest

from components.services import holds
from components.services.holds import Hold
from tests.support.scripted_lab import IMAGE, ScriptedLab

pytestmark = pytest.mark.integration


def test_a_move_starts_a_global_service_but_does_not_wait_for_all_its_phones(tmp_path, monkeypatch):
    lab = ScriptedLab(tmp_path, monkeypatch)
    lab.releases.publish(IMAGE)
    lab.describe()
    lab.type("make up")
    lab.add_rows(5)
    agent = deepcopy(lab.swarm["app_web"]) | {"Name": "app_agent", "Mode": {"Global": {}}}
    agent["TaskTemplate"]["Placement"] = {"Constraints": []}
    # It has no task in this lab, so the move would not stop it.
    holds.begin(agent, Hold.MOVE)
    lab.swarm["app_agent"] = agent
    assert "app_agent runs on" not in lab.type("make move VOLUME=app_data PHONE=a")
    assert "stopped" not in str(lab.swarm["app_agent"])
