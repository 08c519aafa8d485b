"""The stopped containers of old tasks keep no stack from leaving a phone, or from returning."""

import pytest

from tests.support.lab import marker_stack
from tests.support.lab.failover_lab import make_primary
from tests.support.lab.marker_stack import VOLUME, WORKER, containers, markers, serving, until

pytestmark = pytest.mark.slow


def test_a_stack_fails_over_and_returns_beside_its_stopped_containers(lab):
    stopped = f"docker ps -aq -f status=exited -f volume={VOLUME}"
    make_primary(lab, WORKER)
    (killed,) = containers(lab)[WORKER]
    lab.on(WORKER, f"docker kill {killed}")
    until(lab, lambda: containers(lab).get(WORKER, [killed]) != [killed])
    assert killed in lab.on(WORKER, stopped)
    before = marker_stack.write_to_both(lab, "before")
    old = marker_stack.await_standby(lab)
    with marker_stack.switched_off(lab, WORKER):
        until(lab, lambda: serving(lab) == [old.standby])
        after = marker_stack.write(lab, "after")
    # The former primary replaces the interim standby, which would abort a move.
    until(lab, lambda: marker_stack.record(lab).standby == WORKER)
    until(lab, lambda: marker_stack.is_whole(lab))
    make_primary(lab, WORKER)
    assert serving(lab) == [WORKER]
    assert {before, after} <= markers(lab)
