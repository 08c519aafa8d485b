"""Faults of the field: what the person is told, and that nothing else is harmed."""

from __future__ import annotations

import pytest

from tests.lab.support.harness import LOOPBACK, Lab
from tests.lab.support.phones import snapshot

pytestmark = pytest.mark.phones(2)


def test_a_wrong_password_is_named_as_that(lab: Lab) -> None:
    lab.configure(password={"secure": lab.value("wifiPassword")["secure"]})
    done = lab.up()
    lab.configure()
    assert done.status != 0
    assert f"phone-2: cloudlet@{LOOPBACK} accepts neither the key" in done.output
    assert "my-secure-password" not in done.output
    assert "Traceback" not in done.output
    lab.destroy().ok()


def test_a_phone_that_is_off_is_named_before_another_is_touched(lab: Lab) -> None:
    before = snapshot(lab, "phone-1")
    lab.lab("stop", "phone-2").ok()
    done = lab.up()
    lab.lab("start", "phone-2").ok()
    assert done.status != 0
    assert f"phone-2 does not answer at {LOOPBACK}:2202" in done.output
    assert snapshot(lab, "phone-1") == before
    lab.destroy().ok()
