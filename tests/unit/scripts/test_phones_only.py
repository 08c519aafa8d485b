"""How the rules for Swarm's ports get onto a phone. tests/lab/swarm/stranger tries the rules."""

import pytest

from components.remote import shell
from tests.support.fake_phone import ONE_ROUND

NFT = """case $* in
"-f -") cat >"$STATE/rules"; [ ! -e "$STATE/old_kernel" ] ;;
"-c -f -") cat >/dev/null ;;
list*) cat "$STATE/rules" ;;
delete*) rm "$STATE/rules" ;;
esac
"""
WIREGUARD_FILE = "etc/nftables.d/58_cloudlet-wireguard.nft"
KEY = "var/lib/cloudlet/wireguard/private-key"
FILE = "etc/nftables.d/59_cloudlet-phones.nft"


def call(phone, action, name="phone-2", registry=("5080, 5082", "5081"), wireguard="unneeded"):
    phones = "192.168.8.11/32, 192.168.8.12/32"
    arguments = (action, name, "192.168.8.12", phones, phones, "4789", *registry, wireguard)
    return phone.run("phones_only.sh", *arguments, settings={"KEEP_RULES": "sleep 1"})


@pytest.fixture(autouse=True)
def with_nft(phone):
    phone.program("nft", NFT)


@pytest.mark.parametrize("init", ["openrc", "systemd"])
def test_their_service_starts_before_docker_at_boot_and_leaves_no_file(phone, init):
    if init == "systemd":
        phone.with_systemd()
    before = phone.files()
    assert call(phone, "serve").returncode == 0
    if init == "systemd":
        unit = phone.read("etc/systemd/system/cloudlet-phones-only.service")
        assert "After=nftables.service\nBefore=docker.service\n" in unit
    else:
        assert "after firewall; before docker;" in phone.read("etc/init.d/cloudlet-phones-only")
    assert call(phone, "remove").returncode == 0
    assert phone.files() == before
    assert not (phone.state / "rules").exists()


def test_a_refresh_names_each_missing_part_and_up_puts_it_back(phone):
    call(phone, "serve")
    for part, words in {
        phone.state / "rules": "ports are open to other machines",
        phone.root / FILE: "59_cloudlet-phones.nft is missing",
        phone.root / "var/lib/cloudlet/phones-only": "phones-only is missing",
        phone.state / "cloudlet-phones-only.on": "does not run",
    }.items():
        assert call(phone, "state").stdout == ""
        part.unlink()
        assert words in call(phone, "state").stdout
        call(phone, "serve")


def test_rules_that_the_kernel_refuses_are_not_left_for_the_phones_own_firewall(phone):
    (phone.state / "old_kernel").touch()
    assert "write 0.0.0.0/0 into swarm.admit" in call(phone, "serve").stderr
    assert not (phone.root / FILE).exists()


def test_a_lab_without_a_registry_closes_none_of_its_ports(phone):
    call(phone, "serve", registry=("", ""))
    assert "{  }" not in phone.read(FILE)
    assert "508" not in phone.read(FILE)


def test_a_renamed_phone_keeps_its_rules(phone):
    phone.write("var/lib/cloudlet/name", "kitchen\n")
    call(phone, "serve", name="kitchen")
    call(phone, "remove")
    assert call(phone, "state", name="kitchen").stdout == ""


def test_down_removes_the_rules_even_if_the_state_has_lost_them(phone):
    before = phone.files()
    call(phone, "serve")
    phone.succeeds("restore.sh", "phone-2", "cloudlet", "yes", "yes", "yes")
    assert phone.files() == before
    assert not (phone.state / "rules").exists()


def test_admitting_everybody_removes_the_rules_and_needs_no_nftables(phone):
    before = phone.files()
    call(phone, "serve")
    (phone.state / "old_kernel").touch()
    arguments = (
        "phone-2",
        "192.168.8.12",
        "192.168.8.12/32",
        "0.0.0.0/0",
        "4789",
        "",
        "",
        "unneeded",
    )
    for action in ("serve", "state"):
        assert phone.succeeds("phones_only.sh", action, *arguments) == ""
    (phone.state / "old_kernel").unlink()
    assert phone.files() == before
    assert not (phone.state / "rules").exists()


def without_wireguard(phone):
    phone.with_few_programs()
    phone.program("ip", 'case $* in *"type wireguard") exit 2 ;; esac\n')


def test_a_kernel_without_wireguard_is_named_with_the_setting_before_anything_changes(phone):
    without_wireguard(phone)
    before = phone.files()
    refused = call(phone, "serve", wireguard="needed")
    assert "CONFIG_WIREGUARD" in refused.stderr
    assert "write cloudlet:swarm: {encrypt: false}" in refused.stderr
    assert phone.files() == before


@pytest.mark.parametrize("wireguard", ["unneeded", "off"])
def test_one_phone_or_a_lab_without_encryption_needs_no_wireguard(phone, wireguard):
    without_wireguard(phone)
    assert call(phone, "serve", wireguard=wireguard).returncode == 0


@pytest.mark.parametrize(("wireguard", "stays"), [("unneeded", True), ("off", False)])
def test_only_turning_encryption_off_removes_the_key(phone, wireguard, stays):
    phone.write(KEY, "secret")
    call(phone, "serve", wireguard=wireguard)
    assert (phone.root / KEY).exists() == stays


def test_down_removes_the_key(phone):
    phone.write(KEY, "secret")
    call(phone, "remove")
    assert not (phone.root / KEY).exists()


@pytest.mark.parametrize(
    ("left", "loaded"),
    [
        (["inet cloudlet-phones", "ip cloudlet-phones", "ip cloudlet-wireguard"], []),
        (["ip cloudlet-phones", "ip cloudlet-wireguard"], [FILE]),
        (["inet cloudlet-phones", "ip cloudlet-phones"], [WIREGUARD_FILE]),
        ([], [WIREGUARD_FILE, FILE]),
    ],
)
def test_the_phone_loads_just_those_rules_again_that_were_deleted(phone, left, loaded):
    for file in (FILE, WIREGUARD_FILE):
        phone.write(file, "rules")
    (phone.state / "rules").write_text("".join(f"table {table}\n" for table in left))
    program = ONE_ROUND + phone.text(shell.program("keep_rules.sh"))
    phone.sh(program, "cloudlet-phones", str(phone.root / FILE))
    files = [call[2] for call in phone.calls() if call[:2] == ["nft", "-f"]]
    assert files == [str(phone.root / file) for file in loaded]
