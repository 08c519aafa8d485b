"""The controller's half of a switch of the wifi: it waits, confirms, and repeats the verdict."""

from __future__ import annotations

import pytest

from components.base import polling
from components.phones import wifi
from components.phones.wifi import NONE, Static, Wifi, WifiProvider, join
from components.remote.ssh import LOST, CommandResult, Host, PhoneError, UnreachableError

HOST = Host(name="phone-7", host="h", port=22, user="cloudlet", key_file="k")
STATIC = Static(
    address="192.168.8.17", prefix=24, gateway="192.168.8.1", dns=("1.1.1.1", "9.9.9.9")
)
ALREADY, SWITCHING = "already on wifi 'cloudlet'", "switching to wifi 'cloudlet'"
WIFI = Wifi(ssid="cloudlet", password="wifi-pass", forget=("ut-public",), static=STATIC)
SETTINGS = WIFI.to_inputs()


class Phone:
    """Answers each question with the next of ``answers``; an error is a connection that fails."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *answers: str | PhoneError) -> None:
        self._answers = list(answers)
        self.host = HOST
        self.connections: list[list[str]] = []
        self.given = ""
        self.made = 0.0
        monkeypatch.setattr(wifi, "connect", self.connect)
        self.shared = 0

    def connect(self, _host, *, fresh=False):
        assert fresh or not self.connections, "only the first order may share a login"
        self.shared += not fresh
        return self

    def __enter__(self) -> Phone:
        first = self._answers[0]
        if isinstance(first, PhoneError):
            if len(self._answers) > 1:
                self._answers.pop(0)
            raise first
        self.connections.append([])
        self.made = polling.clock.now()
        return self

    def __exit__(self, *_: object) -> None: ...

    def run(self, command: str, stdin: str, seconds: float = 120) -> CommandResult:
        self.connections[-1].append(command.partition(" -- ")[2])
        polling.clock.sleep(0.5)
        self.given = stdin
        answer = self._answers.pop(0)
        assert isinstance(answer, str)
        if answer.startswith("fails: "):
            return CommandResult(status=1, stdout="", stderr=f"{answer.removeprefix('fails: ')}\n")
        return CommandResult(status=LOST if answer == "" else 0, stdout=f"{answer}\n", stderr="")


pytestmark = pytest.mark.usefixtures("clock")
OFF = UnreachableError("phone-7 does not answer")
ORDER = "join cloudlet '192.168.8.17/24 192.168.8.1 1.1.1.1,9.9.9.9' ut-public"


def test_a_network_that_the_phone_joined_before_it_was_asked_is_confirmed_at_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    phone = Phone(monkeypatch, "joined 0.6", "done")
    join(HOST, SETTINGS, "wifi-pass")
    assert (phone.connections, phone.shared) == ([["watch", "confirm"]], 0)


def test_a_network_is_not_confirmed_over_a_connection_from_before(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    phone = Phone(monkeypatch, "joined 0.4", "done")
    join(HOST, SETTINGS, "wifi-pass")
    assert phone.connections == [["watch"], ["confirm"]]


def test_a_phone_that_is_right_is_asked_over_one_connection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    phone = Phone(monkeypatch, NONE, ALREADY)
    join(HOST, SETTINGS, "wifi-pass")
    assert phone.connections == [["watch", ORDER]]
    assert "WIFI_PASSWORD=wifi-pass\n" in phone.given


def test_a_phone_is_asked_until_it_answers_on_its_new_network(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    lost = ""
    answers = (NONE, SWITCHING, lost, OFF, "switching", "joined 0", OFF, "joined 4", "done")
    phone = Phone(monkeypatch, OFF, *answers)
    join(HOST, SETTINGS, "wifi-pass")
    assert phone.connections == [
        ["watch", ORDER],
        ["result"],
        ["result"],
        ["result"],
        ["confirm", "confirm"],
    ]


def test_a_phone_that_was_rebooted_meanwhile_is_switched_anew_at_once(
    monkeypatch: pytest.MonkeyPatch, clock
) -> None:
    phone = Phone(monkeypatch, "switching", OFF, NONE, SWITCHING, "joined 1", "done")
    join(HOST, SETTINGS, "wifi-pass")
    assert phone.connections == [["watch"], ["result", ORDER], ["result", "confirm"]]
    assert clock.now < 5


def test_a_switch_that_a_pulled_cable_left_unconfirmed_is_followed_by_the_new_one(monkeypatch):
    """The phone ends the old switch first, and its result does not count."""
    phone = Phone(monkeypatch, SWITCHING, "joined 15", NONE, ALREADY)
    wifi.switch(HOST, SETTINGS, "wifi-pass")
    assert phone.connections == [[ORDER], ["watch", "confirm", ORDER]]


def test_a_phone_that_is_rebooted_each_time_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    Phone(monkeypatch, *[NONE, SWITCHING] * 3, NONE)
    with pytest.raises(
        PhoneError, match="was interrupted; check whether the phone reboots unexpectedly"
    ):
        join(HOST, SETTINGS, "wifi-pass")


def test_what_the_phone_says_went_wrong_is_the_error(monkeypatch: pytest.MonkeyPatch) -> None:
    Phone(monkeypatch, "switching", OFF, "failed could not join wifi 'cloudlet': because")
    with pytest.raises(PhoneError, match=r"^phone-7 could not join wifi 'cloudlet': because$"):
        join(HOST, SETTINGS, "wifi-pass")


def test_an_order_that_the_phone_cannot_follow_is_an_error_at_once(
    monkeypatch: pytest.MonkeyPatch, clock
) -> None:
    Phone(monkeypatch, NONE, "fails: nmcli is missing")
    with pytest.raises(PhoneError, match=r"^phone-7: nmcli is missing$"):
        join(HOST, SETTINGS, "wifi-pass")
    assert clock.now == 1


def test_a_phone_that_does_not_come_back_is_given_up_within_a_bound(
    monkeypatch: pytest.MonkeyPatch, clock
) -> None:
    Phone(monkeypatch, "switching", OFF)
    with pytest.raises(
        PhoneError,
        match=r"did not end within 235 s; the phone returns to its old network automatically",
    ):
        join(HOST, SETTINGS, "wifi-pass")
    assert clock.now == pytest.approx(235, abs=2)


@pytest.mark.parametrize(
    ("answers", "connections", "seconds"),
    [
        ((ALREADY,), [[ORDER]], 0.5),
        ((SWITCHING, "joined 0.6", "done"), [[ORDER], ["watch", "confirm"]], 2.4),
        (("", "joined 0.6", "done"), [[ORDER], ["watch", "confirm"]], 1.5),
    ],
)
def test_only_a_switch_costs_a_new_login(monkeypatch, answers, connections, seconds, clock):
    phone = Phone(monkeypatch, *answers)
    wifi.switch(HOST, SETTINGS, "wifi-pass")
    assert (phone.connections, clock.now) == (connections, pytest.approx(seconds))


@pytest.mark.parametrize(
    ("ordered", "answers", "connections"),
    [
        (ALREADY, (), []),
        (SWITCHING, ("joined 0.6", "done"), [["watch", "confirm"]]),
        (
            SWITCHING,
            (NONE, SWITCHING, "joined 1", "done"),
            [["watch", ORDER], ["result", "confirm"]],
        ),
    ],
    ids=["no switch", "a switch", "the phone went back meanwhile"],
)
def test_the_resource_confirms_the_switch_of_the_command(
    monkeypatch, ordered, answers, connections
):
    phone = Phone(monkeypatch, *answers)
    props = {**SETTINGS, "password": "wifi-pass", "phone": HOST.to_inputs(), "ordered": ordered}
    WifiProvider().create(props)
    assert phone.connections == connections


def test_only_new_settings_or_a_new_switch_need_a_confirmation() -> None:
    provider = WifiProvider()
    props = {**SETTINGS, "phone": HOST.to_inputs(), "ordered": f"{SWITCHING} at 10:00:00"}
    moved = {**props, "phone": HOST.to_inputs() | {"port": 23}}
    assert not provider.diff("", props, moved).changes
    for key in ("ssid", "forget", "static", "password", "ordered"):
        assert provider.diff("", props, {**props, key: "another"}).changes


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"ssid": ""}, "Wifi.ssid is ''; write 1 to 32 bytes"),
        ({"ssid": "é" * 17}, "write 1 to 32 bytes"),
        ({"ssid": "lab", "forget": ("lab",)}, "Wifi.forget is"),
        ({"ssid": "lab", "forget": "guest"}, "write a tuple"),
    ],
)
def test_a_wifi_that_no_phone_can_join_is_refused(arguments, message):
    with pytest.raises(ValueError, match=message):
        Wifi(password="wifi-pass", **arguments)
