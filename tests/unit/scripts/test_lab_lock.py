"""The lock of a lab on one phone."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.support.fake_phone import FakePhone

LOCK, STAMP = "run/cloudlet-lock", "var/lib/cloudlet/last-change"


@pytest.fixture(params=["busybox", "dash"])
def phone(request: pytest.FixtureRequest, tmp_path: Path) -> FakePhone:
    made = FakePhone(tmp_path, request.param)
    (made.root / "run").mkdir(exist_ok=True)
    return made


def lock(phone: FakePhone, orders: bytes = b"") -> list[str]:
    done = phone.takes(orders, "lab_lock.sh", "here", "anna@a", "30")
    assert (done.returncode, done.stderr) == (0, b"")
    return done.stdout.decode().splitlines()


def uptime() -> int:
    return int(Path("/proc/uptime").read_text().partition(".")[0])


def test_the_next_run_gets_the_last_stamp_and_no_lock_stays(phone: FakePhone) -> None:
    phone.write("var/lib/cloudlet/name", "phone-1\n")
    assert lock(phone, b"\n5 a b anna@a\n\n") == ["held ", "stamped"]
    assert lock(phone) == ["held 5 a b anna@a"]
    assert [*(phone.root / "run").iterdir()] == []


def test_a_phone_that_is_in_no_lab_gets_no_file(phone: FakePhone) -> None:
    lock(phone, b"5 a b anna@a\n")
    assert not (phone.root / STAMP).parent.exists()


def test_the_lock_of_a_different_run_stays_and_its_holder_is_named(phone: FakePhone) -> None:
    phone.write(STAMP, "4 x y ben@b\n")
    phone.write(LOCK, theirs := f"{uptime()} 1 there ben@b\n")
    assert lock(phone, b"5 a b anna@a\n") == ["busy ben@b"]
    assert (phone.read(LOCK), phone.read(STAMP)) == (theirs, "4 x y ben@b\n")


@pytest.mark.parametrize(
    ("age", "run"), [(31, "1 there"), (0, "1 here"), (-500, "1 there"), (0, "99999999 there")]
)
def test_the_lock_of_a_dead_run_blocks_nobody(phone: FakePhone, age: int, run: str) -> None:
    phone.write(LOCK, f"{uptime() - age} {run} ben@b\n")
    assert lock(phone) == ["held "]


def test_a_run_gets_the_lock_while_its_own_command_renews_it(phone: FakePhone) -> None:
    """`make down` holds the lock, and then starts Pulumi, which takes it."""
    phone.program("mv", 'echo >"$STATE/renewing"; sleep 0.3; exec /bin/mv "$@"\n')
    phone.program("ln", 'sleep 0.5; exec /bin/ln "$@"\n')
    with ThreadPoolExecutor() as pool:
        command = pool.submit(lock, phone, b"\n\n")
        while not ((phone.state / "renewing").exists() or command.done()):
            time.sleep(0.01)
        assert lock(phone, b"5 a b anna@a\n") == ["held ", "stamped"]
        assert command.result() == ["held "]


def test_only_a_phone_in_a_lab_gets_an_owner_which_every_user_can_read(phone: FakePhone) -> None:
    file = phone.root / "var/lib/cloudlet/owner"
    phone.succeeds("owner.sh", "cloudlet/prod a1")
    assert not file.exists()
    phone.write("var/lib/cloudlet/owner", "cloudlet/old a1\n")
    phone.succeeds("owner.sh", "cloudlet/prod a1")
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("cloudlet/prod a1\n", 0o644)
