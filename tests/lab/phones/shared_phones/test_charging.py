"""`cloudlet:battery: {ceiling: 80}` on phones whose kernels differ."""

import pytest

from tests.support.lab.harness import wait_for
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

LIMIT = "/sys/class/power_supply/battery/charge_control_end_threshold"
CANNOT = "phone-1 charges its battery in full"


def test_a_phone_stops_charging_at_the_ceiling_and_the_plan_names_one_that_cannot(lab):
    lab.on("phone-2", f"echo 100 > {LIMIT}")
    change_settings(lab, battery={"ceiling": 80})
    assert CANNOT in lab.up().ok().output
    assert wait_for(lambda: lab.on("phone-2", f"cat {LIMIT}") == "80\n", 20)
    planned = lab.pulumi("preview", "--expect-no-changes").ok().output
    told = lab.operations("status").ok().output
    for output in (planned, told):
        assert CANNOT in output
        assert "phone-2 charges" not in output
    change_settings(lab, battery=None)
    assert CANNOT not in lab.up().ok().output
    assert wait_for(lambda: lab.on("phone-2", f"cat {LIMIT}") == "100\n", 20)
    lab.on("phone-2", f"rm {LIMIT}")
