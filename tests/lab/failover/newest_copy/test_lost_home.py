"""A volume that had data never starts empty unless its owner asks for that."""

import re

import pytest

from tests.lab.support import advice, marker_stack
from tests.lab.support.marker_stack import (
    await_standby,
    markers,
    plain_stack,
    refused,
    serving,
    snapshot,
)

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

# It has the stack without failover, and cannot become a standby.
THIRD = "phone-3"
DB = marker_stack.service(f"node.labels.cloudlet.phone != {THIRD}")


def protect(lab):
    return marker_stack.protect(lab, DB, plain_stack(lab, THIRD))


def test_a_volume_without_any_copy_starts_empty_only_after_the_command_that_up_names(lab):
    protect(lab)
    marker_stack.write(lab, "lost", "plain")
    marker_stack.replace(lab, THIRD)
    said = refused(lab.up())
    assert re.search(r"make move VOLUME=plain_data PHONE=\S+ NO_COPY=1", said), said
    assert serving(lab, "plain") == []
    lab.operations("move", "plain_data", THIRD, "--no-copy", "--yes").ok()
    lab.up().ok()
    assert (markers(lab, "plain"), serving(lab, "plain")) == (set(), [THIRD])


class TestOnlyAFormerStandbyHasTheData:
    @pytest.fixture(scope="class")
    @classmethod
    def lost(cls, lab):
        """The last record with a standby, and a marker that this standby has."""
        old = protect(lab)
        marker = marker_stack.write_to_both(lab, "last")
        with marker_stack.home_dies_without_a_standby(lab, old):
            yield old, marker

    def test_failover_asks_the_owner_to_switch_the_silent_home_off_first(self, lab, lost):
        old, _ = lost
        question = refused(lab.operations("failover", "app"))
        assert old.home in question
        assert re.search(r"switch\b[^.]*\boff\b", question, re.IGNORECASE), question

    def test_up_stops_only_this_stack_until_failover_brings_its_data_back(self, lab, lost):
        old, marker = lost
        other = marker_stack.write(lab, "other", "plain")
        marker_stack.replace(lab, old.home)
        marker_stack.configure(lab, DB, plain_stack(lab, THIRD, environment={"EDIT": "deployed"}))
        said = refused(lab.up())
        assert "make failover APP=app" in said, said
        assert serving(lab) == []
        assert marker in snapshot(lab, old.standby)
        assert marker_stack.in_service(lab, "echo $EDIT", "plain") == "deployed\n", said
        assert other in markers(lab, "plain")

        agrees = {"make failover APP=app": lambda: lab.operations("failover", "app", "--yes").ok()}
        advice.follow(lab, "data-in-doubt", "app_data", by_hand=agrees, commands=False)
        assert marker in markers(lab)
        lab.up().ok()
        assert marker in markers(lab)
        assert await_standby(lab)[1:3] == (old.standby, old.home)
