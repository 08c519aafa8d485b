"""A phone that cannot run tasks stays neither the standby nor the home. The home is the worker, so
the managers keep their majority when a second phone fails."""

import re
import time
from contextlib import contextmanager

import pytest

from tests.lab.support import marker_stack, small_swarm, volume_data
from tests.lab.support.marker_stack import (
    PERIOD,
    STORE,
    TICK,
    WORKER,
    markers,
    record,
    serving,
    until,
)

pytestmark = pytest.mark.slow

UNITS = {"s": 1, "min": 60, "h": 3600, "days": 86400}


@pytest.fixture
def old(lab):
    return marker_stack.protect(lab, home=WORKER)


def assert_replaced(lab, old):
    found = marker_stack.problems(lab)
    assert old.standby in found or record(lab).standby != old.standby, found
    until(lab, lambda: record(lab).standby not in (old.standby, "-"), 5 * PERIOD)
    assert marker_stack.await_standby(lab).home == old.home


def set_availability(lab, phone, availability):
    small_swarm.ask(lab, f"docker node update --availability {availability} {phone}")


@contextmanager
def unavailable(lab, phone, availability):
    set_availability(lab, phone, availability)
    try:
        yield
    finally:
        marker_stack.await_manager(lab)
        set_availability(lab, phone, "active")


def test_a_paused_standby_is_replaced(lab, old):
    volume_data.edit_phone(lab, old.standby, availability="pause")
    try:
        lab.up().ok()
        assert_replaced(lab, old)
    finally:
        marker_stack.configure(lab)
        lab.up().ok()


def test_a_standby_whose_docker_has_stopped_is_replaced(lab, old):
    lab.on(old.standby, "[ ! -d /run/systemd/system ] || systemctl stop docker.socket")
    marker_stack.switch_service(lab, old.standby, "stop", "docker")
    try:
        assert_replaced(lab, old)
    finally:
        marker_stack.switch_service(lab, old.standby, "start", "docker")


def test_failover_takes_the_newest_snapshot_and_prints_its_true_age(lab, old):
    with unavailable(lab, old.standby, "drain"):
        until(lab, lambda: record(lab).standby not in (old.standby, "-"))
        new = marker_stack.await_standby(lab)
    (third,) = {*lab.phones} - {old.home, old.standby, new.standby}
    with unavailable(lab, third, "pause"):
        set_availability(lab, old.standby, "pause")
        began = time.time()
        marker = marker_stack.write_to_both(lab, "newest")
        sent = time.time()
        with marker_stack.home_dies_without_a_standby(lab, new):
            set_availability(lab, old.standby, "active")
            # The time of this file says nothing: an old home writes it when it returns.
            lab.on(old.standby, f"touch -c {STORE}/pins/latest")
            lab.on(new.standby, f"touch -c -t 202001010000 {STORE}/pins/latest")
            # A manager that returns forces an election, during which no manager answers.
            state = "docker node inspect self --format '{{.Status.State}}'"
            until(lab, lambda: marker_stack.read(lab, new.standby, state) == "ready\n")
            least = time.time() - sent
            question = marker_stack.refused(lab.operations("failover", "app"))
            most = time.time() - began
            assert new.standby in question
            ages = re.findall(rf"\b(\d+) ({'|'.join(UNITS)})\b", question)
            assert any(
                int(least // UNITS[unit]) <= int(count) <= (most + 1) // UNITS[unit]
                for count, unit in ages
            ), f"{least:.0f} to {most:.0f} s: {question}"
            lab.operations("failover", "app", "--yes").ok()
            assert serving(lab) == [new.standby]
            assert marker in markers(lab)


def test_a_home_that_has_left_the_swarm_hands_over_with_all_writes(lab, old):
    marker_stack.write(lab, "unsent")
    before = markers(lab)
    lab.on(old.home, "docker swarm leave")
    until(lab, lambda: record(lab).home != old.home, 11 * TICK + 3 * PERIOD)
    assert markers(lab) == before
    assert serving(lab) == [old.standby]
