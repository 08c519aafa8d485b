"""The firewall's rules for services in the phone's own network."""

from tests.support.fake_phone import ADDRESS, NETWORK

FROM_PHONES = 'iifname { "wlan0", "cloudlet-wg" }'


def call(phone, action, ports="8123/tcp 5000-5010/udp", name="phone-2"):
    return phone.succeeds("open_ports.sh", action, name, ADDRESS, ports, "8384", "192.168.8.11")


def rules(phone):
    return (phone.state / "input").read_text()


def test_ports_open_to_the_labs_network_only_and_close_again(phone):
    phone.with_firewall()
    before = rules(phone)
    call(phone, "serve")
    assert f"{FROM_PHONES} ip saddr {ADDRESS}/24 udp dport 5000-5010 accept" in rules(phone)
    assert f"{FROM_PHONES} ip saddr {{ 192.168.8.11 }} tcp dport {{ 8384 }} accept" in rules(phone)
    call(phone, "serve", "22000/tcp")
    assert "8123" not in rules(phone)
    call(phone, "remove")
    assert rules(phone) == before
    assert not [*(phone.root / "etc/nftables.d").iterdir()]


def test_a_refresh_finds_lost_rules_and_the_swarms_step_loses_none(phone):
    phone.with_firewall()
    call(phone, "serve")
    phone.succeeds(*NETWORK)
    assert call(phone, "state") == ""
    phone.with_firewall()
    assert "lacks its rules" in call(phone, "state")


def test_a_renamed_phone_keeps_its_ports(phone):
    phone.with_firewall()
    phone.write("var/lib/cloudlet/name", "kitchen\n")
    call(phone, "serve", name="kitchen")
    call(phone, "remove")
    assert "8123" in rules(phone)


def test_upnp_devices_may_answer_a_search_only_if_its_port_is_declared(phone):
    phone.with_firewall()
    call(phone, "serve", "1900/tcp 5353/udp")
    assert "sport" not in rules(phone)
    for ports in ("8123/tcp 1900/udp", "1899-1901/udp"):
        call(phone, "serve", ports)
        assert f"ip saddr {ADDRESS}/24 udp sport 1900 udp dport 32768-60999 accept" in rules(phone)
