"""What a simulated phone is like, from the words of a command line."""

from __future__ import annotations

import pytest

from cloudlet.simulator import kinds
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.kinds import PhoneKind

SYSTEM = ("sudo-rs", "systemd", "firewall", "apk")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("sudo", ("sudo",)),
        ("firewall", ("sudo", "firewall")),
        ("firewall, doas", ("doas", "firewall")),
        ("firewall,sudo-rs", ("sudo-rs", "firewall")),
        ("wrong-clock,nura", (*SYSTEM, "wrong-clock", "docker-29")),
        ("stock", (*SYSTEM, "stock", "docker-29")),
        ("alpine", (*SYSTEM, "alpine", "docker-29")),
        ("sudo-rs,systemd,firewall,apk", SYSTEM),
        ("docker-29", ("sudo", "docker-29")),
        ("slow,doas", ("doas", "slow")),
        ("wired", ("sudo", "systemd", "wired")),
    ],
)
def test_a_kind_says_how_one_becomes_root_first(text: str, words: tuple[str, ...]) -> None:
    assert kinds.parse(text) == PhoneKind(words=words)
    assert kinds.parse(str(PhoneKind(words=words))) == PhoneKind(words=words)


@pytest.mark.parametrize(
    ("option", "message"),
    [
        ("phone-2", "write a phone and its kind"),
        ("phone-2=", "there is no kind ''; write one of sudo, sudo-rs, doas"),
        ("phone-2=android", "there is no kind 'android'"),
        ("phone-2=doas,sudo", "only one of sudo, doas; remove the others"),
        ("phone-2=doas,nura", "only one of sudo-rs, doas; remove the others"),
        ("phone-2=alpine,wrong-clock", "has no simulated clock"),
        ("phone-2=wired,nura", "a wired machine has apt-get; remove apk or nura"),
    ],
)
def test_a_wrong_kind_is_an_error_with_what_to_write(option: str, message: str) -> None:
    with pytest.raises(LabError, match=message):
        kinds.parse_all([option])


def test_a_phone_has_one_kind() -> None:
    assert kinds.parse_all(["phone-2=doas", "phone-3=sudo-rs"]).keys() == {"phone-2", "phone-3"}
    with pytest.raises(LabError, match="names phone-2 twice"):
        kinds.parse_all(["phone-2=doas", "phone-2=firewall"])
