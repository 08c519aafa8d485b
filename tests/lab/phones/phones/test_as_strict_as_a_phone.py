"""cloudlet with what real phones lack: GNU's programs, a shared /, a battery's temperature."""

from __future__ import annotations

import re

import pytest

from tests.lab.support.harness import Lab, http, wait_for
from tests.lab.support.newer_packages import offer

pytestmark = pytest.mark.slow

OPENRC, NURA = "phone-1", "phone-3"
SUPPLIES = "/sys/class/power_supply"
SWITCH = f"{SUPPLIES}/bq24190-charger/charge_type"
# Reading a folder fails, as reading this phone's `temp` does.
NEXUS_5 = f"""
cd {SUPPLIES} && mv battery/temp /var/tmp && mkdir battery/temp bq24190-charger
echo USB >bq24190-charger/type && echo Fast >{SWITCH}
"""


@pytest.fixture(scope="module")
def strict(lab: Lab) -> Lab:
    """A manager with OpenRC, and a Nexus 5 with postmarketOS, under monitoring."""
    phones = lab.value("phones")
    lab.configure(
        phones={OPENRC: phones[OPENRC], NURA: phones[NURA] | {"role": "worker"}},
        stacks={"monitoring": {"file": "stacks/monitoring.yml"}},
        battery={"ceiling": 80, "untriedSwitches": True},
        backup={"every": "12h"},
    )
    for key, value in (
        ("cloudlet:secrets.ALERTS_TO", "smtp://me@example.org:password@127.0.0.1:465"),
        ("cloudlet:backupPassword", "a-second-drawer"),
    ):
        lab.pulumi("config", "set", "--secret", "--path", key, value).ok()
    lab.lab_up()
    lab.on(NURA, NEXUS_5)
    lab.up().ok()
    return lab


def test_scripts_find_busybox_and_nothing_that_postmarketos_lacks(strict: Lab) -> None:
    names = "sh awk sed tar ip timeout bash curl python3 perl ss dpkg ssh"
    script = f'for name in {names}; do if file=$(which $name); then realpath "$file"; fi; done'
    found = strict.operations("shell", NURA, "--", "sudo", "sh", "-c", script).ok().output
    # cloudlet has installed ssh, for the copies.
    assert found.split() == [*["/usr/bin/busybox"] * 6, "/usr/bin/ssh"]


def test_monitoring_shows_the_charge_with_a_private_root_or_without_a_temperature(
    strict: Lab,
) -> None:
    def charges() -> dict[str, str]:
        return dict(re.findall(r"<th>(phone-\d)<td><svg.*?</svg> (\d+) %", http(9091, "/")[1]))

    assert strict.on(OPENRC, "findmnt -n -o PROPAGATION /") == "private\n"
    assert wait_for(lambda: charges() == {OPENRC: "87", NURA: "87"}, 180), charges()


def test_the_untried_switch_stops_charging_and_is_marked(strict: Lab) -> None:
    assert strict.on(NURA, f"cat {SWITCH}") == "N/A\n"
    for output in (strict.output, strict.operations("status").ok().output):
        assert f"{NURA} stops charging with a switch that nobody has tried" in output


def test_the_next_upgrade_repairs_a_package_whose_trigger_failed(strict: Lab) -> None:
    offer(strict, NURA, "mkinitfs", "rm /var/tmp/room")
    for _ in range(2):
        failed = strict.operations("upgrade", NURA, "--yes")
        assert failed.status == 1
        assert f"{NURA}: 1 package to upgrade: mkinitfs" in failed.output
        assert f"Do not reboot {NURA}" in failed.output
    strict.on(NURA, "touch /var/tmp/room")
    assert f"upgraded {NURA}" in strict.operations("upgrade", NURA, "--yes").ok().output
    assert "nothing to upgrade" in strict.operations("upgrade", NURA).ok().output


def test_the_phone_charges_again_when_the_lab_is_gone(strict: Lab) -> None:
    strict.destroy().ok()
    assert strict.on(NURA, f"cat {SWITCH}") == "Fast\n"
