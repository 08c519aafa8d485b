"""The newest data serves after an old home returns, or a home is removed or renamed. The home is
the worker, so three managers remain."""

import re

import pytest

from tests.lab.support import marker_stack, protected_stack
from tests.lab.support.marker_stack import (
    VOLUME,
    WORKER,
    await_standby,
    markers,
    refused,
    serving,
    until,
    write,
)

pytestmark = pytest.mark.slow


@pytest.fixture
def old(lab):
    return marker_stack.protect(lab, home=WORKER)


def test_down_and_up_keep_the_writes_since_a_failover_while_the_old_home_was_off(lab, old):
    before = marker_stack.write_to_both(lab, "before")
    # With it, the old home has data that no other phone has.
    write(lab, "unsent")
    with marker_stack.switched_off(lab, old.home):
        until(lab, lambda: serving(lab) == [old.standby])
        since = write(lab, "since")
        # The new home seeds a standby just now, so the record may change while `down` works.
        ended = lab.destroy().ok().output
        plain = f"cat {protected_stack.VOLUMES}/{VOLUME}/_data/{since}"
        assert protected_stack.read(lab, old.standby, plain), ended
    said = lab.up().ok().output
    assert markers(lab) >= {before, since}, said

    def kept():
        names = protected_stack.set_aside(lab, old.home)
        files = {name: f"{protected_stack.VOLUMES}/{name}/_data/{before}" for name in names}
        return [name for name in names if protected_stack.read(lab, old.home, f"cat {files[name]}")]

    until(lab, kept, 3 * marker_stack.PERIOD)
    assert kept()[0] in lab.operations("volumes").ok().output
    await_standby(lab)


def test_a_healthy_home_leaves_the_file_after_the_move_that_up_names(lab, old):
    write(lab, "unsent")
    before = markers(lab)
    with marker_stack.editing(lab, "phones") as phones:
        del phones[old.home]
    said = refused(lab.up())
    advice = re.search(rf"make move VOLUME={VOLUME} PHONE=(phone-\d)", said)
    assert advice, said
    assert "Traceback" not in lab.operations("move", VOLUME, advice[1]).ok().output
    lab.up().ok()
    assert (serving(lab), markers(lab)) == ([advice[1]], before)
    assert old.home not in (await_standby(lab).home, await_standby(lab).standby)

    since = write(lab, "since")
    marker_stack.configure(lab)
    lab.up().ok()
    assert markers(lab) == {*before, since}


def test_a_renamed_home_keeps_its_data_and_gets_a_standby(lab, old):
    write(lab, "unsent")
    before = markers(lab)
    with marker_stack.editing(lab, "phones") as phones:
        phones["attic"] = phones.pop(old.home)
    lab.up().ok()
    assert markers(lab) == before
    now = await_standby(lab)
    assert {now.home, now.standby} <= lab.value("phones").keys()
    marker_stack.write_to_both(lab, "since")
