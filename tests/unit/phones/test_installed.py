"""What every installer does with a phone that is off, or has a different release's files."""

import pytest

from components.names.acme import AcmeProvider
from components.phones import installed
from components.phones.graphical_interface import GraphicalInterfaceProvider
from components.phones.open_ports import OpenPortsProvider
from components.phones.phones_only import PhonesOnlyProvider
from components.phones.scheduler import SchedulerProvider
from components.remote.ssh import PhoneError

PROPS = {"phone": {"name": "phone-1"}, "address": "10.0.0.1"}


@pytest.mark.parametrize("installer", [AcmeProvider, PhonesOnlyProvider, SchedulerProvider])
def test_a_refresh_checks_only_what_this_release_has_installed(installer, monkeypatch):
    monkeypatch.setattr(installer, "call", lambda *_: "lacks its program")
    provider = installer()
    own = provider.read("phone-1", PROPS | {"script": provider.digest()}).outs
    assert own["drift"] == "phone-1: lacks its program"
    assert "drift" not in provider.read("phone-1", PROPS | {"script": "other"}).outs


@pytest.mark.parametrize(
    ("installer", "kept"),
    [
        (GraphicalInterfaceProvider, "phone-1 keeps its graphical interface switched off"),
        (OpenPortsProvider, "phone-1 keeps the ports in"),
        (PhonesOnlyProvider, "phone-1 may still close Swarm's ports"),
        (SchedulerProvider, "phone-1 is off"),
        (AcmeProvider, "phone-1 is off"),
    ],
)
def test_a_phone_that_is_off_can_be_removed(installer, kept, monkeypatch):
    def off(*_):
        raise PhoneError("phone-1 is off")

    lines = []
    monkeypatch.setattr(installer, "call", off)
    monkeypatch.setattr(installed, "run", off)
    monkeypatch.setattr(installed, "echo", lines.append)
    monkeypatch.setattr(installed, "echo_once", lines.append)
    installer().delete("phone-1", PROPS)
    assert lines[0] == "phone-1 is off"
    assert lines[-1].startswith(kept)
