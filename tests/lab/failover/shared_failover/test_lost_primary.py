"""A volume that had data never starts empty unless its owner asks for that."""

import re
import time
from types import SimpleNamespace

import pytest

from tests.support.lab import advice, marker_stack
from tests.support.lab.failover_lab import (
    ON_MANAGERS,
    make_primary,
    only_on,
    set_protected,
    set_stack,
)
from tests.support.lab.marker_stack import (
    PROGRAM,
    WORKER,
    await_standby,
    markers,
    refused,
    service,
    serving,
    snapshot,
    store,
    until,
    write,
)
from tests.support.lab.protected_stack import read

pytestmark = pytest.mark.slow

UNITS = {"s": 1, "min": 60, "h": 3600, "days": 86400}


@pytest.fixture(scope="class")
def lost(lab, own_stack):
    """The worker dies. Only a former standby has a copy of `app`, and no phone has one of the stack
    `alone`. The last write of `app` lies between `began` and `sent`."""
    old = make_primary(lab, WORKER)
    set_protected(lab, "app", service(*only_on(old.home, old.standby)))
    set_stack(lab, own_stack.name, service(*only_on(WORKER)))
    lab.up().ok()
    write(lab, "lost", own_stack.name)
    began, marker, sent = time.time(), marker_stack.write_to_both(lab, "last"), time.time()
    with marker_stack.home_dies_without_a_standby(lab, old):
        # A manager that returns forces an election, during which no manager answers.
        state = "docker node inspect self --format '{{.Status.State}}'"
        until(lab, lambda: read(lab, old.standby, state) == "ready\n")
        yield SimpleNamespace(
            standby=old.standby, marker=marker, began=began, sent=sent, alone=own_stack.name
        )


class TestThePrimaryDiesWithoutAStandbyAndIsReplaced:
    def test_failover_prints_the_true_age_and_asks_to_switch_the_primary_off(self, lab, lost):
        # The time of this file says nothing: a former primary writes it when it returns.
        lab.on(lost.standby, f"touch -c -t 202001010000 {store()}/pins/latest")
        least = time.time() - lost.sent
        question = refused(lab.operations("failover", "app"))
        most = time.time() - lost.began
        assert f"{lost.standby} takes over" in question
        assert f"First switch {WORKER} off" in question
        ages = re.findall(rf"\b(\d+) ({'|'.join(UNITS)})\b", question)
        assert any(
            int(least // UNITS[unit]) <= int(count) <= (most + 1) // UNITS[unit]
            for count, unit in ages
        ), f"{least:.0f} to {most:.0f} s: {question}"

    def test_up_stops_only_the_stacks_that_lack_data_and_names_the_next_steps(self, lab, lost):
        other = write(lab, "other", "plain")
        marker_stack.replace(lab, WORKER)
        set_stack(lab, "plain", service(ON_MANAGERS, environment={"EDIT": "deployed"}))
        printed = refused(lab.up())
        assert "make failover APP=app" in printed, printed
        start_empty = rf"make move VOLUME={lost.alone}_data PHONE=\S+ NO_COPY=1"
        assert re.search(start_empty, printed), printed
        assert (serving(lab), serving(lab, lost.alone)) == ([], [])
        assert lost.marker in snapshot(lab, lost.standby)
        assert marker_stack.in_service(lab, "echo $EDIT", "plain") == "deployed\n", printed
        assert other in markers(lab, "plain")

    def test_failover_brings_the_data_back_as_status_advises(self, lab, lost):
        agrees = {"make failover APP=app": lambda: lab.operations("failover", "app", "--yes").ok()}
        advice.follow(lab, "data-in-doubt", "app_data", by_hand=agrees, commands=False)
        assert serving(lab) == [lost.standby]
        assert lost.marker in markers(lab)

    def test_a_volume_without_any_copy_starts_empty_after_the_named_command(self, lab, lost):
        lab.operations("move", f"{lost.alone}_data", WORKER, "--no-copy", "--yes").ok()
        lab.up().ok()
        assert (markers(lab, lost.alone), serving(lab, lost.alone)) == (set(), [WORKER])
        assert lost.marker in markers(lab)

    def test_the_new_phone_becomes_the_standby_and_can_take_over(self, lab, lost):
        assert read(lab, WORKER, f"ls {PROGRAM}"), lab.output
        assert await_standby(lab)[1:3] == (lost.standby, WORKER)
        lab.operations("failover", "app").ok()
        assert serving(lab) == [WORKER]
        assert lost.marker in markers(lab)
