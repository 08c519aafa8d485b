"""The scripts on a phone with a downloaded image, and on one whose system is old."""

import pytest
from fake_phone import calling

from components.remote import shell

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


def install(phone, *, upgrade, add):
    """Installs restic with an apk that has these plans."""
    (phone.state / "upgrade").write_text(f"{upgrade}\nOK: 900 MiB in 300 packages\n")
    (phone.state / "add").write_text(f"{add}\n(2/2) Installing restic (0.18.1-r2)\n")
    phone.program(
        "apk",
        'case $* in *--simulate*) cat "$STATE/$1" ;; add*) touch "$STATE/installed" ;; esac\n',
    )
    done = phone.sh(phone.text(calling(shell.script("engine.sh"), "install_package restic")))
    assert (phone.state / "installed").exists() == (done.returncode == 0), done.stderr
    return done.stderr


@pytest.mark.parametrize(
    ("upgrade", "add", "reason"),
    [
        ("( 3/412) Upgrading musl (1.2.4-r2 -> 1.2.5-r10)", "", "musl 1.2.4-r2 -> 1.2.5-r10"),
        ("(1/9) Upgrading libcrypto3 (3.1.4-r5 -> 3.5.1-r0)", "", "libcrypto3 3.1.4-r5 -> 3.5.1"),
        ("", "(1/2) Upgrading libnftnl (1.2.6-r0 -> 1.3.0-r0)", "libnftnl 1.2.6-r0 -> 1.3.0-r0"),
        ("", "(1/2) Purging sudo (1.9.15_p5-r0)", "sudo 1.9.15_p5-r0 is removed"),
    ],
)
def test_a_system_that_is_too_old_gets_no_package(phone, upgrade, add, reason):
    said = install(phone, upgrade=upgrade, add=add)
    assert f"the system is too old for today's package restic ({reason}" in said
    assert "`sudo apk upgrade --available`" in said


def test_the_fixes_of_a_stable_release_stop_no_installation(phone):
    upgrade = """(1/3) Upgrading musl (1.2.5-r9 -> 1.2.5-r10)
(2/3) Upgrading libcrypto3 (3.5.1-r0 -> 3.5.4-r0)
(3/3) Upgrading firefox-esr (128.9.0-r0 -> 140.2.0-r0)"""
    add = "(1/2) Upgrading openssh-keygen (10.0_p1-r7 -> 10.0_p2-r0)"
    assert install(phone, upgrade=upgrade, add=add) == ""
