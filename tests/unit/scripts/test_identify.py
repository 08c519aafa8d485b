"""A phone gets its name, and shows it with what it has."""

from __future__ import annotations

import pytest

from components.remote import shell
from tests.support.fake_phone import FakePhone

LIGHT = "sys/class/leds/green:status"
SCREEN_LIGHT = "sys/class/backlight/panel"


def identify(phone: FakePhone, seconds: int) -> list[str]:
    """With the fake phone's console, not this machine's."""
    text = phone.text(shell.script("identify.sh")).replace("=/dev/", f"={phone.root}/dev/")
    assert f"CONSOLE={phone.root}/dev/tty1" in text
    done = phone.sh(text, "phone-7", str(seconds))
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.split()


def test_lights_blink_and_are_as_before_afterwards(phone: FakePhone) -> None:
    phone.write("dev/tty1", "")
    for light in (LIGHT, SCREEN_LIGHT, "sys/class/leds/mmc0::"):
        phone.write(f"{light}/brightness", "3\n")
        phone.write(f"{light}/max_brightness", "255\n")
    phone.write(f"{LIGHT}/trigger", "none [battery-charging] timer\n")
    phone.program("beebzzr", "")
    phone.program("sleep", f'cat {phone.root}/sys/class/*/*/brightness | xargs >>"$STATE/seen"\n')
    assert identify(phone, 2) == ["screen", "light", "motor"]
    assert "phone-7" in phone.read("dev/tty1")
    assert (phone.state / "seen").read_text().splitlines() == ["255 255 3", "255 0 3"] * 2
    assert phone.read(f"{LIGHT}/brightness") == phone.read(f"{SCREEN_LIGHT}/brightness") == "3\n"
    assert phone.read(f"{LIGHT}/trigger") == "battery-charging\n"


def test_a_phone_without_drivers_claims_no_sign(phone: FakePhone) -> None:
    phone.program("beebzzr", "exit 1\n")
    assert identify(phone, 10) == []


def test_the_hostname_is_set_for_good_and_resolves(phone: FakePhone) -> None:
    phone.program("hostname", "")
    phone.write("etc/hosts", "127.0.0.1 localhost phone-10")
    phone.is_right_for_good("hostname.sh", "phone-1")
    assert phone.read("etc/hostname") == "phone-1\n"
    assert phone.read("etc/hosts") == "127.0.0.1 localhost phone-10\n127.0.1.1\tphone-1\n"
    assert "hostname phone-1" in phone.asked()


@pytest.mark.parametrize(("autoconnect", "ssid"), [("yes", {"ssid": "class: 7b"}), ("no", {})])
def test_a_wifi_counts_only_after_the_switch_has_ended(
    phone: FakePhone, autoconnect: str, ssid: dict[str, str]
) -> None:
    phone.program(
        "nmcli",
        'case $* in *"device status"*) echo wlan0:wifi:connected:1b2c ;;\n'
        f'*) echo {autoconnect}; echo "class: 7b" ;; esac\n',
    )
    facts = shell.parse_facts(phone.succeeds("wifi_now.sh"))
    assert facts == {"addresses": "192.168.8.12", **ssid}
