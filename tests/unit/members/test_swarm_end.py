"""The end of a whole lab: all phones leave the swarm at once."""

from __future__ import annotations

from typing import Any

import pytest

from components.members.swarm_end import SwarmEndProvider
from tests.support.fake_swarm import SWARM, Node, Swarm
from tests.support.membership_samples import host, props, three_managers

pytestmark = pytest.mark.usefixtures("clock")

PHONES = ("m1", "m2", "m3", "w1")


@pytest.fixture
def swarm(monkeypatch: pytest.MonkeyPatch) -> Swarm:
    made = three_managers(monkeypatch)
    made.nodes["b"].leads = True
    made.nodes["d"].remote_managers = ("10.0.1.1:2377", "10.0.1.2:2377")
    return made


def end(*phones: str) -> None:
    given: dict[str, Any] = {"phones": [host(name) for name in phones or PHONES]}
    known = {key: value for key, value in props("m1").items() if key in ("managers", "swarm_id")}
    SwarmEndProvider().delete("end", given | known)


def test_all_phones_leave_and_nobody_is_demoted_first(swarm: Swarm) -> None:
    end()
    assert sorted(swarm.log) == [f"{name}: POST /swarm/leave" for name in PHONES]
    assert swarm.log[-1] == "m2: POST /swarm/leave", "the others need a leader to leave quickly"
    assert {node.swarm for node in swarm.nodes.values()} == {""}


def test_a_phone_that_is_in_another_swarm_by_now_stays_there(swarm: Swarm) -> None:
    swarm.nodes["d"].remote_managers = ("10.9.9.9:2377",)
    swarm.nodes["x"] = Node(hostname="m4", role="manager", swarm="theirs", listed=False)
    end(*PHONES, "m4")
    assert swarm.nodes["d"].swarm == SWARM
    assert swarm.nodes["x"].swarm == "theirs"


def test_a_phone_that_is_off_is_named_and_the_others_leave(
    swarm: Swarm, capsys: pytest.CaptureFixture[str]
) -> None:
    swarm.nodes["b"].on = False
    end()
    assert "m2 does not answer" in capsys.readouterr().out
    assert {node.swarm for key, node in swarm.nodes.items() if key != "b"} == {""}


def test_all_tasks_stop_in_the_time_that_their_files_allow_before_a_phone_leaves(
    swarm: Swarm,
) -> None:
    swarm.running = {"w1": {"web": 10, "database": 60}, "m1": {"web": 10}}
    end()
    stopped = [line for line in swarm.log if "/stop" in line]
    assert sorted(stopped) == [
        "m1: POST /containers/web/stop",
        "w1: POST /containers/database/stop",
        "w1: POST /containers/web/stop",
    ]
    assert swarm.log[: len(stopped)] == stopped
    assert sorted(query["t"] for query in swarm.queries if "t" in query) == [10, 10, 60]
