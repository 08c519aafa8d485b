"""A phone's part in a floating address: keepalived with a configuration of its own."""

from __future__ import annotations

import pytest

from tests.support.fake_phone import ADDRESS, FakePhone

SCRIPT = "floating_address.sh"
HOLD = (SCRIPT, "hold", "192.168.8.250", ADDRESS, "254", "swarm-id", "192.168.8.13", "192.168.8.14")
CONFIGURATION = "var/lib/cloudlet/floating-address/keepalived.conf"
SERVICE = "cloudlet-address"
PROTOCOL_FILE = "etc/iproute2/rt_addrprotos.d/keepalived.conf"
PROTOCOL = "18\tkeepalived\t# added by keepalived\n"


@pytest.fixture
def manager(phone: FakePhone) -> FakePhone:
    phone.program("keepalived", "")
    return phone


def test_the_phone_watches_the_other_managers_and_may_take_the_address(manager: FakePhone) -> None:
    manager.is_right_for_good(*HOLD)
    lines = [line.strip() for line in manager.read(CONFIGURATION).splitlines()]
    for line in (
        "interface wlan0",
        "priority 254",
        f"unicast_src_ip {ADDRESS}",
        "192.168.8.13",
        "192.168.8.14",
        "192.168.8.250/32",
    ):
        assert line in lines
    assert (manager.state / f"{SERVICE}.on").exists()
    assert (manager.state / f"{SERVICE}.enabled").exists()
    assert manager.succeeds(SCRIPT, "state") == ""


def test_a_phone_keeps_the_address_without_a_leader_but_not_in_another_swarm(
    manager: FakePhone,
) -> None:
    manager.succeeds(*HOLD)
    check = manager.root / "var/lib/cloudlet/floating-address/healthy"
    for docker, status in (
        ("echo true swarm-id", 0),
        ('echo "true "', 0),
        ("[ $1 = version ]", 0),
        ("echo true another", 1),
        ('echo "false "', 1),
        ("exit 1", 1),
    ):
        manager.program("docker", f"{docker}\n")
        assert manager.sh(check.read_text()).returncode == status, docker


@pytest.mark.parametrize(
    ("answering", "status"), [(ADDRESS, 0), ("192.168.8.14", 1), ("no phone", 0)]
)
def test_the_address_leaves_a_dead_proxy_only_for_one_that_answers(
    manager: FakePhone, answering: str, status: int
) -> None:
    manager.program("curl", f'[ "$4" = "http://{answering}/" ]\n')
    manager.succeeds(*HOLD, NEEDS_PROXY="yes")
    check = manager.read("var/lib/cloudlet/floating-address/healthy")
    manager.program("docker", "echo true swarm-id\n")
    assert manager.sh(check).returncode == status
    manager.program("docker", "exit 1\n")
    assert manager.sh(check).returncode == 1


def test_the_address_leaves_a_phone_whose_docker_has_lost_its_rules(manager: FakePhone) -> None:
    manager.succeeds(*HOLD)
    check = manager.read("var/lib/cloudlet/floating-address/healthy")
    manager.program("docker", "echo true swarm-id\n")
    assert manager.sh(check).returncode == 0
    (manager.state / "flushed").touch()
    assert manager.sh(check).returncode == 1


@pytest.mark.parametrize(("answered", "sent"), [(1, 1), (4, 4), (99, 10)])
def test_up_waits_until_the_address_answers_but_not_forever(manager, answered, sent):
    pings = manager.state / "pings"
    manager.program("busybox", f'echo "$*" >>{pings}; [ $(wc -l <{pings}) -ge {answered} ]\n')
    manager.succeeds(SCRIPT, "await_holder", "127.0.0.1")
    assert pings.read_text().splitlines() == ["ping -c 1 -W 1 127.0.0.1"] * sent


def test_the_firewall_lets_managers_ask_each_other(manager: FakePhone) -> None:
    manager.with_firewall()
    manager.is_right_for_good(*HOLD)
    chain = manager.state / "input"
    assert chain.read_text().count("ip protocol vrrp accept") == 1
    chain.write_text("\t\ttype filter hook input priority filter; policy drop;\n")
    assert "firewall" in manager.succeeds(SCRIPT, "state")
    manager.succeeds(*HOLD)
    assert manager.succeeds(SCRIPT, "state") == ""


def test_a_stopped_service_is_named_and_started_again(manager: FakePhone) -> None:
    manager.succeeds(*HOLD)
    (manager.state / f"{SERVICE}.on").unlink()
    assert manager.succeeds(SCRIPT, "state") == "keepalived does not run\n"
    manager.is_right_for_good(*HOLD)
    assert manager.succeeds(SCRIPT, "state") == ""


def test_the_service_of_an_older_release_is_replaced_without_a_restart(manager: FakePhone) -> None:
    manager.succeeds(*HOLD)
    before = manager.files()
    manager.write(f"etc/init.d/{SERVICE}", "# An older text.")
    manager.calls()
    manager.succeeds(*HOLD)
    assert manager.files() == before
    assert {call[2] for call in manager.calls() if call[0] == "rc-service"} == {"status"}


@pytest.mark.parametrize("init", ["openrc", "systemd"])
def test_nothing_of_the_floating_address_stays_after_its_removal(
    manager: FakePhone, init: str
) -> None:
    manager.with_firewall()
    if init == "systemd":
        manager.with_systemd()
    before = manager.files()
    manager.succeeds(*HOLD)
    manager.succeeds(SCRIPT, "remove")
    assert manager.files() == before


@pytest.mark.parametrize(
    ("file", "others"),
    [(PROTOCOL_FILE, ""), ("etc/iproute2/rt_addrprotos", "7\tmine\n")],
    ids=["iproute2 6.12", "iproute2 6.3"],
)
def test_the_line_that_keepalived_adds_to_iproute2_is_removed(manager, file, others):
    if others:
        manager.write(file, others)
    before = manager.files()
    manager.succeeds(*HOLD)
    manager.write(file, others + PROTOCOL)
    manager.succeeds(SCRIPT, "remove")
    assert manager.files() == before
    assert (manager.root / "etc/iproute2").exists() == bool(others)


def test_that_line_stays_for_the_owners_own_keepalived(manager):
    manager.write("etc/keepalived/keepalived.conf", "vrrp_instance mine {}\n")
    manager.write(PROTOCOL_FILE, PROTOCOL)
    manager.succeeds(*HOLD)
    manager.succeeds(SCRIPT, "remove")
    assert manager.read(PROTOCOL_FILE) == PROTOCOL


def test_a_phone_without_keepalived_gets_it_from_its_packages(phone: FakePhone) -> None:
    phone.without_docker()
    phone.program("apk", "")
    assert "the phone's packages have none" in phone.fails(*HOLD)
    assert ["apk", "add", "--wait", "1800", "--no-interactive", "keepalived"] in phone.calls()


def test_adopt_does_not_take_the_floating_address_for_the_phones_own(phone):
    """keepalived adds it again while the phone changes its wifi, so it can come first."""
    phone.with_wifi()
    listed = (f"2: wlan0    inet {it} scope global wlan0" for it in ("10.0.0.9/32", "10.1.0.5/24"))
    phone.program("ip", "".join(f"echo '{line}'\n" for line in listed))
    assert phone.succeeds("wifi_address.sh") == "10.1.0.5\n"
