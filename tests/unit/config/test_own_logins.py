"""A phone may have its own user, password and wifi."""

import pytest

from cloudlet.operations import labs
from cloudlet.operations.configuration import lab_secrets
from components.config import ConfigError, load
from tests.support.config_samples import GONE, changed, handed, problems

PI = {"address": "192.168.8.20", "role": "manager", "wifi": False, "ssh": {"user": "pi"}}


@pytest.fixture
def root(tmp_path):
    (tmp_path / "web.yml").touch()
    return tmp_path


def lab_with(changes, root):
    return load(handed(changed(changes)), root=root)


def test_a_phones_own_settings_win_and_change_no_other_phone(root):
    phones = lab_with({"phones/pi": PI, "phonePasswords/pi": "raspberry"}, root).phones
    pi, other = phones["pi"], phones["phone-1"]
    assert (pi.user, pi.ssh_host, pi.ssh_port, pi.wifi) == ("pi", "192.168.8.20", 22, None)
    assert (other.user, other.wifi.ssid) == ("cloudlet", "cloudlet")
    assert [it.password.get_secret_value() for it in (pi, other)] == ["raspberry", "1234"]


def test_a_phone_does_not_forget_its_own_wifi(root):
    wifi = lab_with({"phones/phone-2/wifi": {"ssid": "ut-public"}}, root).phones["phone-2"].wifi
    assert (wifi.ssid, wifi.forget) == ("ut-public", ())
    assert wifi.password.get_secret_value() == "my-secure-password"


@pytest.mark.parametrize(
    ("changes", "line"),
    [
        ({"phones/phone-2/wifi": "off"}, "phones.phone-2.wifi: must be false for a cable, or a"),
        ({"phones/phone-2/wifi": True}, "phones.phone-2.wifi: must be false for a cable, or a"),
        ({"phones/phone-2/wifi": {}}, "phones.phone-2.wifi.ssid: is missing"),
        ({"phones/phone-2/wifi": {"ssid": ""}}, "phones.phone-2.wifi.ssid: has 0 bytes"),
        (
            {"phones/phone-2/wifi": {"ssid": "a"}, "wifi": GONE},
            "phones.phone-2.wifi: needs the lab's wifi for its password",
        ),
        (
            {"phones/phone-2/user": "pi"},
            "phones.phone-2.user: unknown key; did you mean cloudlet:phones: {NAME: {ssh: {user",
        ),
        (
            {"phones/phone-1/ssh": {"user": "pi"}, "phones/phone-2/ssh": {"host": "192.168.8.11"}},
            "phones.phone-2.ssh: SSH already reaches phone-1 at 192.168.8.11:22",
        ),
    ],
)
def test_a_mistake_names_the_key(changes, line, root):
    assert [found[: len(line)] for found in problems(changes, root)] == [line]


def test_a_phones_password_must_be_encrypted(root):
    values = handed(changed({"phonePasswords/phone-2": "raspberry"}))
    with pytest.raises(ConfigError, match=r"phonePasswords: is in plain text; .*\.PHONE"):
        load(values, root=root, encrypted=values.keys() - {"phonePasswords"})


def test_an_unused_password_and_managers_without_a_common_user_are_warnings(root):
    two_users = {"phones/pi": PI, "phones/phone-2/role": "manager"}
    assert lab_with(two_users, root).warnings == ()
    three = {**two_users, "phones/phone-2/ssh": {"user": "ada"}, "phonePasswords/pie": "x"}
    users, password = lab_with(three, root).warnings
    assert users.startswith("phones: fewer than half of the managers have the same SSH user")
    assert password == "phonePasswords.pie: is not used, because phones has no pie"


def test_commands_log_in_as_the_phones_own_user(root):
    changes = {"phones/pi": PI, "phones/phone-2/role": "worker"}
    hosts = labs.hosts(lab_with(changes, root), {})
    assert [(it.user, it.host, it.port) for it in (hosts["phone-1"], hosts["pi"])] == [
        ("cloudlet", "192.168.8.11", 22),
        ("pi", "192.168.8.20", 22),
    ]


def test_the_command_secret_knows_a_phones_password():
    assert lab_secrets.names({"phonePasswords": {"pi-1": "x"}}) == ["phonePasswords.pi-1"]
    assert lab_secrets.path_of("phonePasswords.pi-1") == 'cloudlet:phonePasswords["pi-1"]'


@pytest.mark.parametrize("own", [{"password": "x"}, {"ssh": {"password": "x"}}])
def test_a_password_in_a_phones_line_leads_to_its_own_secret(own, root):
    (line,) = problems({"phones/pi": PI | own}, root)
    assert "SET=phonePasswords.pi" in line


@pytest.mark.parametrize("key", ["DB_PASSWORD", "PASSWORD", "S3_KEY"])
def test_a_variable_among_the_settings_is_not_taken_for_the_phones_password(key, root):
    (line,) = problems({key: "x"}, root)
    assert line.startswith(f"{key}: unknown key; for a secret of an application, remove it")
    assert f"SET={key}" in line
