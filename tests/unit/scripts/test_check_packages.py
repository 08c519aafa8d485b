"""A phone's daily check for updates, as `status` reads it, with the simulator's apk."""

from datetime import UTC, date, datetime

import pytest

from cloudlet.operations.monitoring import package_problems
from components.phones import survey
from components.remote import shell
from components.remote.ssh import COMMAND_TIMEOUT_SECONDS
from tests.support.fake_phone import calling
from tests.support.needed_programs import needed
from tests.unit.scripts.test_old_system import STAND_IN
from tests.unit.scripts.test_quiet_rounds import started_by_loop

PROGRAM = shell.program("check_packages.sh")
HOUR, DAY = 3600, 86400
START = int(datetime(2027, 1, 10, tzinfo=UTC).timestamp())
# The program ends at its second pause.
ONE_LOOK = 'sleep() { :; }; wait() { command wait; [ "$((waits += 1))" -lt 2 ] || exit 0; }; main'


class Checker:
    def __init__(self, phone):
        self.phone = phone
        phone.program("apk", phone.text(STAND_IN.read_text()))
        phone.write("run/apk.lock", "")
        phone.write("etc/os-release", 'ID=debian\nVERSION_ID="13"\n')
        phone.succeeds("programs.sh", "100", "0", "100", CHECK_PACKAGES="sleep 1")

    def offer(self, *names):
        for name in names:
            self.phone.write(f"var/lib/phone/newer-packages/{name}", "true\n")

    def look(self, seconds):
        """Returns whether the program asks for updates, so long after the start."""
        self.set_clock(seconds)
        self.phone.calls()
        done = self.phone.sh(self.phone.text(calling(PROGRAM, ONE_LOOK)))
        assert (done.returncode, done.stderr) == (0, "")
        calls = [call for call in self.phone.calls() if call[0] == "apk"]
        assert all(call[1] == "update" or "--simulate" in call for call in calls)
        return bool(calls)

    def set_clock(self, seconds):
        (self.phone.state / "clock").write_text(str(START + seconds))

    def seen(self):
        return survey.parse(self.phone.succeeds("survey.sh", "me"), asked_at=0, answered_at=0)

    def kinds(self):
        return [problem.kind for problem in package_problems.problems({"phone-1": self.seen()})]

    def notes(self):
        return [*package_problems.notes({"phone-1": self.seen()})]


@pytest.fixture
def checker(phone):
    return Checker(phone)


def test_a_phone_checks_once_a_day_and_sooner_after_a_failure_or_a_clock_that_went_back(checker):
    assert [checker.look(hours * HOUR) for hours in (0, 23, 24, 2)] == [True, False, True, True]
    checker.phone.write("var/lib/phone/stale-repository", "")
    assert [checker.look(hours * HOUR) for hours in (26, 31, 32)] == [True, False, True]


def test_an_hour_without_a_check_starts_three_small_programs(checker):
    checker.look(0)
    assert started_by_loop(checker.phone, PROGRAM, "main") == {"sed": 2, "date": 1}


def test_an_update_is_a_problem_from_its_thirtieth_day_until_it_is_installed(checker):
    checker.offer("musl")
    checker.look(0)
    checker.offer(*(f"lib{number}" for number in range(11)))
    checker.look(29 * DAY)
    assert (checker.kinds(), checker.notes(), checker.seen().packages.current_count) == ([], [], 12)
    checker.set_clock(30 * DAY)
    (problem,) = package_problems.problems({"phone-1": checker.seen()})
    assert problem.message.startswith("phone-1 lacks 12 updates, the oldest for 30 days; `make upg")
    assert checker.phone.sh("apk upgrade").returncode == 0
    checker.phone.succeeds("upgrade.sh", "finish")
    assert (checker.kinds(), checker.seen().packages.current_count) == ([], 0)


@pytest.mark.parametrize(("installed", "days"), [("1-r0", 40), ("2-r0", 0)])
def test_an_update_is_as_old_as_the_first_that_the_installed_version_lacks(
    checker, installed, days
):
    checker.offer("musl")
    checker.look(0)
    checker.phone.program("apk", f"echo 'v [url]'; echo '(1/1) Upgrading musl ({installed} -> 3)'")
    checker.look(40 * DAY)
    assert checker.seen().packages.pending_days == days


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("stale-repository", "DNS: transient error"),
        ("unavailable-repository", "HTTP 404"),
        ("package-conflict", "unable to select packages"),
    ],
)
@pytest.mark.parametrize("has_succeeded", [True, False])
def test_a_failed_check_is_unknown_and_later_a_problem(checker, fault, reason, has_succeeded):
    if has_succeeded:
        checker.look(-DAY)
    checker.phone.write(f"var/lib/phone/{fault}", "")
    checker.look(0)
    (note,) = checker.notes()
    assert "does not know whether it lacks updates" in note
    assert reason in note
    assert (checker.kinds(), checker.seen().packages.current_count) == ([], None)
    checker.look(30 * DAY)
    assert (checker.kinds(), checker.notes()) == (["packages-unknown"], [])


def test_a_failed_check_forgets_no_update(checker):
    checker.offer("musl")
    checker.look(0)
    checker.look(20 * DAY)
    checker.phone.write("var/lib/phone/stale-repository", "")
    checker.look(31 * DAY)
    assert checker.kinds() == ["packages-outdated"]


def test_a_phone_without_a_repository_or_with_a_dead_program_is_not_up_to_date(checker):
    checker.look(0)
    checker.set_clock(2 * DAY)
    assert "no check has succeeded for 2 days" in checker.notes()[0]
    checker.phone.program("apk", "echo 'OK: 300 distinct packages available'")
    checker.look(DAY)
    assert "apk has no repository" in checker.notes()[0]


@pytest.mark.parametrize(
    ("lines", "ends"),
    [
        ('ID="postmarketos"\nVERSION_ID="v26.06"', date(2027, 1, 31)),
        ('ID="nura"\nVERSION_ID="v26.12"', date(2027, 7, 31)),
        ('ID="nura"\nVERSION_ID="v27.06"', date(2028, 1, 31)),
        ('ID="nura"\nVERSION_ID="v27.06"\nSUPPORT_END=2028-05-01', date(2028, 5, 1)),
        ('ID="nura"\nVERSION_ID="edge"', None),
        ('ID=ubuntu\nVERSION_ID="24.12"', None),
    ],
)
def test_a_release_ends_when_its_makers_say(checker, lines, ends):
    checker.phone.write("etc/os-release", f"{lines}\n")
    checker.look(0)
    release = checker.seen().release
    assert (release and release.ends) == ends


def test_the_end_of_a_release_is_a_note_before_and_a_problem_after_its_last_day(checker):
    lines = 'PRETTY_NAME="postmarketOS v26.06"\nID="postmarketos"\nVERSION_ID="v26.06"\n'
    checker.phone.write("etc/os-release", lines)
    checker.look(22 * DAY - 1)
    assert checker.kinds() == []
    assert "postmarketOS v26.06, which gets updates only until 2027-01-31" in checker.notes()[0]
    checker.set_clock(22 * DAY)
    assert (checker.kinds(), checker.notes()) == (["release-ended"], [])


def test_a_lab_without_the_check_reports_nothing_even_after_an_upgrade_has_looked(checker):
    checker.offer("musl")
    checker.look(0)
    checker.phone.succeeds("programs.sh", "100", "0", "100")
    assert "musl" in checker.phone.succeeds("upgrade.sh", "waiting")
    assert (checker.seen().packages, checker.seen().release) == (None, None)


def hang(phone):
    """Makes the package server silent. A time limit is recorded, and ends at once."""
    phone.program("apk", f'[ "$1" != update ] || {{ echo "v [url]"; exec {needed("sleep")} 3; }}')
    limit = f'echo "$1" >"$STATE/limit"; shift; exec {needed("timeout")} 0.3 "$@"'
    phone.program("timeout", limit)


def test_a_first_check_that_hangs_is_reported(checker):
    hang(checker.phone)
    checker.look(0)
    (note,) = checker.notes()
    assert "does not know whether it lacks updates" in note
    assert "(the package lists did not arrive within 900 s)" in note


def test_a_check_of_a_command_names_its_timeout_before_the_command_gives_up(checker):
    hang(checker.phone)
    assert "lists did not arrive within" in checker.phone.fails("upgrade.sh", "waiting")
    assert int((checker.phone.state / "limit").read_text()) < COMMAND_TIMEOUT_SECONDS


def test_a_finished_upgrade_forgets_its_updates_without_a_package_server(checker):
    checker.offer("musl")
    checker.look(0)
    checker.look(30 * DAY)
    assert checker.phone.sh("apk upgrade").returncode == 0
    checker.phone.write("var/lib/phone/stale-repository", "")
    checker.phone.calls()
    checker.phone.succeeds("upgrade.sh", "finish")
    assert not any(call[:2] == ["apk", "update"] for call in checker.phone.calls())
    assert (checker.kinds(), checker.seen().packages.current_count) == ([], 0)
