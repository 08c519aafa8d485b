"""The check for anonymous volumes on a phone whose Docker answers late."""

from unittest.mock import Mock

import pytest

from components.remote.ssh import PhoneError
from components.storage.volumes import anonymous_volumes, on_phones

LATE = PhoneError("phone-1: Docker has not listed its containers")


def test_one_late_answer_does_not_fail_the_update(monkeypatch, clock):
    monkeypatch.setattr(on_phones, "run", Mock(side_effect=[LATE, ""]))
    assert anonymous_volumes._on_phone(Mock(), "app_web") == []


def test_the_error_names_the_service_and_the_step(monkeypatch, clock):
    monkeypatch.setattr(on_phones, "run", Mock(side_effect=LATE))
    with pytest.raises(PhoneError, match="app_web is not updated, because its anonymous volumes"):
        anonymous_volumes._on_phone(Mock(), "app_web")
