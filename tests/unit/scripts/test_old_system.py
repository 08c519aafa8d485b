"""A system that is too old for today's packages gets none of them."""

from pathlib import Path

import pytest

from cloudlet import simulator
from components.remote import shell
from tests.support.fake_phone import calling

STAND_IN = (
    Path(simulator.__file__).parent / "phone/rootfs/usr/local/lib/phone/kinds/apk/usr/sbin/apk"
)


def install_restic(phone):
    return phone.sh(phone.text(calling(shell.script("engine.sh"), "install_package restic")))


def install(phone, *, newer, add):
    """Installs restic with an apk that lists these versions, and has this plan."""
    (phone.state / "version").write_text(f"Installed:        Available:\n{newer}\n")
    (phone.state / "add").write_text(f"{add}\n(2/2) Installing restic (0.18.1-r2)\n")
    phone.program(
        "apk",
        'case $* in version* | add*--simulate*) cat "$STATE/$1" ;;\n'
        'add*) touch "$STATE/installed" ;; esac\n',
    )
    done = install_restic(phone)
    assert (phone.state / "installed").exists() == (done.returncode == 0), done.stderr
    return done.stderr


@pytest.mark.parametrize(
    ("newer", "add", "reason"),
    [
        ("musl-1.2.4-r2        < 1.2.5-r10 ", "", "musl 1.2.4-r2 -> 1.2.5-r10"),
        ("libcrypto3-3.1.4-r5  < 3.5.1-r0 @edge", "", "libcrypto3 3.1.4-r5 -> 3.5.1-r0"),
        ("alpine-release-3.19.1-r0 < 3.22.2-r0", "", "alpine-release 3.19.1-r0 -> 3.22.2-r0"),
        ("", "(1/2) Upgrading libnftnl (1.2.6-r0 -> 1.3.0-r0)", "libnftnl 1.2.6-r0 -> 1.3.0-r0"),
        ("", "( 1/12) Purging sudo (1.9.15_p5-r0)", "sudo 1.9.15_p5-r0 is removed"),
    ],
)
def test_a_system_that_is_too_old_gets_no_package(phone, newer, add, reason):
    said = install(phone, newer=newer, add=add)
    assert f"the system is too old for today's package restic ({reason}" in said
    assert "`sudo apk upgrade --available`" in said


def test_the_fixes_of_a_stable_release_stop_no_installation(phone):
    newer = """musl-1.2.5-r9 < 1.2.5-r10
musl-locales-0.1.0-r1 < 0.2.0-r0
libcrypto3-3.5.1-r0 < 3.5.4-r0
firefox-esr-128.9.0-r0 < 140.2.0-r0"""
    add = "(1/2) Upgrading openssh-keygen (10.0_p1-r7 -> 10.0_p2-r0)"
    assert install(phone, newer=newer, add=add) == ""


@pytest.mark.parametrize("fault", ["unavailable-repository", "package-conflict"])
def test_an_old_system_is_refused_although_apk_cannot_plan_its_upgrade(phone, fault):
    phone.program("apk", phone.text(STAND_IN.read_text()))
    # The stand-in would unpack the package into the root folder.
    phone.program("cp", "")
    phone.write("run/apk.lock", "")
    phone.write("var/lib/phone/newer-packages/musl", "true")
    phone.write(f"var/lib/phone/{fault}", "")
    upgrade = phone.sh("apk upgrade --simulate")
    assert (upgrade.returncode, upgrade.stdout) == (1, "")
    assert "too old for today's package restic (musl 1-r0 -> 2-r0)" in install_restic(phone).stderr


def test_a_phone_that_cannot_install_restic_says_how_to_deploy_without_backups(phone):
    phone.program("apk", 'case $* in add*--wait*) echo "network error" >&2; exit 1 ;; esac')
    phone.program("restic", "exit 1")
    done = phone.sh(phone.text(calling(shell.script("copies_setup.sh"), "install_restic")))
    assert done.returncode
    assert "check that the phone reaches the internet" in done.stderr
    assert "write cloudlet:backup: false" in done.stderr
