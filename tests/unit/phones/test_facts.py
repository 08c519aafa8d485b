"""What of a phone a refresh takes up."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from components.phones import facts
from components.phones.facts import FactsProvider

PHONE = {"name": "phone-1", "host": "h", "port": 22.0, "user": "u", "key_file": "k", "host_key": ""}
WAS = {"architecture": "armv7l", "docker_version": "26.1", "free_disk_mb": "9000"}


def refreshed(monkeypatch: pytest.MonkeyPatch, seen: dict[str, str] | None) -> Any:
    now = None if seen is None else SimpleNamespace(facts=seen)
    monkeypatch.setattr(facts, "cached_survey", lambda _host: now)
    outs = FactsProvider().read("phone-1", {"phone": PHONE, "facts": WAS}).outs
    assert outs is not None
    return outs["facts"]


def test_a_refresh_takes_up_what_somebody_changed_and_not_what_changes_by_itself(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    seen = {"architecture": "armv7l", "docker_version": "27.0", "free_disk_mb": "8990"}
    assert refreshed(monkeypatch, seen) == {**WAS, "docker_version": "27.0"}


def test_a_refresh_adds_a_battery_that_the_state_lacks(monkeypatch: pytest.MonkeyPatch) -> None:
    assert refreshed(monkeypatch, {"battery_percent": "80"}) == {**WAS, "battery_percent": "80"}


def test_a_phone_that_is_off_is_as_it_was(monkeypatch: pytest.MonkeyPatch) -> None:
    assert refreshed(monkeypatch, None) == WAS


@pytest.mark.parametrize(
    ("version", "fault"),
    [
        ("25.0.5", "ignores a mount's subpath"),
        ("26.0.2", "ignores a mount's subpath"),
        ("28.1.1", ""),
        ("28.2.2", "does not find some services by name"),
        ("29.1.0", "answers no question"),
        ("29.5.3", "may lose the names of services permanently when a phone was off the wifi"),
        ("29.7.3", ""),
        ("26.1.5+dfsg1", ""),
        ("", ""),
    ],
)
def test_a_plan_names_a_version_of_docker_with_a_known_fault(
    capsys: pytest.CaptureFixture[str], version: str, fault: str
) -> None:
    olds = {"phone": PHONE, "facts": {"docker_version": version}}
    assert not FactsProvider().diff("phone-1", olds, {"phone": PHONE}).changes
    printed = capsys.readouterr().out
    if fault:
        assert f"Docker {version} {fault}" in printed
        assert "`make upgrade` installs a newer one" in printed
    else:
        assert printed == ""


def test_a_phone_that_joins_with_an_old_docker_is_warned_of_at_once(capsys, monkeypatch):
    monkeypatch.setattr("components.phones.facts._facts", lambda _: {"docker_version": "25.0.3"})
    FactsProvider().create({"phone": PHONE})
    assert "Docker 25.0.3 ignores" in capsys.readouterr().out
