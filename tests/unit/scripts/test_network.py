"""The swarm's way through a phone's firewall."""

from __future__ import annotations

import pytest

from components.remote import shell
from tests.support.fake_phone import FORWARDED, NETWORK, PORT, FakePhone, calling


def test_the_swarm_is_let_in_from_the_labs_network_and_lies_in_a_file(phone: FakePhone) -> None:
    phone.with_firewall()
    said = phone.is_right_for_good(*NETWORK)
    assert "the firewall now lets in the swarm from 192.168.8.0/24 on wlan0" in said
    rules = phone.read("etc/nftables.d/60_cloudlet.nft")
    for words in ("tcp dport { 2377, 7946 }", "udp dport { 7946, 4789 }", "ip protocol esp"):
        assert f'iifname "wlan0" ip saddr 192.168.8.0/24 {words} accept' in rules
    chain = (phone.state / "input").read_text()
    assert chain.count("cloudlet-swarm 192.168.8.12 4789") == 3
    assert "tcp dport 22 accept\n" in chain, "what was there stays: nothing is flushed"


@pytest.mark.parametrize("interface", ["wlan0", "enx0"])
def test_containers_speak_with_the_world_on_whatever_interface_the_lab_is(
    phone: FakePhone, interface: str
) -> None:
    """postmarketOS's rule for Docker is loaded at the next boot only, and names wlan* alone."""
    phone.with_firewall()
    address = f"2: {interface}    inet 192.168.8.12/24 brd 192.168.8.255 scope global {interface}"
    phone.program("ip", f'echo "{address}"\n')
    assert "containers_get_out=no\n" in phone.succeeds("survey.sh", "cloudlet")
    phone.is_right_for_good(*NETWORK)
    assert "containers_get_out=yes\n" in phone.succeeds("survey.sh", "cloudlet")
    rules = (phone.state / "forward").read_text()
    assert FORWARDED in rules
    assert 'iifname "docker*" accept' in rules
    assert f'iifname "{interface}" oifname "docker*" accept' in rules


def test_a_lab_that_moves_to_another_interface_takes_its_rules_along(phone: FakePhone) -> None:
    phone.with_firewall()
    phone.succeeds(*NETWORK)
    phone.program("ip", 'echo "2: enx0    inet 192.168.8.12/24 scope global enx0"\n')
    phone.is_right_for_good(*NETWORK)
    rules = (phone.state / "input").read_text() + (phone.state / "forward").read_text()
    assert rules.count('iifname "enx0"') == 4
    assert 'iifname "wlan0"' not in rules


def test_a_rule_that_somebody_flushed_for_containers_comes_back(phone: FakePhone) -> None:
    phone.with_firewall()
    chain = phone.state / "forward"
    before = chain.read_text()
    phone.succeeds(*NETWORK)
    chain.write_text(before)
    phone.is_right_for_good(*NETWORK)
    assert chain.read_text().count("cloudlet-containers") == 2


def test_another_port_takes_the_place_of_the_one_before(phone: FakePhone) -> None:
    phone.with_firewall()
    phone.succeeds(*NETWORK)
    phone.is_right_for_good(*NETWORK[:3], "4790")
    chain = (phone.state / "input").read_text()
    assert chain.count("cloudlet-swarm") == chain.count("192.168.8.12 4790") == 3


def test_rules_that_are_loaded_are_loaded_again_after_somebody_took_one(phone: FakePhone) -> None:
    phone.with_firewall()
    phone.succeeds(*NETWORK)
    chain = phone.state / "input"
    chain.write_text("".join(chain.read_text().splitlines(keepends=True)[:-1]))
    phone.is_right_for_good(*NETWORK)
    assert chain.read_text().count("cloudlet-swarm") == 3


def test_a_firewall_that_a_package_switches_on_later_lets_the_swarm_in(phone: FakePhone) -> None:
    phone.program("apk", "")
    assert "no firewall" in phone.is_right_for_good(*NETWORK)
    at_boot = phone.read("etc/nftables.d/60_cloudlet.nft")
    phone.with_firewall()
    phone.succeeds(*NETWORK)
    assert phone.read("etc/nftables.d/60_cloudlet.nft") == at_boot


def test_a_firewall_that_comes_later_lets_the_protocols_of_names_in(phone: FakePhone) -> None:
    phone.program("apk", "")
    call = "open_firewall /etc/nftables.d/62.nft mDNS wlan0 'udp dport 5353'"
    done = phone.sh(phone.text(calling(shell.script("names.sh"), call)))
    assert done.returncode == 0, done.stderr
    assert 'iifname "wlan0" udp dport 5353 accept' in phone.read("etc/nftables.d/62.nft")


def test_nothing_is_done_where_no_firewall_runs(phone: FakePhone) -> None:
    before = phone.files()
    assert "no firewall" in phone.succeeds(*NETWORK)
    assert phone.files() == before


def test_a_firewall_that_forgets_at_boot_is_not_half_opened(phone: FakePhone) -> None:
    phone.with_firewall(read_at_boot=False)
    before = phone.files()
    assert phone.fails(*NETWORK) == (
        f"the phone's firewall blocks the swarm, and does not read {phone.root}/etc/nftables.d at "
        "boot. Open 2377/tcp, 7946/tcp, 7946/udp and 4789/udp there, or include that folder"
    )
    assert phone.files() == before


def test_an_address_that_is_not_the_phones_is_named_with_what_it_has(phone: FakePhone) -> None:
    assert phone.fails("network.sh", "phone-2", "192.168.8.99", PORT) == (
        "phones.phone-2.address is 192.168.8.99, but the phone has 192.168.8.12; write the "
        "address that the other phones reach, or set it with cloudlet:wifi.static"
    )
