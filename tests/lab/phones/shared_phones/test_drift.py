"""Somebody changes a phone's settings, or a setting of cloudlet does not work there."""

import re

import pytest

from components.phones.docker_config import put_keys
from components.remote.ssh import PhoneError
from tests.support.lab.asking import changed, host_of, join, ready, whole
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.phones import switch

REFRESH_UP = ("up", "--refresh", "--yes", "--skip-preview")
DRIFT = (
    "phone-1: becoming root asks for a password",
    "phone-1: Docker is running, but cannot use overlay networks because of leftovers "
    "(vx-001001-abcde)",
    "phone-2: becoming root asks for a password",
    "phone-2: at boot, the phone does not start Docker",
    "phone-2: Docker is stopped",
    "phone-3: the wifi is cloudlet, priority 3, should be cloudlet, priority 100",
    'phone-3: daemon.json: log-opts is {"max-file": "2", "max-size": "9m"}, should be '
    '{"max-file": "2", "max-size": "5m"}',
    "phone-4: Docker is running, but without its firewall rules",
    "phone-4: the firewall keeps the swarm out",
    "phone-4: the service cloudlet-watchdog does not run",
)


def change_each_phone(lab):
    lab.lab("clock", "phone-1", "-7200").ok()
    lab.on("phone-1", "rm /etc/sudoers.d/zz-cloudlet-cloudlet")
    # As a Docker that was killed leaves it: no task of that network would run there again.
    lab.on("phone-1", "ip link add vx-001001-abcde type vxlan id 4097 dstport 4790")
    lab.on("phone-2", "rm /etc/doas.d/zz-cloudlet-cloudlet.conf; rc-update delete docker default")
    lab.on("phone-3", "nmcli connection modify cloudlet connection.autoconnect-priority 3")
    lab.on("phone-3", 'sed -i \'s/"5m"/"9m"/\' /etc/docker/daemon.json')
    # A firewall that starts anew flushes all rules, Docker's too. The watchdog would repair those.
    switch(lab, "phone-4", "stop", "cloudlet-watchdog")
    lab.on("phone-4", "rm /etc/nftables.d/60_cloudlet.nft; rc-service nftables restart 2>&1")


@pytest.mark.slow
class TestDrift:
    def test_commands_say_that_docker_is_stopped_on_a_phone_that_is_on(self, lab):
        switch(lab, "phone-2", "stop", "docker")
        printed = lab.operations("volumes").output
        assert "phone-2: Docker did not answer" in printed
        assert "`make refresh up` starts a stopped Docker" in printed
        assert "switch it on" not in printed

    def test_a_refresh_shows_the_drift_in_words_and_plans_nothing_else(self, lab):
        change_each_phone(lab)
        shown = lab.pulumi("preview", "--refresh").ok()
        for line in DRIFT:
            assert f"{line}; `make up` repairs it\n" in shown.output.partition("Diagnostics:")[2]
        assert re.search(r"phone-1: the clock is (7[12]\d\d) s behind;", shown.output), shown.output
        conditions = {f"{phone}-condition" for phone in PHONES}
        assert changed(shown) == {*conditions, "swarm-phone-2", "phone-4-programs"}

    def test_up_repairs_all_of_it(self, lab):
        lab.pulumi(*REFRESH_UP).ok()
        assert lab.on("phone-4", "iptables -w -t nat -n -L DOCKER")
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
        assert wait_for(lambda: all(ready(lab, phone) for phone in PHONES), 30)
        assert "did not answer" not in lab.operations("volumes").ok().output


class TestSettingsThatDoNotWork:
    @pytest.mark.parametrize("phone", PHONES)
    def test_what_docker_refuses_never_gets_into_its_file(self, lab, phone):
        before = whole(lab, phone)
        refusal = f"^{phone}: Docker refuses .*: no-such-key. If Docker.s flags"
        with pytest.raises(PhoneError, match=refusal):
            put_keys(host_of(lab, phone), {"no-such-key": "1"})
        assert whole(lab, phone) == before, "and Docker ran on"

    def test_a_wifi_that_fails_costs_no_connection_and_the_error_says_why(self, lab):
        before = whole(lab, "phone-2")
        with pytest.raises(PhoneError, match=r"^phone-2 could not join .* refuses the password"):
            join(lab, "phone-2", "cloudlet", "another-password")
        missing = "^phone-2 could not join .* no such network .* The phone is on wifi 'cloudlet'"
        with pytest.raises(PhoneError, match=missing):
            join(lab, "phone-2", "no-such-network")
        assert whole(lab, "phone-2") == before

    @pytest.mark.slow
    def test_an_up_with_a_wrong_wifi_password_leaves_every_phone_on_its_wifi(self, lab):
        right = lab.config.read_bytes()
        wrong = "coffee-for-everyone"
        lab.pulumi("config", "set", "--secret", "cloudlet:wifiPassword", wrong).ok()
        done = lab.up()
        lab.config.write_bytes(right)
        assert done.status != 0
        assert "could not join wifi 'cloudlet': it refuses the password" in done.output
        assert wrong not in done.output
        assert "Traceback" not in done.output
        for phone in PHONES:
            active = lab.on(phone, "nmcli -t -f NAME,DEVICE connection show --active")
            assert "cloudlet:wlan0" in active.splitlines()

    def test_after_the_corrections_up_goes_on_and_leaves_an_empty_plan(self, lab):
        lab.pulumi(*REFRESH_UP).ok()
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
