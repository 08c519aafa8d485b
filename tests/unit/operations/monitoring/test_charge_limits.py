"""What `status` says about the phones' charge limits."""

import pytest

from cloudlet.operations.monitoring.charge_limits import notes
from components.phones.battery import LimitState, parse_limit
from tests.support.operations_samples import seen


def phones(*reports):
    return {
        f"phone-{number}": seen(f"phone-{number}", charge_limit=parse_limit(report))
        for number, report in enumerate(reports, start=1)
    }


def test_limited_phones_share_one_line_and_so_do_those_without_a_switch():
    limited, others = notes(80, phones("80 proven", "100 no-switch", "80 proven", "100 no-switch"))
    assert limited == "phone-1, phone-3: charging stops at 80 %"
    assert others.startswith("phone-2, phone-4: no charge limit, because the kernel has no switch")


@pytest.mark.parametrize("state", sorted({*LimitState} - {LimitState.PROVEN}))
def test_a_phone_that_is_not_limited_is_named_with_what_to_do(state):
    (line,) = notes(80, phones(f"80 {state}"))
    fault, _, advice = line.partition("; ")
    assert fault.startswith("phone-1: ")
    assert advice
    assert parse_limit(f"80 {state}").enforced is None


def test_a_phone_without_a_battery_is_not_mentioned():
    assert notes(80, phones("")) == []


def test_without_a_ceiling_only_a_phone_that_still_has_one_is_mentioned():
    said = notes(100, phones("100 no-switch", "100 off", "70 proven"))
    assert said == ["phone-3: charging stops at 70 %"]


def test_a_simulated_phone_gets_no_advice_for_its_battery():
    (line,) = notes(80, phones("100 no-switch", "100 no-switch"), simulated=["phone-1"])
    assert line.startswith("phone-2: ")
