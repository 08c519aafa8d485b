"""Who gets into a phone: logins, its host key and its firewall."""

import ipaddress

import pytest

from cloudlet.simulator.ssh import answers
from tests.support.lab.access import cable, link, logs_in, wifi
from tests.support.lab.harness import KINDS, LOOPBACK, PHONES

FIREWALLED = [phone for phone in PHONES if "firewall" in KINDS[phone]]
CONNECT = """python3 -c 'import socket
probe = socket.socket()
probe.settimeout(2)
print(probe.connect_ex(("{}", {})) == 0)'"""


@pytest.mark.promise("login")
class TestLogins:
    @pytest.mark.parametrize("phone", PHONES)
    def test_root_asks_for_no_password_and_the_password_is_on_no_phone(self, lab, phone):
        tool = "doas" if "doas" in KINDS[phone] else "sudo"
        assert lab.on(phone, f"su cloudlet -c '{tool} -n id -u'").strip() == "0"
        # Another test watches this computer for command lines with the password.
        assert lab.on(phone, "grep -rl 'my-secure-passwor[d]' /run /tmp /etc; true") == ""

    @pytest.mark.parametrize("phone", PHONES)
    def test_a_second_admin_logs_in_by_key(self, lab, phone):
        assert logs_in(wifi(lab, phone), lab.folder / "bob")

    @pytest.mark.parametrize("phone", ["phone-2", "phone-3"], ids=["OpenRC", "systemd"])
    def test_after_the_first_up_the_password_logs_in_over_the_cable_only(self, lab, phone):
        assert not logs_in(wifi(lab, phone))
        with cable(lab, phone) as port:
            assert logs_in(port)


def reload_sshd(lab, phone):
    lab.on(phone, "kill -HUP $(cat /run/sshd.pid)")
    assert answers(LOOPBACK, wifi(lab, phone), 30)


@pytest.mark.promise("host-key")
def test_a_phone_with_a_different_host_key_gets_no_command(lab):
    lab.on("phone-4", "mkdir /run/keys && mv /etc/ssh/ssh_host_* /run/keys && ssh-keygen -A")
    try:
        reload_sshd(lab, "phone-4")
        shown = lab.pulumi("preview", "--refresh").ok()
        refused = lab.operations("shell", "phone-4", "--", "touch", "/tmp/entered")
    finally:
        lab.on("phone-4", "mv /run/keys/* /etc/ssh && rmdir /run/keys")
        reload_sshd(lab, "phone-4")
    assert refused.status != 0
    lab.on("phone-4", "test ! -e /tmp/entered")
    # `shell` runs OpenSSH.
    assert "Host key verification failed" in refused.output
    assert "shows a different host key than at first contact" in shown.output
    assert "run `make adopt PHONE=phone-4 USB=" in shown.output


@pytest.mark.promise("firewall")
@pytest.mark.parametrize("phone", FIREWALLED)
class TestFirewall:
    def test_the_swarms_port_is_open_only_to_the_labs_network(self, lab, phone):
        address = lab.value("phones")[phone]["address"]
        assert lab.on("phone-1", CONNECT.format(address, 7946)) == "True\n"
        with link(lab, phone, "wlan1", "192.0.2"):
            probes = (f"ip netns exec wlan1 {CONNECT.format(address, it)}" for it in (22, 7946))
            assert [lab.on(phone, probe) for probe in probes] == ["True\n", "False\n"]
        network = ipaddress.ip_network(f"{address}/24", strict=False)
        rules = lab.on(phone, "nft list chain inet filter input | grep 'comment \"cloudlet-'")
        assert [f"ip saddr {network} " in rule for rule in rules.splitlines()] == [True] * 3

    def test_containers_reach_the_network(self, lab, phone):
        mirror = lab.value("engine")["registryMirror"]
        printed = lab.on(phone, f"docker run --rm busybox:1 wget -qO- -T 5 {mirror}/v2/ 2>&1")
        assert printed.strip().endswith("{}")
