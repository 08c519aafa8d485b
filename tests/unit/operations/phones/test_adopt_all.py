"""Names, addresses and questions of `adopt --all`. The part `usb` has it with phones and cables."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import count, islice
from pathlib import Path
from typing import Any

import pytest

from cloudlet import cli
from cloudlet.operations.errors import OperationError
from cloudlet.operations.phones import adopt, adopt_all, adoption, cabled_phone, cables, free_places
from cloudlet.operations.phones.cabled_phone import Adopted, CabledPhone
from cloudlet.operations.phones.cables import Cable
from cloudlet.operations.phones.contact_settings import ContactSettings
from cloudlet.operations.phones.progress_lines import progress_lines
from cloudlet.operations.phones.stock_image import Traits
from cloudlet.operations.pulumi_cli import PulumiStack
from components.remote.ssh import Host, PhoneError, PortClosedError
from tests.support.fake_phone import wait_for
from tests.support.keys import private_key

SSH = {"user": "cloudlet", "privateKeyFile": "id"}
STATIC = {"ssid": "cloudlet", "static": {"gateway": "192.168.8.1"}}


def key(letter: str) -> str:
    return "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + letter * 43


class Desk:
    """Phones on USB, by their host keys, and the lab's file. Nothing opens a connection."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
        self.phones: dict[str, dict[str, str]] = {}
        ssh = {**SSH, "privateKeyFile": str(private_key(folder / "id"))}
        self.values: dict[str, Any] = {"ssh": ssh, "wifi": STATIC, "phones": self.phones}
        self.resources: list[dict[str, Any]] = []
        self.plugged: dict[Cable, str] = {}
        self.meanwhile: dict[str, Callable[[], None]] = {}
        self.traits: dict[str, Traits] = {}
        self.taken: list[str] = []
        self.printed: list[str] = []
        self.test_ended = threading.Event()
        self._indexes = count(1)
        monkeypatch.setattr("platform.release", lambda: "6.12.0-amd64")
        monkeypatch.setattr(adopt_all, "QUIET_SECONDS", 0.2)
        monkeypatch.setattr(adopt_all, "_POLL_SECONDS", 0.01)
        monkeypatch.setattr(adopt_all.passphrase, "is_public", lambda _: False)
        monkeypatch.setattr(adopt, "wifi_problem", lambda _: None)
        monkeypatch.setattr(cables, "find", lambda: list(self.plugged))
        monkeypatch.setattr(cabled_phone, "probe", self.look)
        monkeypatch.setattr(cabled_phone, "adopt_phone", self.take)
        monkeypatch.setattr(PulumiStack, "configuration", self.configuration)
        monkeypatch.setattr(PulumiStack, "set_all", self.set_all)
        state = {"deployment": {"resources": self.resources}}
        monkeypatch.setattr(PulumiStack, "read_state", lambda _: state)

    def plug(self, *letters: str) -> None:
        for letter in letters:
            index = next(self._indexes)
            self.plugged[Cable(port=f"1-{index}", index=index, interface="", model="")] = letter

    def pull(self, letter: str) -> None:
        self.plugged = {cable: its for cable, its in self.plugged.items() if its != letter}

    def look(self, cable: Cable, _lines: ContactSettings, keys: dict[str, str]) -> CabledPhone:
        shown = key(self.plugged[cable])
        host = Host(name="", host="", port=22, user="cloudlet", key_file="", host_key=shown)
        name = next((name for name in keys if keys[name] == shown), "")
        return CabledPhone(host=replace(host, name=name), known=bool(name))

    def take(
        self, found: CabledPhone, lines: Any, fixed: str, _step: Any, record: Any, _secure: Any
    ) -> Adopted:
        letter = found.host.host_key[-1]
        self.taken.append(letter)
        self.meanwhile.get(letter, lambda: None)()
        traits = self.traits.get(letter, Traits())
        record(adopt.changes(lines, found.host, fixed, traits))
        return Adopted(host=found.host, address=fixed, traits=traits)

    def configuration(self) -> dict[str, Any]:
        values = json.loads(json.dumps(self.values)) | {"wifiPassword": "coffee-for-all"}
        return {f"cloudlet:{name}": {"value": value} for name, value in values.items()}

    def set_all(self, values: dict[str, str]) -> None:
        for path, value in values.items():
            self.phones.setdefault(path.split('"')[1], {})[path.rpartition(".")[2]] = (
                False if value == "false" else value
            )

    def run(self, *, yes: bool = True) -> None:
        adopt_all.adopt_all(PulumiStack(name="lab"), self.printed.append, yes=yes)

    def letters(self) -> dict[str, str]:
        return {name: it["hostKey"][-1] for name, it in self.phones.items() if "hostKey" in it}


@pytest.fixture
def desk(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Desk]:
    made = Desk(monkeypatch, tmp_path)
    yield made
    made.test_ended.set()


def lines(phones: dict[str, str], **more: Any) -> ContactSettings:
    entries = {name: {"address": address} for name, address in phones.items()}
    return ContactSettings.model_validate({"ssh": SSH, "wifi": STATIC, "phones": entries, **more})


def test_the_files_free_names_come_first_then_new_numbers() -> None:
    known = lines(dict.fromkeys(["phone-1", "phone-10", "phone-2"], "192.168.8.11"))
    names = free_places.free_names(known, {"phone-1", "phone-11"})
    assert list(islice(names, 3)) == ["phone-2", "phone-10", "phone-12"]


def test_no_phone_gets_the_name_of_a_wired_machine() -> None:
    known = ContactSettings.model_validate(
        {"ssh": {"user": "a", "privateKeyFile": "id"}, "phones": {"laptop": {"wifi": False}}}
    )
    assert next(free_places.free_names(known, ())) == "phone-1"


def test_a_new_address_is_neither_the_routers_nor_the_floating_one_nor_the_broadcast() -> None:
    wifi = {"ssid": "a", "static": {"gateway": "192.168.8.254"}}
    known = lines({"a": "192.168.8.250"}, wifi=wifi, floatingAddress="192.168.8.252")
    assert list(free_places.free_addresses(known)) == ["192.168.8.251", "192.168.8.253"]
    assert next(free_places.free_addresses(lines({}))) == "192.168.8.11"


def test_without_a_yes_no_phone_gets_a_password(desk: Desk) -> None:
    desk.plug("A", "B")
    with pytest.raises(OperationError, match="YES=1"):
        desk.run(yes=False)
    assert (desk.taken, desk.phones) == ([], {})


def test_phones_are_adopted_side_by_side(desk: Desk) -> None:
    desk.plug(*"ABC")
    desk.meanwhile = dict.fromkeys("ABC", threading.Barrier(3, timeout=30).wait)
    desk.run()
    assert desk.letters() == {"phone-1": "A", "phone-2": "B", "phone-3": "C"}
    assert desk.phones["phone-3"]["address"] == "192.168.8.13"


def test_a_phone_that_hangs_keeps_no_other_out_of_the_file(
    desk: Desk, monkeypatch: pytest.MonkeyPatch
) -> None:
    def hang() -> None:
        assert wait_for(lambda: desk.letters() == {"phone-2": "B"})

    monkeypatch.setattr(adoption, "COLLECT_SECONDS", 0.1)
    desk.plug("A", "B")
    desk.meanwhile["A"] = hang
    desk.run()
    assert desk.letters() == {"phone-1": "A", "phone-2": "B"}


def test_two_phones_with_one_host_key_are_both_refused(desk: Desk) -> None:
    desk.plug("A", "B", "A")
    with pytest.raises(OperationError, match=r"could not adopt 2 phones \(USB port 1-1, 1-3\)"):
        desk.run()
    assert desk.taken == ["B"]


def test_a_phone_for_which_no_address_is_left_stops_no_other(desk: Desk) -> None:
    desk.phones["phone-1"] = {"address": "192.168.8.254"}
    desk.plug("A", "B")
    with pytest.raises(OperationError, match="could not adopt 1 phone"):
        desk.run()
    assert desk.letters() == {"phone-1": "A"}
    assert "write phones.phone-2.address" in "".join(desk.printed)


def test_a_phone_keeps_the_name_from_a_first_up_that_failed(desk: Desk) -> None:
    contact = {"type": "pulumi-python:dynamic/cloudlet:Contact", "urn": "::phone-1-contact"}
    desk.resources.append(contact | {"outputs": {"host_key": key("B")}})
    desk.plug("A", "B")
    desk.run()
    assert desk.letters() == {"phone-2": "A", "phone-1": "B"}


def test_a_phone_that_disconnects_for_a_moment_is_adopted_without_a_second_question(
    desk: Desk, capsys: pytest.CaptureFixture[str]
) -> None:
    def reconnect() -> None:
        del desk.meanwhile["A"]
        desk.pull("A")
        desk.plug("A")
        desk.test_ended.wait()
        raise PhoneError("no answer")

    desk.plug("A", "B")
    desk.meanwhile["A"] = reconnect
    desk.run()
    assert sorted(desk.letters().values()) == ["A", "B"]
    assert capsys.readouterr().out.count("will send") == 1


def test_a_loose_cable_does_not_keep_a_script_running(desk: Desk) -> None:
    def reconnect() -> None:
        desk.pull("A")
        desk.plug("A")
        raise PhoneError("no answer")

    desk.plug("A")
    desk.meanwhile["A"] = reconnect
    with pytest.raises(OperationError, match="could not adopt 1 phone"):
        desk.run()


def test_a_phone_counts_as_adopted_only_if_the_file_has_it(
    desk: Desk, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> None:
        raise OperationError("the disk is full")

    monkeypatch.setattr(PulumiStack, "set_all", refuse)
    desk.plug("A", "B", "C")
    with pytest.raises(OperationError, match="could not adopt 3 phones"):
        desk.run()
    assert "".join(desk.printed).count("the disk is full") == 3


def test_each_downloaded_image_of_a_batch_gets_its_pin_stored(desk, monkeypatch):
    stored = {}
    monkeypatch.setattr(PulumiStack, "set_secret", lambda _, key, pin: stored.update({key: pin}))
    desk.plug(*"ABC")
    desk.traits = {letter: Traits(new_password=letter, is_graphical=True) for letter in "AC"}
    desk.run()
    assert stored == {
        'cloudlet:phonePasswords["phone-1"]': "A",
        'cloudlet:phonePasswords["phone-3"]': "C",
    }
    assert "graphical interface of phone-1, phone-3 off" in "".join(desk.printed)
    assert "graphicalInterface" not in desk.phones["phone-2"]


def test_a_phone_on_the_hub_without_ssh_gets_the_line_to_type(monkeypatch):
    def refuse(*_):
        raise PortClosedError("connection refused")

    monkeypatch.setattr(cables, "locate_host", refuse)
    with pytest.raises(PhoneError, match=r"(?s)USB port 1-2 answers.*enable --now sshd"):
        cabled_phone.probe(Cable(port="1-2", index=1, interface="", model=""), lines({}), {})


def test_a_key_that_ssh_refuses_reaches_no_phone(desk, tmp_path):
    (tmp_path / "id").chmod(0o777)
    desk.plug("A")
    with pytest.raises(OperationError, match="has the mode 777"):
        desk.run()
    assert desk.taken == []


def test_in_wsl_the_cables_are_not_blamed(desk, monkeypatch):
    monkeypatch.setattr("platform.release", lambda: "6.6.87.2-microsoft-standard-WSL2")
    with pytest.raises(OperationError, match=r"WSL sees no phone.*make adopt PHONE=phone-1"):
        desk.run()
    desk.plug("A")
    desk.run()
    assert desk.letters() == {"phone-1": "A"}


def test_a_script_fails_without_phones_or_without_a_wifi(desk: Desk) -> None:
    with pytest.raises(OperationError, match="no phone with postmarketOS is on USB"):
        desk.run()
    del desk.values["wifi"]
    with pytest.raises(OperationError, match="wifi: is missing"):
        desk.run()


@pytest.mark.parametrize(
    ("words", "status"), [(["--all", "p"], 2), (["--all", "--cable", "a"], 2), ([], 2), ([""], 1)]
)
def test_the_command_needs_either_a_phone_or_all(
    desk: Desk, words: list[str], status: int, capsys: pytest.CaptureFixture[str]
) -> None:
    assert cli.main(["adopt", *words]) == status
    assert "ALL=1" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("terminal", "printed"), [(False, ["a waits", "b waits", "b is done"]), (True, [])]
)
def test_each_job_keeps_its_line_on_a_terminal_and_a_log_gets_only_changes(
    monkeypatch, capsys, terminal: bool, printed: list[str]
) -> None:
    monkeypatch.setattr("cloudlet.terminal.printing.is_live", lambda _: terminal)
    seen: list[str] = []
    with progress_lines(2, seen.append) as show:
        for second in ("b waits", "b waits", "b is done"):
            show(["a waits", second])
    assert seen == printed
    assert capsys.readouterr().out.strip() == ("a waits\nb is done" if terminal else "")
