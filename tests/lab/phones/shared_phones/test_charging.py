"""The default charge limit on phones whose kernels differ, with both init systems."""

import json

import pytest

from tests.support.lab.harness import wait_for
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

SUPPLIES = "/sys/class/power_supply"
THRESHOLD = f"{SUPPLIES}/battery/charge_control_end_threshold"
SWITCH = f"{SUPPLIES}/qcom-smbchg-usb/online"
PROGRAM = "/var/lib/cloudlet/limit-charging"
# The charger's status follows its switch, until the charger is removed.
DRIVER = f"""
mkdir {SUPPLIES}/qcom-smbchg-usb && cd {SUPPLIES}/qcom-smbchg-usb && echo 1 >online
setsid sh -c 'while [ -e online ]; do
    if grep -q 1 online; then echo Charging; else echo Discharging; fi >new && mv new status
    sleep 1
done' </dev/null >/dev/null 2>&1 &
"""
WITH_SWITCH = ("phone-3", "phone-4")


@pytest.fixture
def chargers(lab):
    lab.on("phone-2", f"echo 100 >{THRESHOLD}")
    for phone in WITH_SWITCH:
        lab.on(phone, DRIVER)
    yield
    lab.on("phone-2", f"rm {THRESHOLD}")
    for phone in WITH_SWITCH:
        lab.on(phone, f"rm -r {SUPPLIES}/qcom-smbchg-usb; echo 87 >{SUPPLIES}/battery/capacity")


@pytest.mark.usefixtures("chargers")
def test_each_phone_with_a_switch_stops_charging_and_charges_again_whatever_ends_the_limit(lab):
    def status():
        return json.loads(lab.operations("status", "--json").ok().output)

    def on_both(command):
        return {lab.on(phone, command).strip() for phone in WITH_SWITCH}

    assert not any(lab.on(phone, "find /etc -name cloudlet-limit-*") for phone in lab.phones)
    assert "phone-2, phone-3, phone-4: no charge limit, because its" in str(status()["notes"])
    lab.pulumi("refresh", "--yes").ok()
    lab.up().ok()
    assert wait_for(lambda: on_both(f"cut -d ' ' -f 1,3 {PROGRAM}.proof") == {"proven stop"}, 90)
    assert (on_both(f"cat {SWITCH}"), lab.on("phone-2", f"cat {THRESHOLD}")) == ({"0"}, "80\n")
    told = status()
    assert [phone["batteryLimit"] for phone in told["phones"]] == [None, 80, 80, 80]
    assert "phone-1: no charge limit, because the kernel has no switch" in str(told["notes"])
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    # At 78 %, only the start of the program turns charging on.
    on_both(f"echo 78 >{SUPPLIES}/battery/capacity")
    on_both("kill -9 $(cut -d ' ' -f 1 /run/cloudlet-limit-charging.state)")
    assert wait_for(lambda: on_both(f"cat {SWITCH}") == {"1"}, 30)

    on_both(f"echo 0 >{SWITCH}")
    change_settings(lab, battery={"ceiling": 100, "untriedSwitches": True})
    lab.up().ok()
    assert (on_both(f"cat {SWITCH}"), lab.on("phone-2", f"cat {THRESHOLD}")) == ({"1"}, "100\n")
    assert on_both("find /etc /var/lib/cloudlet -name '*limit-charging*'") == {f"{PROGRAM}.proof"}
    assert "charg" not in str(status()["notes"])
