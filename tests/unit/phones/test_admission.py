"""A change of who may log in: its plan, a phone that is off, and a key that stops working."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock, Mock

import pytest

from components.phones import admission, condition, settings_text
from components.phones.admission import Admission
from components.phones.condition import ConditionProvider
from components.remote.ssh import AuthenticationError, Host, PhoneError, UnreachableError

HOST = Host(name="phone-9", host="h", port=22, user="cloudlet", key_file="k")
BEFORE = Admission(cable_only=False, admins={"ada": "key a", "bob": "key b", "cy": "key c"})
AFTER = Admission(cable_only=True, admins={"ada": "key a", "cy": "key d", "di": "key e"})


def props(wanted: Admission) -> dict[str, Any]:
    return {
        **settings_text.wanted(ssid=None, daemon={}),
        **wanted.to_inputs(),
        "phone": HOST.to_inputs(),
        "daemon_keys": {},
        "wifi_settings": {},
        "password": "",
    }


def test_the_plan_names_each_change(capsys: pytest.CaptureFixture[str]) -> None:
    assert not ConditionProvider().diff(HOST.name, props(BEFORE), props(BEFORE)).changes
    assert ConditionProvider().diff(HOST.name, props(BEFORE), props(AFTER)).changes
    assert capsys.readouterr().out.splitlines() == [
        "ssh.allowPasswords anywhere → cable",
        "password logins over the wifi close; keys and the USB cable still work",
        "ssh.admins: bob is removed",
        "ssh.admins: cy has a different key",
        "ssh.admins: di is added",
    ]


@pytest.mark.parametrize(
    ("old", "still"),
    [
        (BEFORE, "the key of bob and the key of cy and its password over the wifi"),
        (Admission(cable_only=False), "its password over the wifi"),
    ],
)
def test_a_phone_that_is_off_is_named_and_stays_in_the_next_plan(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], old: Admission, still: str
) -> None:
    def off(_host: Host) -> None:
        raise UnreachableError("off")

    monkeypatch.setattr(condition, "connect", off)
    outputs = ConditionProvider().update(HOST.name, props(old), props(AFTER)).outs
    assert f"phone-9 does not answer, so it still accepts {still}. Run" in capsys.readouterr().out
    assert outputs is not None
    assert Admission.from_inputs(outputs) == old


def steps(monkeypatch: pytest.MonkeyPatch, *logins: PhoneError | None) -> list[str]:
    """Records what `apply` does with a phone whose new logins end in this way."""
    done: list[str] = []
    answers = iter(logins)

    @contextmanager
    def connect(host: Host, *, fresh: bool = False) -> Iterator[Any]:
        if fresh:
            if error := next(answers):
                raise error
            done.append("login")
        yield SimpleNamespace(host=host)

    def run_script(_session: Any, _script: str, task: str, *_: str, **_named: Any) -> str:
        done.append(task)
        return "differs=passwords\n"

    monkeypatch.setattr(admission, "connect", connect)
    monkeypatch.setattr(admission, "run_script", run_script)
    return done


def test_a_new_login_comes_before_the_change_and_before_its_confirmation(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    done = steps(monkeypatch, None, UnreachableError("sshd reads its settings"), None)
    admission.apply(HOST, AFTER)
    assert done == ["look", "login", "change", "login", "confirm"]


def test_nothing_changes_if_the_key_does_not_log_in(monkeypatch: pytest.MonkeyPatch) -> None:
    done = steps(monkeypatch, AuthenticationError("refused"))
    with pytest.raises(AuthenticationError):
        admission.apply(HOST, AFTER)
    assert done == ["look"]


def test_a_change_after_which_the_key_fails_is_rolled_back(monkeypatch: pytest.MonkeyPatch) -> None:
    done = steps(monkeypatch, None, AuthenticationError("refused"))
    with pytest.raises(PhoneError, match="so the phone rolls the change back"):
        admission.apply(HOST, AFTER)
    assert done == ["look", "login", "change", "roll_back"]


def test_the_rule_for_passwords_alone_is_proven_with_the_key_too(monkeypatch):
    done = steps(monkeypatch, None, None)
    admission.apply_passwords(HOST, cable_only=True)
    assert done == ["look", "login", "change", "login", "confirm"]


def test_a_running_lab_loses_the_public_pin_once_and_also_if_the_phone_was_off(monkeypatch, capsys):
    old = props(AFTER)
    new = {**old, "password": "147147", condition.REPLACES_PIN: True}
    provider = ConditionProvider()
    monkeypatch.setattr(condition, "connect", Mock(side_effect=UnreachableError("off")))
    still = provider.update(HOST.name, old, new).outs
    assert provider.diff(HOST.name, still, new).changes
    assert "phone-9: gets a generated PIN" in capsys.readouterr().out

    monkeypatch.setattr(condition, "connect", MagicMock())
    monkeypatch.setattr(condition.access, "install_root_rule", Mock())
    monkeypatch.setattr(admission, "apply", Mock())
    monkeypatch.setattr(condition, "replace_public_pin", replace := Mock())
    done = provider.update(HOST.name, still, new).outs
    replace.assert_called_once_with(HOST, "147147")
    assert not provider.diff(HOST.name, done, new).changes
