"""The newest data serves after a former primary phone returns, or a primary is renamed or removed.
The primary is the worker, so three managers remain."""

import json
import re
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from tests.support.lab import failover_lab, marker_stack
from tests.support.lab.daily_stack import becomes_well
from tests.support.lab.failover_lab import make_primary, set_aside
from tests.support.lab.marker_stack import (
    PERIOD,
    VOLUME,
    WORKER,
    await_standby,
    markers,
    record,
    refused,
    serving,
    until,
    write,
    write_to_both,
)
from tests.support.lab.protected_stack import VOLUMES, read

pytestmark = pytest.mark.slow


@pytest.fixture(scope="class")
def outage(lab):
    """The primary is off, with a write that no other phone has. `end` switches it on."""
    make_primary(lab, WORKER)
    before = write_to_both(lab, "before")
    old = marker_stack.await_standby(lab)
    unsent = write(lab, "unsent")
    with ExitStack() as fault:
        fault.enter_context(marker_stack.switched_off(lab, WORKER))
        yield SimpleNamespace(standby=old.standby, before=before, unsent=unsent, end=fault.close)


@pytest.mark.promise("failover", "after-failover")
class TestThePrimaryLosesPower:
    def test_the_standby_serves_the_data_without_any_command(self, lab, outage):
        until(lab, lambda: serving(lab) == [outage.standby])
        assert record(lab).home == outage.standby
        assert outage.before in markers(lab)

    def test_down_and_up_keep_the_writes_since_the_failover(self, lab, outage):
        since = write(lab, "since")
        # The new primary seeds a standby just now, so the record may change while `down` works.
        ended = lab.destroy().ok().output
        assert read(lab, outage.standby, f"cat {VOLUMES}/{VOLUME}/_data/{since}"), ended
        outage.end()
        printed = lab.up().ok().output
        assert markers(lab) >= {outage.before, since}, printed

    def test_the_former_primary_keeps_its_last_writes_aside(self, lab, outage):
        def kept():
            files = f"cd {VOLUMES}/{{}}/_data && cat {outage.before} {outage.unsent}"
            names = set_aside(lab, WORKER, VOLUME)
            return [name for name in names if read(lab, WORKER, files.format(name))]

        until(lab, kept, 3 * PERIOD)
        assert kept()[0] in lab.operations("volumes").ok().output

    def test_the_stack_is_protected_again(self, lab):
        await_standby(lab)
        becomes_well(lab)

    def test_volumes_and_status_show_the_new_pair(self, lab):
        def rows(command):
            return [line.split()[:3] for line in lab.operations(command).ok().output.splitlines()]

        now, volumes = await_standby(lab), rows("volumes")
        assert [VOLUME, now.home] in [row[:2] for row in volumes]
        assert ["app", now.standby, "standby"] in volumes
        assert ["app", now.standby, "standby"] in rows("status")
        listed = json.loads(lab.operations("status", "--json").output)["protected"]
        roles = [(it["phone"], it["role"]) for it in listed]
        assert roles == [(now.home, "home"), (now.standby, "standby")]


class TestThePrimaryIsRenamedAndThenRemoved:
    def test_a_renamed_primary_keeps_its_data_and_gets_a_standby(self, lab):
        make_primary(lab, WORKER)
        write(lab, "unsent")
        before = markers(lab)
        with marker_stack.editing(lab, "phones") as phones:
            phones["attic"] = phones.pop(WORKER)
        lab.up().ok()
        assert markers(lab) == before
        now = await_standby(lab)
        assert now.home == "attic"
        assert now.standby in lab.value("phones")
        write_to_both(lab, "since")

    def test_a_healthy_primary_leaves_the_file_after_the_move_that_up_names(self, lab):
        write(lab, "unsent")
        before = markers(lab)
        with marker_stack.editing(lab, "phones") as phones:
            del phones["attic"]
        printed = refused(lab.up())
        advice = re.search(rf"make move VOLUME={VOLUME} PHONE=(phone-\d)", printed)
        assert advice, printed
        assert "Traceback" not in lab.operations("move", VOLUME, advice[1]).ok().output
        lab.up().ok()
        assert (serving(lab), markers(lab)) == ([advice[1]], before)
        until(lab, lambda: record(lab).standby in lab.value("phones"))
        assert await_standby(lab).home == advice[1]

    def test_the_writes_since_then_stay_when_the_phone_joins_again(self, lab):
        before, since = markers(lab), write(lab, "since")
        failover_lab.configure(lab)
        lab.up().ok()
        assert markers(lab) == {*before, since}
