"""Adoption writes what it found, and takes no phone for another."""

from __future__ import annotations

import json
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from cloudlet.operations import passphrase, prompts
from cloudlet.operations.errors import OperationError
from cloudlet.operations.phones import adopt, cables, contact_settings, stock_image
from cloudlet.operations.pulumi_cli import PulumiStack
from components.phones import admission, stock_pin
from components.remote.ssh import (
    AuthenticationError,
    Host,
    PhoneError,
    PortClosedError,
    UnreachableError,
)
from tests.support.keys import private_key
from tests.support.operations_samples import host_key, state_of

KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + "A" * 43
OTHER = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + "B" * 43
WIFI = {"ssid": "cloudlet", "forget": ["ut-public"]}


class Cable:
    """A phone on the cable that shows ``key``, and the lab's file as ``values``."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
        self.key = KEY
        self.values: dict[str, Any] = {
            "ssh": {"user": "cloudlet", "privateKeyFile": str(folder / "id")},
            "wifi": WIFI,
            "wifiPassword": "coffee-for-everyone",
            "password": "1234",
        }
        self.phones: dict[str, dict[str, Any]] = {}
        self.known: tuple[str, ...] = ()
        self.off_the_cable = False
        self.written: dict[str, str] = {}
        self.state: dict[str, Any] = {}
        self.did: list[str] = []
        self.users: set[str] = set()
        self.dialled: list[tuple[str, int]] = []
        self.joined: dict[str, Any] = {}
        self.stack = PulumiStack(name="lab", config_file=folder / "Pulumi.lab.yaml")
        self.login: tuple[str, str] | None = None
        self.has_key, self.runs_ssh, self.is_graphical = False, True, False
        self.secrets: dict[str, str] = {}
        self.on_usb: list[cables.Cable] = []
        monkeypatch.setattr(cables, "find", lambda: self.on_usb)
        monkeypatch.setattr(adopt, "connect", self.connect)
        monkeypatch.setattr(stock_image, "connect", self.connect)
        monkeypatch.setattr(stock_image, "run_script", self.stock_script)
        monkeypatch.setattr(stock_pin, "connect", self.connect)
        monkeypatch.setattr(stock_pin, "run_script", self.stock_script)
        monkeypatch.setattr(stock_pin, "lab_folder", lambda: folder)
        monkeypatch.setattr(admission, "apply_passwords", self.apply_passwords)
        monkeypatch.setattr(passphrase, "is_public", lambda _: False)
        monkeypatch.setattr(adopt, "first_contact", self.first_contact)
        monkeypatch.setattr(adopt, "run_script", lambda *_, **__: "192.168.8.13\n")
        monkeypatch.setattr(adopt.wifi, "switch", self.join)
        monkeypatch.setattr(PulumiStack, "configuration", self.configuration)
        monkeypatch.setattr(PulumiStack, "read_state", self.read_state)
        monkeypatch.setattr(PulumiStack, "replace_state", lambda _, state: self.state.update(state))
        monkeypatch.setattr(PulumiStack, "set_all", lambda _, values: self.written.update(values))
        monkeypatch.setattr(
            PulumiStack, "set_secret", lambda _, key, value: self.secrets.update({key: value})
        )

    @contextmanager
    def connect(self, host: Host, password: str | None = None, **_: bool) -> Generator[Any]:
        self.users.add(host.user)
        self.dialled.append((host.host, host.port))
        if self.off_the_cable and host.host != "172.16.42.1":
            raise UnreachableError(f"{host.name} does not answer at {host.host}: no answer.")
        if not self.runs_ssh:
            raise PortClosedError(f"{host.name} does not answer: connection refused")
        takes_key = self.has_key and self.login and host.user == self.login[0]
        if self.login and not takes_key and (host.user, password) != self.login:
            raise AuthenticationError(f"{host.user} accepts neither the key nor the password")
        yield SimpleNamespace(host_key=self.key)

    def first_contact(self, host: Host, password: str) -> None:
        assert host.host_key == self.key
        assert self.has_key or password == (self.login[1] if self.login else "1234")
        self.did.append("contact")
        self.has_key = True

    def apply_passwords(self, _host: Host, *, cable_only: bool) -> None:
        self.did.append("cable" if cable_only else "anywhere")

    def stock_script(self, _session, name, task, *arguments, settings=None):
        if name == "hostname.sh":
            return ""
        login = (arguments[0], settings["PASSWORD"])
        if task == "set_password":
            self.did.append("pin")
            self.login = login
        words = {True: "yes", False: "no"}
        return f"has_password={words[self.login == login]}\nis_graphical={words[self.is_graphical]}"

    def join(self, _host: Host, settings: dict[str, Any], password: str) -> None:
        self.did.append("wifi")
        self.joined = {**settings, "password": password}

    def configuration(self) -> dict[str, dict[str, Any]]:
        values = {**self.values, "phones": self.phones}
        return {
            f"cloudlet:{key}": {"value": json.dumps(value), "objectValue": value}
            if isinstance(value, dict)
            else {"value": value}
            for key, value in values.items()
        }

    def read_state(self) -> dict[str, Any]:
        return {"deployment": {"resources": state_of(*self.known)}}

    def adopt(self, phone: str = "phone-3", cable: str = adopt.CABLE, *, yes: bool = False) -> str:
        told: list[str] = []
        adopt.adopt(self.stack, phone, cable, told.append, yes=yes)
        return "\n".join(told)


@pytest.fixture
def cable(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Cable:
    return Cable(monkeypatch, tmp_path)


def test_a_phone_that_is_new_in_the_file_gets_its_address_and_key_there(cable: Cable) -> None:
    told = cable.adopt()
    assert cable.did == ["contact", "cable", "wifi"]
    assert cable.written == {
        'cloudlet:phones["phone-3"].address': "192.168.8.13",
        'cloudlet:phones["phone-3"].hostKey': KEY,
    }
    assert cable.joined == {
        "ssid": "cloudlet",
        "forget": ["ut-public"],
        "static": "",
        "password": "coffee-for-everyone",
    }
    assert "phone-3 answers over wifi, at 192.168.8.13:22" in told
    assert "coffee-for-everyone" not in told


def test_what_the_file_says_already_is_not_written_again(cable: Cable) -> None:
    cable.phones = {"phone-3": {"address": "192.168.8.13", "hostKey": KEY, "role": "manager"}}
    cable.adopt()
    assert cable.written == {}


def test_another_address_than_before_is_written_and_reported(cable: Cable) -> None:
    cable.phones = {"phone-3": {"address": "192.168.8.99", "hostKey": KEY}}
    told = cable.adopt()
    assert cable.written == {'cloudlet:phones["phone-3"].address': "192.168.8.13"}
    assert "phones.phone-3.address is 192.168.8.13 (before: 192.168.8.99)" in told


def test_a_fixed_address_is_what_the_file_gives_the_phone(cable: Cable) -> None:
    cable.values["wifi"] = {**WIFI, "static": {"gateway": "192.168.8.1"}}
    with pytest.raises(OperationError, match=r"phones\.phone-3\.address: is missing"):
        cable.adopt()
    cable.phones = {"phone-3": {"address": "192.168.8.13"}}
    cable.adopt()
    assert cable.joined["static"] == "192.168.8.13/24 192.168.8.1 192.168.8.1"


def test_a_wired_machine_keeps_its_network_and_a_phone_joins_its_own_wifi(cable: Cable) -> None:
    cable.phones = {"phone-3": {"address": "192.168.8.20", "wifi": False, "ssh": {"user": "pi"}}}
    cable.adopt()
    assert cable.did == ["contact", "cable"]
    assert cable.written == {'cloudlet:phones["phone-3"].hostKey': KEY}
    assert cable.users == {"pi"}
    cable.phones = {"phone-3": {"wifi": {"ssid": "ut-public"}}}
    cable.adopt()
    assert (cable.joined["ssid"], cable.joined["forget"]) == ("ut-public", [])


def test_the_wrong_phone_on_the_cable_is_left_as_it_is(cable: Cable) -> None:
    cable.phones = {"phone-2": {"address": "192.168.8.12", "hostKey": KEY}}
    with pytest.raises(OperationError, match="the phone on the cable is phone-2, not phone-3"):
        cable.adopt()
    assert (cable.did, cable.written) == ([], {})


def test_a_phone_that_only_the_state_knows_is_known_too(cable: Cable) -> None:
    cable.known, cable.key = ("phone-2",), host_key("phone-2")
    with pytest.raises(OperationError, match="the phone on the cable is phone-2, not phone-3"):
        cable.adopt()


def test_another_machine_takes_a_phones_place_only_after_a_yes(
    cable: Cable, monkeypatch: pytest.MonkeyPatch
) -> None:
    cable.phones = {"phone-3": {"address": "192.168.8.13", "hostKey": OTHER}}
    cable.known = ("phone-1", "phone-3")
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: False, raising=False)
    with pytest.raises(OperationError, match="YES=1"):
        cable.adopt()
    assert (cable.did, cable.written, cable.state) == ([], {}, {})
    told = cable.adopt(yes=True)
    urns = [each["urn"] for each in cable.state["deployment"]["resources"]]
    assert not [urn for urn in urns if "phone-3" in urn]
    assert [urn for urn in urns if "phone-1" in urn]
    assert cable.written == {'cloudlet:phones["phone-3"].hostKey': KEY}
    assert "removed the old phone of this name" in told


@pytest.mark.parametrize(
    ("managers", "advice"),
    [
        (["phone-3"], "`make take-over STACK=lab` creates"),
        (["phone-1", "phone-3"], "Now run `make up"),
    ],
)
def test_the_successor_of_the_only_manager_needs_a_new_swarm(
    cable: Cable, monkeypatch: pytest.MonkeyPatch, managers: list[str], advice: str
) -> None:
    resources = state_of("phone-1", "phone-3")
    swarm = next(each for each in resources if each["type"].endswith("SwarmInit"))
    swarm["inputs"] = {"leaders": managers}
    monkeypatch.setattr(
        PulumiStack, "read_state", lambda _: {"deployment": {"resources": resources}}
    )
    assert advice in cable.adopt(yes=True).splitlines()[-1]


def test_a_phone_that_is_not_reached_on_the_wifi_is_reported(cable: Cable) -> None:
    cable.off_the_cable = True
    assert (
        "phone-3 does not answer at 192.168.8.13: no answer. `make up` needs this connection"
        in cable.adopt()
    )


def test_a_port_on_the_cable_and_a_place_of_its_own_for_ssh(cable: Cable) -> None:
    cable.phones = {
        "phone-3": {"address": "192.168.8.13", "ssh": {"host": "127.0.0.1", "port": 2203}}
    }
    told = cable.adopt(cable="127.0.0.8:2222")
    assert cable.dialled[0] == ("127.0.0.8", 2222)
    assert "phone-3 answers over wifi, at 127.0.0.1:2203" in told


@pytest.mark.parametrize(
    ("phone", "place", "message"),
    [
        ("Phone 3", adopt.CABLE, "'Phone 3' cannot be a phone's name"),
        ("phone-3", "172.16.42.1:ssh", "USB=172.16.42.1:ssh is not an address"),
        ("phone-3", "", "USB= is not an address"),
    ],
)
def test_a_slip_of_the_fingers_is_reported(
    cable: Cable, phone: str, place: str, message: str
) -> None:
    with pytest.raises(OperationError) as caught:
        cable.adopt(phone, place)
    assert message in str(caught.value)


@pytest.mark.parametrize("place", [adopt.CABLE, f"{adopt.CABLE}:22"])
def test_with_several_phones_on_usb_none_is_contacted_until_the_user_chooses(
    cable: Cable, place: str
) -> None:
    cable.on_usb = [
        cables.Cable(port=f"1-{n}", index=n, interface=f"usb{n}", model="Nexus 5") for n in (1, 2)
    ]
    with pytest.raises(OperationError, match=r"2 phones are on USB.*make adopt ALL=1") as caught:
        cable.adopt(cable=place)
    assert "PHONE=phone-3 USB=172.16.42.1%usb2    # Nexus 5 at USB port 1-2" in str(caught.value)
    assert cable.dialled == []
    cable.adopt(cable="172.16.42.1%usb2")
    assert cable.dialled[0] == ("172.16.42.1%usb2", 22)


def test_a_key_that_ssh_refuses_reaches_no_phone(cable: Cable, tmp_path: Path) -> None:
    private_key(tmp_path / "id").chmod(0o777)
    with pytest.raises(OperationError, match=r"has the mode 777.*chmod 600"):
        cable.adopt()
    assert cable.dialled == []


def test_only_what_adoption_needs_must_be_right_in_the_file() -> None:
    values = {
        "ssh": {"objectValue": {"user": "cloudlet", "privateKeyFile": "~/.ssh/id"}, "value": ""},
        "stacks": {"value": "nonsense"},
        "phones": {"objectValue": {"phone-1": {"role": "captain"}}, "value": ""},
    }
    assert contact_settings.read(values).phones.keys() == {"phone-1"}


def test_a_setting_that_adopt_needs_is_named_by_its_key() -> None:
    values = {"wifi": {"objectValue": {"ssid": ""}, "value": ""}}
    with pytest.raises(OperationError) as caught:
        contact_settings.read(values)
    assert "ssh: is missing: how cloudlet logs in to the phones" in str(caught.value)
    assert "wifi.ssid: has 0 bytes" in str(caught.value)
    ssh = {"objectValue": {"user": "cloudlet", "privateKeyFile": "id"}, "value": ""}
    with pytest.raises(OperationError, match="wifiPassword: is missing, but wifi needs it"):
        contact_settings.read({"ssh": ssh, "wifi": {"objectValue": {"ssid": "home"}, "value": ""}})


PUBLIC = ("user", "147147")
OWN_PASSWORD = 'cloudlet:phonePasswords["phone-3"]'


@pytest.fixture
def stock(cable, monkeypatch):
    """A phone with a downloaded image, at a terminal where nobody answers."""
    cable.login, cable.is_graphical = PUBLIC, True
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: True, raising=False)
    monkeypatch.setattr("builtins.input", pytest.fail)
    monkeypatch.setattr(prompts.getpass, "getpass", pytest.fail)
    return cable


def test_a_phone_without_ssh_gets_the_line_to_type(stock):
    stock.runs_ssh = False
    with pytest.raises(UnreachableError, match="line:\n  sudo systemctl enable --now sshd\n"):
        stock.adopt()
    with pytest.raises(UnreachableError, match="connection refused"):
        stock.adopt(cable="127.0.0.1:2203")


def test_a_downloaded_image_joins_a_lab_with_a_different_user(stock):
    told = stock.adopt()
    assert stock.written['cloudlet:phones["phone-3"].ssh.user'] == "user"
    assert stock.written['cloudlet:phones["phone-3"].graphicalInterface'] == "false"
    assert "To keep it, write graphicalInterface: true" in told
    assert (stock.login, stock.secrets) == (("user", "1234"), {})


def test_a_graphical_interface_that_the_user_wants_stays(stock):
    stock.phones = {"phone-3": {"graphicalInterface": True}}
    assert "graphical" not in stock.adopt()
    assert not [key for key in stock.written if "graphical" in key]


@pytest.mark.parametrize("allowed", ["cable", "anywhere"])
def test_the_rule_and_the_labs_password_come_unasked_and_before_the_wifi(stock, allowed):
    stock.values["ssh"]["allowPasswords"] = allowed
    stock.values["phonePasswords"] = {"phone-3": "147147"}
    stock.adopt()
    assert stock.did == ["contact", allowed, "pin", "wifi"]
    assert (stock.login, stock.secrets) == (("user", "1234"), {OWN_PASSWORD: "1234"})


def test_a_phone_whose_sshd_keeps_passwords_does_not_join_the_wifi(cable, monkeypatch):
    monkeypatch.setattr(admission, "apply_passwords", Mock(side_effect=PhoneError("not obeyed")))
    with pytest.raises(PhoneError, match="not obeyed"):
        cable.adopt()
    assert cable.did == ["contact"]


def test_a_lab_with_the_public_password_gets_a_generated_one(stock):
    stock.values["password"] = "147147"
    told = stock.adopt()
    assert stock.login == ("user", stock.secrets[OWN_PASSWORD]) != PUBLIC
    assert "make secret GET=phonePasswords.phone-3" in told
    assert stock.login[1] not in told


@pytest.mark.parametrize("is_changed", [False, True])
def test_the_next_adopt_stores_the_pin_of_a_failed_one_if_the_phone_still_has_it(
    stock, monkeypatch, is_changed
):
    stock.values["password"] = "147147"
    with monkeypatch.context() as failing:
        failing.setattr(adopt.wifi, "switch", Mock(side_effect=PhoneError("no wifi")))
        with pytest.raises(PhoneError):
            stock.adopt()
    if is_changed:
        stock.login = ("user", "drawer")
    stock.adopt()
    assert stock.secrets == ({} if is_changed else {OWN_PASSWORD: stock.login[1]})


def test_the_next_adopt_records_that_a_failed_one_has_set_the_labs_password(stock, monkeypatch):
    stock.values["phonePasswords"] = {"phone-3": "147147"}
    with monkeypatch.context() as failing:
        failing.setattr(adopt.wifi, "switch", Mock(side_effect=PhoneError("no wifi")))
        with pytest.raises(PhoneError):
            stock.adopt()
    stock.adopt()
    assert stock.secrets == {OWN_PASSWORD: "1234"}


@pytest.mark.parametrize("written", ["147147", "1234"])
def test_under_the_public_passphrase_the_new_pin_is_not_in_the_labs_file(
    stock, monkeypatch, tmp_path, written
):
    monkeypatch.setattr(passphrase, "is_public", lambda _: True)
    stock.values["password"] = written
    told = stock.adopt()
    (file,) = (tmp_path / ".cloudlet" / "pins").iterdir()
    assert (stock.login, stock.secrets) == (("user", file.read_text().strip()), {})
    assert stock.login[1] != written
    assert str(file) in told


def test_the_public_password_is_tried_only_on_the_cable(stock):
    with pytest.raises(AuthenticationError):
        stock.adopt(cable="192.168.8.13")
    assert stock.users == {"cloudlet"}


def test_a_phone_that_refuses_both_logins_gets_the_images_user_named(stock):
    stock.login = ("user", "changed")
    with pytest.raises(AuthenticationError, match=r"^cloudlet accepts neither.*the user `user`$"):
        stock.adopt()
    assert (stock.did, stock.written) == ([], {})
