"""Before its command, cloudlet finds a phone that accepts connections and says nothing."""

import asyncio
from contextlib import closing
from types import SimpleNamespace

import pytest
from phone_samples import phone_args

from components import phone
from components.remote.ssh import UnreachableError


def test_a_silent_phone_is_an_error(monkeypatch):
    def silent(host):
        raise UnreachableError(f"{host.name} does not answer")

    monkeypatch.setattr(phone, "read_banner", silent)
    check = phone.Phone._check_answers(SimpleNamespace(_args=phone_args("one")), None)
    with closing(asyncio.new_event_loop()) as loop, pytest.raises(UnreachableError, match="one"):
        loop.run_until_complete(check)
