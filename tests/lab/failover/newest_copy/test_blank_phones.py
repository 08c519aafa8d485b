"""Blank phones take the place of a standby, and of a whole protected lab."""

import pytest

from tests.lab.support import marker_stack
from tests.lab.support.marker_stack import PROGRAM, await_standby, markers, plain_stack, serving
from tests.lab.support.protected_stack import read

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

# It has the stack without failover, and cannot become a standby.
THIRD = "phone-3"
DB = marker_stack.service(f"node.labels.cloudlet.phone != {THIRD}")


@pytest.fixture
def old(lab):
    return marker_stack.protect(lab, DB, plain_stack(lab, THIRD))


def test_a_replaced_phone_gets_the_program_and_becomes_the_standby(lab, old):
    marker = marker_stack.write(lab, "before")
    marker_stack.replace(lab, old.standby)
    said = lab.up().ok().output
    assert read(lab, old.standby, f"ls {PROGRAM}"), said
    assert await_standby(lab).standby == old.standby
    lab.operations("failover", "app").ok()
    assert serving(lab) == [old.standby]
    assert marker in markers(lab)


@pytest.mark.usefixtures("old")
def test_a_backup_comes_back_on_blank_phones_and_is_protected_again(lab):
    saved = {stack: marker_stack.write(lab, "saved", stack) for stack in ("app", "plain")}
    file = str(lab.folder / "backup")
    lab.operations("backup", "--file", file, "--yes").ok()
    for phone in lab.phones:
        lab.lab("replace", phone).ok()
    lab.operations("restore", file, "--yes").ok()
    lab.up().ok()
    for stack, marker in saved.items():
        assert marker in markers(lab, stack)
    assert saved["app"] in marker_stack.snapshot(lab, await_standby(lab).standby)
