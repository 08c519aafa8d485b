"""The switch of a phone's wifi: what it is on in the end, what it keeps, and what is said."""

from __future__ import annotations

import contextlib
import os
import signal
import time
from collections.abc import Iterator
from copy import deepcopy
from pathlib import Path
from typing import Any

import pytest

from components.remote import shell
from tests.support.fake_nmcli import PROGRAM, PSK, Nmcli
from tests.support.fake_phone import SHELLS, FakePhone, calling

PASSWORD = "my-secure-password"
OLD: dict[str, Any] = {
    "connection.id": "ut-public",
    "connection.uuid": "old",
    "802-11-wireless.ssid": "ut-public",
    "802-11-wireless-security.psk": "",
}
HISTORIES = (".nmcli-history", ".cache/nmcli-history")
TYPED = """input=$(cat)
	for file in "$HOME/.nmcli-history" "${XDG_CACHE_HOME:-$HOME/.cache}/nmcli-history"; do
		[ ! -e "$file" ] || printf '%s\\n' "$input" >>"$file"
	done"""
STATIC = "192.168.8.12/24 192.168.8.1 192.168.8.1,1.1.1.1"


class WifiPhone(FakePhone):
    """On the open network ut-public; cloudlet is in the air too."""

    def __init__(self, folder: Path, kind: str) -> None:
        super().__init__(folder, kind)
        self.program("nmcli", PROGRAM)
        self.write("sys/class/net/wlan0/address", "02:c1:0d:00:00:12\n")
        air = {"ut-public": "", "cloudlet": PASSWORD}
        self.wifi = Nmcli(self.state, air, {"old": dict(OLD)})

    def order(
        self, *forget: str, static: str = "", password: str = PASSWORD, confirm_seconds: int = 20
    ) -> str:
        """Asks for cloudlet; a route is waited for a second, so that a test can wait for it."""
        in_a_hurry = (
            f"ROUTE_SECONDS=1 CONFIRM_SECONDS={confirm_seconds}\n"
            "sleep() { command sleep 0.02; }\n"
            'main "$@"'
        )
        switch = calling(self.text(shell.script("wifi_switch.sh")), in_a_hurry)
        return self.succeeds(
            "wifi.sh", "join", "cloudlet", static, *forget, WIFI_PASSWORD=password, SWITCH=switch
        ).strip()

    def verdict(self, *, confirms: bool = True) -> str:
        """What the phone says of itself in the end."""
        deadline = time.monotonic() + 20
        while (state := self.succeeds("wifi.sh", "result").strip()).startswith(
            ("switch", "joined")
        ):
            assert time.monotonic() < deadline
            if state.startswith("joined") and confirms:
                self.succeeds("wifi.sh", "confirm")
            time.sleep(0.03)
        return state

    def end(self) -> None:
        """A switch that a failed test left under way would wait for its nmcli for ever."""
        with contextlib.suppress(OSError, ValueError):
            job = int(self.read("run/cloudlet-wifi/pid"))
            if str(self.root) in Path(f"/proc/{job}/cmdline").read_text():
                os.killpg(job, signal.SIGKILL)
        self.wifi.close()

    def active(self) -> dict[str, Any]:
        assert self.wifi.active
        return self.wifi.profiles[self.wifi.active]


@pytest.fixture(params=SHELLS)
def phone(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[WifiPhone]:
    made = WifiPhone(tmp_path, request.param)
    yield made
    made.end()


def test_a_phone_joins_and_will_join_by_itself_before_all_others(phone: WifiPhone) -> None:
    assert phone.order().startswith("switching to wifi 'cloudlet' at ")
    assert phone.verdict() == "done"
    profile = phone.active()
    assert profile["connection.id"] == profile["802-11-wireless.ssid"] == "cloudlet"
    assert profile["connection.autoconnect"] == "yes"
    assert profile["connection.autoconnect-priority"] == "100"
    assert profile["connection.autoconnect-retries"] == "0"
    assert profile["802-11-wireless.powersave"] == "2"
    assert profile["802-11-wireless.cloned-mac-address"] == "stable"
    assert phone.order() == "already on wifi 'cloudlet'"


def test_nothing_happens_on_a_phone_that_is_right(phone: WifiPhone) -> None:
    phone.order("ut-public", static=STATIC)
    phone.verdict()
    assert phone.order("ut-public", static=STATIC) == "already on wifi 'cloudlet'"
    before = phone.files(), deepcopy(phone.wifi.profiles)
    assert phone.order("ut-public", static=STATIC) == "already on wifi 'cloudlet'"
    assert (phone.files(), phone.wifi.profiles) == before
    assert [profile["connection.id"] for profile in phone.wifi.profiles.values()] == ["cloudlet"]


def test_an_address_can_be_given_for_good_and_taken_back(phone: WifiPhone) -> None:
    phone.order(static=STATIC)
    assert phone.verdict() == "done"
    profile = phone.active()
    assert profile["ipv4.method"] == "manual"
    assert profile["ipv4.addresses"] == "192.168.8.12/24"
    assert profile["ipv4.gateway"] == "192.168.8.1"
    assert profile["ipv4.dns"] == "192.168.8.1,1.1.1.1"
    assert phone.order().startswith("switching to wifi 'cloudlet' at ")
    assert phone.verdict() == "done"
    assert phone.active()["ipv4.method"] == "auto"


def test_a_priority_is_put_back_without_leaving_the_network(phone: WifiPhone) -> None:
    phone.order()
    phone.verdict()
    key = phone.wifi.active
    phone.active()["connection.autoconnect-priority"] = "3"
    assert phone.order() == "already on wifi 'cloudlet'"
    assert phone.wifi.active == key
    assert phone.active()["connection.autoconnect-priority"] == "100"


FAULTS = {
    "wrong password": (
        {"air": {"ut-public": "", "cloudlet": "another"}},
        "could not join wifi 'cloudlet': it refuses the password; check cloudlet:wifiPassword.",
    ),
    "absent": (
        {"air": {"ut-public": ""}},
        "could not join wifi 'cloudlet': there is no such network here; check cloudlet:wifi.ssid.",
    ),
    "gives no address": (
        {"no_lease": ["cloudlet"]},
        "joined wifi 'cloudlet' but got no address; check that its router runs DHCP.",
    ),
    "has no DHCP": (
        {"no_dhcp": ["cloudlet"]},
        "joined wifi 'cloudlet' but got no address; check that its router runs DHCP.",
    ),
    "leads nowhere": (
        {"no_route": ["cloudlet"]},
        "joined wifi 'cloudlet' but got no gateway within 1 s; check the router's DHCP, or "
        "write a gateway under cloudlet:wifi.static.",
    ),
}


@pytest.mark.parametrize("fault", FAULTS)
def test_a_phone_keeps_the_profile_that_it_had_and_says_why(phone: WifiPhone, fault: str) -> None:
    changes, message = FAULTS[fault]
    vars(phone.wifi).update(changes)
    phone.order("ut-public")
    assert phone.verdict() == f"failed {message} The phone is on wifi 'ut-public'"
    assert phone.wifi.profiles == {"old": OLD}, "the old one as it was, and nothing beside it"
    assert phone.wifi.active == "old"


@pytest.mark.parametrize(("breaks", "place"), [(2, "wifi 'ut-public'"), (3, "no wifi")])
def test_a_phone_tries_its_old_wifi_three_times_if_the_handshake_breaks(
    phone: WifiPhone, breaks: int, place: str
) -> None:
    phone.wifi.no_lease = ["cloudlet"]
    phone.wifi.broken_handshakes = breaks * ["ut-public"]
    phone.order()
    assert phone.verdict().endswith(f"The phone is on {place}")
    assert phone.wifi.broken_handshakes == []


@pytest.mark.parametrize(("breaks", "verdict"), [(1, "done"), (2, "failed could not join")])
def test_a_phone_tries_the_new_wifi_twice_if_the_handshake_breaks(
    phone: WifiPhone, breaks: int, verdict: str
) -> None:
    phone.wifi.broken_handshakes = breaks * ["cloudlet"]
    phone.order()
    assert phone.verdict().startswith(verdict)
    assert phone.wifi.broken_handshakes == []


def test_a_profile_of_the_same_name_outlives_a_new_password_that_is_wrong(
    phone: WifiPhone,
) -> None:
    phone.order()
    phone.verdict()
    before = deepcopy(phone.wifi.profiles)
    phone.order(password="not-this-one")
    assert phone.verdict().startswith("failed could not join wifi 'cloudlet': it refuses")
    assert phone.wifi.profiles == before
    assert phone.active()["802-11-wireless-security.psk"] == PASSWORD


def test_a_phone_that_nobody_reaches_on_the_new_network_goes_back(phone: WifiPhone) -> None:
    phone.order(confirm_seconds=1)
    assert phone.verdict(confirms=False) == (
        "failed joined wifi 'cloudlet', but cloudlet could not reach it there within 1 s; check "
        "that your computer is on that network, and the phone's address. The phone is on wifi "
        "'ut-public'"
    )
    assert phone.wifi.profiles == {"old": OLD}


def test_a_phone_keeps_its_hardware_address_where_its_profile_is_made_anew(
    phone: WifiPhone,
) -> None:
    """NetworkManager makes a stable one of the profile's id: with it, the lease would go."""
    phone.wifi.profiles["old"] = OLD | {
        "connection.id": "home",
        "802-11-wireless.ssid": "cloudlet",
        "802-11-wireless-security.psk": PASSWORD,
    }
    assert phone.order().startswith("switching to wifi 'cloudlet' at ")
    assert phone.verdict() == "done"
    assert phone.active()["802-11-wireless.cloned-mac-address"] == "02:c1:0d:00:00:12"
    assert phone.order() == "already on wifi 'cloudlet'"


def test_a_switch_that_was_cut_off_has_no_result_and_what_it_left_is_taken_away(
    phone: WifiPhone,
) -> None:
    phone.wifi.profiles["half"] = OLD | {"connection.id": "cloudlet-candidate"}
    phone.write("run/cloudlet-wifi/state", "joined\n")
    phone.write("run/cloudlet-wifi/pid", "999999\n")
    assert phone.verdict() == "none"
    phone.order()
    assert phone.verdict() == "done"
    assert {profile["connection.id"] for profile in phone.wifi.profiles.values()} == {
        "ut-public",
        "cloudlet",
    }


def test_a_phone_that_was_rebooted_during_a_switch_answers_at_once(phone: WifiPhone) -> None:
    """What lies in /run is gone then."""
    assert phone.verdict() == "none"


def test_only_a_switch_that_is_under_way_is_watched(phone: WifiPhone) -> None:
    """The result of an older one says nothing of the network that the phone is on now."""
    assert phone.succeeds("wifi.sh", "watch") == "none\n"
    phone.order()
    assert phone.succeeds("wifi.sh", "watch").startswith(("switching", "joined"))
    assert phone.verdict() == "done"
    assert phone.succeeds("wifi.sh", "watch") == "none\n"


def test_a_switch_ends_without_a_result_if_another_one_was_ordered_meanwhile(
    phone: WifiPhone,
) -> None:
    phone.order(password="not-this-one")
    assert phone.order("ut-public").startswith("switching to wifi 'cloudlet' at ")
    assert phone.verdict() == "none"
    phone.order("ut-public")
    assert phone.verdict() == "done"
    assert [profile["connection.id"] for profile in phone.wifi.profiles.values()] == ["cloudlet"]


def test_a_phone_reports_how_long_it_has_been_on_its_new_network(phone: WifiPhone) -> None:
    began = time.monotonic()
    phone.order()
    while not (state := phone.succeeds("wifi.sh", "result")).startswith("joined"):
        pass
    time.sleep(0.5)
    later = phone.succeeds("wifi.sh", "result")
    first, second = (float(words.removeprefix("joined ")) for words in (state, later))
    assert 0 <= first < first + 0.4 < second < time.monotonic() - began


def test_a_phone_between_two_networks_cannot_be_confirmed(phone: WifiPhone) -> None:
    """Else the new network would count as reached before the phone is there."""
    phone.order(confirm_seconds=1)
    # The job must not overwrite the state that this test sets.
    phone.verdict(confirms=False)
    phone.write("run/cloudlet-wifi/state", "switching\n")
    phone.succeeds("wifi.sh", "confirm")
    assert not (phone.root / "run/cloudlet-wifi/confirmed").exists()


def test_settings_that_networkmanager_changes_are_reported_and_nothing_is_left(
    phone: WifiPhone, monkeypatch: pytest.MonkeyPatch
) -> None:
    add = phone.wifi.add

    def changing(words: list[str]) -> str:
        key = add(words)
        phone.wifi.profiles[key]["ipv4.gateway"] = "192.168.8.254"
        return key

    monkeypatch.setattr(phone.wifi, "add", changing)
    given = {"WIFI_PASSWORD": PASSWORD, "SWITCH": ""}
    said = phone.fails("wifi.sh", "join", "cloudlet", STATIC, **given)
    assert said == (
        "NetworkManager changed the settings of wifi 'cloudlet' that cloudlet wrote, to cloudlet "
        "wpa-psk off fixed manual 192.168.8.12/24 192.168.8.254 192.168.8.1,1.1.1.1"
    )
    assert phone.wifi.profiles == {"old": OLD}


def test_the_password_stays_in_no_history_of_nmcli(phone: WifiPhone) -> None:
    """Its editor keeps what it reads in a file of root's, and did so for older releases."""
    phone.program("nmcli", PROGRAM.replace("input=$(cat)", TYPED))
    for file in HISTORIES:
        phone.write(file, f"[cloudlet]\n0=set {PSK} {PASSWORD}\n1=set ipv4.method auto\n")
    phone.order()
    assert phone.verdict() == "done"
    for file in HISTORIES:
        assert phone.read(file) == "[cloudlet]\n1=set ipv4.method auto\n"


def test_the_password_is_given_to_no_command(phone: WifiPhone) -> None:
    phone.order()
    phone.verdict()
    assert PASSWORD not in (phone.root.parent / "log").read_text()
    for file in (phone.root / "run").rglob("*"):
        assert not file.is_file() or PASSWORD not in file.read_text()


def test_a_missing_wifi_device_is_an_error_that_names_the_firmware(tmp_path: Path) -> None:
    phone = FakePhone(tmp_path, "dash")
    phone.program("nmcli", 'case $* in "radio wifi") echo enabled ;; esac\n')
    assert phone.fails("wifi.sh", "join", "x", "", WIFI_PASSWORD=PASSWORD, SWITCH="") == (
        "NetworkManager finds no wifi device; check that the phone's wifi firmware is installed"
    )


def test_a_password_that_networkmanager_does_not_take_is_reported_and_nothing_is_left(
    phone: WifiPhone, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(phone.wifi, "_edit", lambda _name, _given: None)
    assert phone.fails("wifi.sh", "join", "cloudlet", "", WIFI_PASSWORD=PASSWORD, SWITCH="") == (
        "NetworkManager did not accept the password of wifi 'cloudlet'"
    )
    assert phone.wifi.profiles == {"old": OLD}


def test_a_missing_networkmanager_is_an_error_with_a_remedy(tmp_path: Path) -> None:
    phone = FakePhone(tmp_path, "dash")
    assert phone.fails("wifi.sh", "join", "x", "", WIFI_PASSWORD=PASSWORD, SWITCH="") == (
        "nmcli is missing; install NetworkManager on the phone, or delete cloudlet:wifi from the "
        "lab's file"
    )


def test_a_power_cut_at_any_moment_leaves_a_profile_that_joins_by_itself(
    phone: WifiPhone, monkeypatch: pytest.MonkeyPatch
) -> None:
    phone.wifi.profiles["old"]["connection.autoconnect"] = "yes"
    ask, joining = phone.wifi.ask, []

    def ask_and_look(words: list[str], given: str) -> list[str]:
        profiles = phone.wifi.profiles.values()
        joining.append(any(profile["connection.autoconnect"] == "yes" for profile in profiles))
        return ask(words, given)

    monkeypatch.setattr(phone.wifi, "ask", ask_and_look)
    phone.order("ut-public")
    assert phone.verdict() == "done"
    assert "old" not in phone.wifi.profiles
    assert all(joining)
