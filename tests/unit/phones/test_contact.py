"""When a phone is contacted again."""

from __future__ import annotations

import base64
import hashlib
import json
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from components.phones import contact
from components.phones.contact import ContactProvider
from components.project import run_options
from components.remote.ssh import Host, PhoneError

HOST = Host(name="phone-7", host="h", port=22, user="cloudlet", key_file="k")
RECORDED, OTHER = "ssh-ed25519 AAAA", "ssh-ed25519 BBBB"


def changes(before: Host, after: Host) -> bool | None:
    inputs: dict[str, Any] = {"password": "x", "cleanup": []}
    state = {**inputs, "phone": before.to_inputs(), "host_key": RECORDED, "found": {}}
    return ContactProvider().diff("", state, {**inputs, "phone": after.to_inputs()}).changes


@pytest.mark.parametrize("before", ["", RECORDED])
@pytest.mark.parametrize("after", ["", RECORDED])
def test_the_recorded_host_key_may_be_written_down_or_left_out(before: str, after: str) -> None:
    assert not changes(HOST.with_host_key(before), HOST.with_host_key(after))


def test_another_key_or_place_is_another_contact() -> None:
    assert changes(HOST, HOST.with_host_key(OTHER))
    assert changes(HOST.with_host_key(RECORDED), HOST.with_host_key(OTHER))
    assert changes(HOST, replace(HOST, port=23))
    assert changes(HOST, replace(HOST, port=23, host_key=RECORDED))


def test_a_recorded_host_key_is_printed_as_its_fingerprint(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    key = (
        Ed25519PrivateKey.generate()
        .public_key()
        .public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH)
    )
    monkeypatch.setattr(
        contact, "first_contact", lambda host, password: {"host_key": key.decode(), "found": {}}
    )
    monkeypatch.setattr(contact.claiming, "claim", lambda *_: None)
    monkeypatch.setattr(contact, "apply", lambda *_: None)
    monkeypatch.setattr(contact.stock_pin, "is_set", lambda _: False)
    inputs = {"phone": HOST.to_inputs(), "password": "x", "cleanup": []}
    assert ContactProvider().create(inputs).outs
    digest = base64.b64encode(hashlib.sha256(base64.b64decode(key.split()[1])).digest())
    shown = digest.decode().rstrip("=")
    assert capsys.readouterr().out == f"phone-7: host key recorded, SHA256:{shown}\n"
    inputs["phone"] = HOST.with_host_key(key.decode()).to_inputs()
    ContactProvider().create(inputs)
    assert capsys.readouterr().out == ""


def test_destroy_says_once_what_lets_the_next_up_in(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    told = "volume shop_data could not be removed\nroot_rule=/etc/sudoers.d/zz-cloudlet-cloudlet\n"
    told += "password_rule=/etc/ssh/sshd_config.d/10-cloudlet.conf\n"
    monkeypatch.setattr(contact, "connect", lambda _host: nullcontext())
    monkeypatch.setattr(contact, "run_script", lambda *_: told)
    found = dict.fromkeys(contact.FOUND, "no")
    for name in ("phone-7", "phone-8"):
        phone = replace(HOST, name=name).to_inputs()
        state = {"phone": phone, "host_key": RECORDED, "found": found, "cleanup": []}
        ContactProvider().delete(name, state)
    assert capsys.readouterr().out == (
        "phone-7: volume shop_data could not be removed\nThe phones keep your key "
        "(~/.ssh/authorized_keys) and the rule for root (/etc/sudoers.d/zz-cloudlet-cloudlet) and "
        "the rule against passwords over the wifi (/etc/ssh/sshd_config.d/10-cloudlet.conf), so "
        "the next `make up` needs no password. Before you give a phone away, remove the rules in "
        "one `sudo` command, then your key, and reboot\nphone-8: volume shop_data could not be "
        "removed\n"
    )


@pytest.mark.parametrize("answers", [True, False])
@pytest.mark.parametrize(("command", "advises"), [("destroy", False), ("up", True)])
def test_down_gives_no_advice_about_simulated_phones_that_it_deletes(
    monkeypatch, capsys, answers, command, advises
):
    def restore(*_arguments):
        if not answers:
            raise PhoneError("phone-7 does not answer")
        return f"root_rule=/etc/sudoers.d/zz-cloudlet-{command}\n"

    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"command": command}))
    monkeypatch.setattr(contact, "connect", lambda _host: nullcontext())
    monkeypatch.setattr(contact, "run_script", restore)
    phone = replace(HOST, key_file="/labs/.cloudlet/labs/dev/id_ed25519").to_inputs()
    found = dict.fromkeys(contact.FOUND, "no")
    state = {"phone": phone, "host_key": RECORDED, "found": found, "cleanup": []}
    ContactProvider().delete("phone-7", state)
    advice = "give a phone away" if answers else "remove it permanently"
    assert (advice in capsys.readouterr().out) == advises
