"""The scripts on a phone with a downloaded image, and on one whose system is old."""

import pytest

OFF = ("graphical_interface.sh", "serve", "phone-2")
STATE = ("graphical_interface.sh", "state", "phone-2")
ON = ("graphical_interface.sh", "remove", "phone-2")


@pytest.fixture(params=["openrc", "systemd"])
def graphical(phone, request):
    if request.param == "systemd":
        phone.with_systemd()
    else:
        phone.write("etc/runlevels/default/greetd", "")
    phone.program("loginctl", "")
    phone.write("var/lib/cloudlet/name", "phone-2\n")
    for mark in ("greetd.enabled", "greetd.on"):
        (phone.state / mark).touch()
    return phone


def marks(phone, service):
    return sorted(file.suffix for file in phone.state.glob(f"{service}.*"))


def test_the_interface_goes_off_for_good_and_comes_back_as_it_was(graphical):
    before = graphical.files()
    assert graphical.succeeds(*STATE) == "the graphical interface (greetd) starts at boot\n"
    assert graphical.is_right_for_good(*OFF) == "switched the graphical interface (greetd) off\n"
    assert (marks(graphical, "greetd"), graphical.succeeds(*STATE)) == ([], "")
    graphical.is_right_for_good(*ON)
    assert graphical.files() == before


def test_an_interface_that_somebody_started_again_is_found_and_stopped(graphical):
    graphical.succeeds(*OFF)
    (graphical.state / "greetd.on").touch()
    assert graphical.succeeds(*STATE) == "the graphical interface (greetd) runs\n"
    graphical.succeeds(*OFF)
    assert marks(graphical, "greetd") == []


def test_a_renamed_phone_keeps_its_interface_off(graphical):
    graphical.succeeds(*OFF)
    graphical.write("var/lib/cloudlet/name", "window\n")
    graphical.succeeds(*ON)
    assert marks(graphical, "greetd") == []


def test_down_restores_an_interface_that_the_state_has_forgotten(graphical):
    graphical.succeeds(*OFF)
    graphical.succeeds("restore.sh", "phone-2", "cloudlet", "no", "no", "no")
    assert marks(graphical, "greetd") == [".enabled", ".on"]


def test_a_phone_without_an_interface_gets_none(phone):
    phone.write("var/lib/cloudlet/name", "phone-2\n")
    before = phone.files()
    assert phone.succeeds(*OFF) + phone.succeeds(*ON) == ""
    assert phone.files() == before


def test_only_postmarketos_counts_as_a_graphical_phone(graphical):
    graphical.program("unix_chkpwd", """[ "$(tr '\\0' .)" = 147147. ]\n""")
    look = ("stock_image.sh", "look", "user")
    assert graphical.succeeds(*look, PASSWORD="1234") == "has_password=no\nis_graphical=no\n"
    graphical.program("apk", "")
    assert graphical.succeeds(*look, PASSWORD="147147") == "has_password=yes\nis_graphical=yes\n"


def test_a_password_reaches_no_command_line_and_no_second_user(phone):
    phone.program("chpasswd", 'cat >"$STATE/given"\n')
    change = ("stock_image.sh", "set_password", "user")
    assert "several lines" in phone.fails(*change, PASSWORD="a\nroot:b")
    phone.succeeds(*change, PASSWORD=r"it's: $a \n")
    assert (phone.state / "given").read_text() == "user:it's: $a \\n\n"
    assert phone.asked() == {"chpasswd"}


def test_a_generated_pin_is_set_only_after_root_alone_can_read_it_on_the_phone(phone):
    phone.program("chpasswd", 'cat >"$STATE/given"\n')
    change = ("stock_image.sh", "set_password", "user")
    assert "cannot save" in phone.fails(*change, f"{phone.root}/no/pin", PASSWORD="123")
    assert not (phone.state / "given").exists()
    phone.succeeds(*change, f"{phone.root}/pin", PASSWORD="123")
    assert phone.files()["root/pin"] == (0o100600, "123\n")


@pytest.mark.parametrize(("socket", "sshd"), [(False, [".enabled", ".on"]), (True, [".on"])])
def test_after_first_contact_the_phone_stays_awake_and_starts_ssh_at_boot(phone, socket, sshd):
    phone.with_systemd()
    phone.program("getent", "")
    phone.write("etc/passwd", f"user:x:10000:10000::{phone.root}:/bin/sh\n")
    (phone.state / "sshd.on").touch()
    if socket:
        (phone.state / "ssh.socket.enabled").touch()
    phone.is_right_for_good("contact.sh", "phone-2", "user", "1000", PUBLIC_KEY="ssh-ed25519 A me")
    assert marks(phone, "sshd") == sshd
    assert "AllowSuspend=no" in phone.read("etc/systemd/sleep.conf.d/90-cloudlet.conf")
