"""The upgrade of a phone's packages: what waits, and a job that nobody's connection can end."""

from __future__ import annotations

import shutil
import time

import pytest

from components.phones.packages import parse_updates
from tests.support.fake_phone import FakePhone

_APK = """
case $* in
update*)
	[ ! -e "$STATE/offline" ] || { echo "ERROR: no such host"; exit 1; }
	echo "v3.25.0-12-g1a2b3c [https://mirror.example/main]" ;;
"upgrade --simulate")
	echo "WARNING: This simulation might not reliable as a preupgrade is available."
	echo "( 1/12) Downloading musl-1.2.5-r10"
	echo "( 1/12) Upgrading musl (1.2.5-r9 -> 1.2.5-r10)"
	echo "( 2/12) Upgrading docker@edge (29.9.3-r0 -> 29.10.2-r0)"
	echo "( 3/12) Purging libold (1.0-r0)"
	echo "(12/12) Installing linux-postmarketos (6.17-r0)"
	echo "OK: 900 MiB in 300 packages" ;;
"fix --simulate") echo "OK: 900 MiB in 300 packages" ;;
fix*) ;;
upgrade*)
	echo "ERROR: musl-1.2.5-r10: no space left"
	[ ! -e "$STATE/full" ] ;;
esac
"""
# As apk 3.0.6 answers after a trigger has failed.
_APK_AFTER_FAILURE = """
case $* in
update*) echo "v3.25 [https://mirror.example/main]"; exit ;;
fix*) [ -e "$STATE/fixed" ] || echo "(1/1) Reinstalling mkinitfs (1-r0)" ;;
esac
case $* in
*--simulate) ;;
fix*) if [ -e "$STATE/full" ]; then echo "* no space on /boot"; else touch "$STATE/fixed"; fi ;;
esac
[ -e "$STATE/fixed" ] || { echo "1 error; 4 B in 2 packages"; exit 1; }
echo "OK: 4 B in 2 packages"
"""
_APT = """
case $* in
*update) ;;
-s*)
	printf '%s\\n' "Inst libc6 [2.41-1] (2.41-2 Debian)" "Inst runc (1.3)"
	printf '%s\\n' "Conf libc6 (2.41-2 Debian)" "Conf half (1)" ;;
esac
"""


@pytest.fixture(params=["apk", "apt-get"])
def manager(request: pytest.FixtureRequest, phone: FakePhone) -> str:
    phone.program(request.param, _APK if request.param == "apk" else _APT)
    return request.param


def result(phone: FakePhone) -> list[str]:
    """What the job came to, as soon as it has ended."""
    for _ in range(100):
        told = phone.succeeds("upgrade.sh", "result").splitlines()
        if told != ["running"]:
            return told
        time.sleep(0.05)
    raise AssertionError("the job still runs")


def waiting(phone: FakePhone) -> list[tuple[str, str, str]]:
    updates = parse_updates(phone.succeeds("upgrade.sh", "waiting"), "1000")
    return [(update.name, update.installed, update.available) for update in updates]


def test_the_packages_with_a_newer_version_are_named(phone: FakePhone, manager: str) -> None:
    expected = {
        "apk": [
            ("musl", "1.2.5-r9", "1.2.5-r10"),
            ("docker", "29.9.3-r0", "29.10.2-r0"),
            ("libold", "1.0-r0", ""),
            ("linux-postmarketos", "", "6.17-r0"),
        ],
        "apt-get": [("libc6", "2.41-1", "2.41-2"), ("runc", "", "1.3"), ("half", "1", "1")],
    }
    assert waiting(phone) == expected[manager]


def test_a_phone_that_reaches_no_packages_says_so(phone: FakePhone) -> None:
    phone.program("apk", _APK)
    (phone.state / "offline").touch()
    assert phone.fails("upgrade.sh", "waiting") == "ERROR: no such host"


def test_an_upgrade_reports_how_it_ended(phone: FakePhone) -> None:
    phone.program("apk", _APK)
    phone.succeeds("upgrade.sh", "start")
    assert result(phone) == ["done"]
    (phone.state / "full").touch()
    phone.succeeds("upgrade.sh", "start")
    assert result(phone) == ["failed", *["ERROR: musl-1.2.5-r10: no space left"] * 2]


def test_an_upgrade_that_was_cut_off_has_failed(phone: FakePhone) -> None:
    phone.write("run/cloudlet-upgrade/state", "running\n")
    phone.write("run/cloudlet-upgrade/log", "(1/2) Upgrading musl\n")
    assert result(phone) == ["failed", "(1/2) Upgrading musl"]


def test_a_package_whose_trigger_failed_waits_until_an_upgrade_repairs_it(phone: FakePhone) -> None:
    phone.program("apk", _APK_AFTER_FAILURE)
    (phone.state / "full").touch()
    phone.succeeds("upgrade.sh", "start")
    state, *log = result(phone)
    assert state == "failed"
    assert "* no space on /boot" in log
    assert waiting(phone) == [("mkinitfs", "1-r0", "1-r0")]
    (phone.state / "full").unlink()
    phone.succeeds("upgrade.sh", "start")
    assert result(phone) == ["done"]
    assert waiting(phone) == []


def test_a_conflict_between_packages_is_an_error(phone: FakePhone, manager: str) -> None:
    conflict = "ERROR: unable to select packages"
    update = "*update*) echo 'v [url]' ;;"
    phone.program(manager, f"case $* in {update} *) echo {conflict} >&2; exit 2 ;; esac\n")
    assert phone.fails("upgrade.sh", "waiting") == conflict


def test_an_upgrade_is_unfinished_until_cloudlet_has_checked_the_reboot(phone: FakePhone) -> None:
    phone.program("apk", _APK)
    assert phone.succeeds("upgrade.sh", "unfinished") == "no\n"
    phone.succeeds("upgrade.sh", "start")
    assert result(phone) == ["done"]
    shutil.rmtree(phone.root / "run")
    assert phone.succeeds("upgrade.sh", "unfinished") == "yes\n"
    phone.succeeds("upgrade.sh", "finish")
    assert phone.succeeds("upgrade.sh", "unfinished") == "no\n"


def test_apt_without_a_source_is_not_up_to_date(phone: FakePhone) -> None:
    phone.program("apt-get", "echo 'Reading package lists...'")
    assert "apt has no source" in phone.fails("upgrade.sh", "waiting")
    phone.program("apt-get", "echo 'Hit:1 http://mirror.example'; echo 'Reading package lists...'")
    assert waiting(phone) == []
