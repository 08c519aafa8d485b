"""When the watchdog restarts Docker for a symptom, and when it must not."""

from __future__ import annotations

from itertools import pairwise

import pytest

from tests.support.fake_phone import FakePhone, calling
from tests.support.watched_phone import WATCHDOG, restarts, running_daemons


@pytest.fixture(autouse=True)
def daemons(phone: FakePhone):
    with running_daemons(phone):
        yield


def missed_by(*phones: int) -> str:
    return "".join(f"0) k:`10.0.0.{it}` -> v:`,10.20.1.3,` owner:`1f`\n" for it in phones)


@pytest.mark.parametrize(
    ("fault", "target"),
    [
        ("no_name", "web_db"),
        ("no_route", "10.20.1.3"),
        ("no_link", "10.20.1.3"),
        ("dropped_itself", "the network web"),
        ("alone", "the other phones"),
        ("hung", "its Docker"),
    ],
)
def test_a_miss_that_lasts_restarts_docker(phone: FakePhone, fault: str, target: str) -> None:
    due = 40 if fault == "dropped_itself" else 60
    assert restarts(phone, fault, seconds=due) == {due: f"it could not reach {target}"}
    assert phone.read("run/cloudlet-watchdog.unreached") == f"unreached={target}\n"
    assert phone.calls()[-1] == ["ip", "address", "del", "198.51.100.1/32", "dev", "lo"]


# The managers elect a leader while the task starts. It becomes healthy 100 s later.
_ELECTION = """case $clock in
1020) touch $MARKS.leaderless ;;
1120) rm $STATE/starting ;;
esac"""


def test_a_task_that_an_election_left_without_its_name_counts_once_it_is_healthy(phone):
    found = restarts(phone, "starting", "unannounced", seconds=160, faults=_ELECTION)
    assert found == {160: "it could not reach web_db.1.t"}


@pytest.mark.parametrize(("fails_at", "due"), [(1060, 160), (1130, 190)])
def test_one_failed_question_only_delays_that_repair(phone, fails_at, due):
    faults = f"{_ELECTION}; [ $clock != {fails_at} ] || touch $STATE/ps_fails"
    assert [*restarts(phone, "starting", "unannounced", seconds=due, faults=faults)] == [due]


def test_without_an_election_a_healthy_task_without_a_name_is_one_that_swarm_stops(phone):
    assert restarts(phone, "unannounced") == {}


def test_that_repair_outlasts_a_long_wait_for_a_manager_and_a_failed_question(phone):
    late = "[ $clock -lt 1800 ] || ! rm $STATE/managers 2>/dev/null || touch $STATE/inspect_fails"
    faults = f"{_ELECTION}; {late}; [ $clock -lt 1950 ] || touch $STATE/two_phones"
    found = restarts(
        phone, "starting", "unannounced", seconds=1040, faults=faults, managers="Leader Reachable"
    )
    assert [*found.values()] == ["it could not reach web_db.1.t"]
    assert min(found) >= 950


def test_long_after_an_election_a_new_task_without_a_name_restarts_nothing(phone):
    faults = f"{_ELECTION}; [ $clock -lt 1740 ] || touch $STATE/unannounced $STATE/new_task"
    assert restarts(phone, "starting", seconds=820, faults=faults) == {}


def test_a_slow_start_during_an_election_is_no_reason_for_a_restart(phone):
    assert restarts(phone, "starting", seconds=300, faults=_ELECTION) == {}
    asked = [call for call in phone.calls() if "health=starting" in call]
    assert len(asked) == 5, "the phone asks only until no task starts any more"


def test_a_phone_whose_checks_are_slow_restarts_after_three_of_them(phone: FakePhone) -> None:
    assert list(restarts(phone, "no_name", seconds=150, faults="clock=$((clock + 35))")) == [145]


# On the slow phone, Docker's command starts after 3 s, and Docker answers after 20 s.
_SLOW_TIMEOUT = '[ "$1" -gt 20 ] || [ "$3" != version ] || exit 124\nshift\nexec "$@"\n'


@pytest.mark.parametrize(
    ("faults", "targets"), [((), []), (("hung",), ["its Docker"]), (("no_name",), ["web_db"])]
)
def test_a_slow_phone_restarts_docker_only_for_a_real_fault(
    phone: FakePhone, faults: tuple[str, ...], targets: list[str]
) -> None:
    phone.program("timeout", _SLOW_TIMEOUT)
    found = restarts(phone, "slow", *faults, seconds=100)
    assert [*found.values()] == [f"it could not reach {it}" for it in targets]


@pytest.mark.parametrize(
    ("mark", "runs", "expected"),
    [("started", True, ("", 0)), ("stopping", True, ("asked\n", 3)), ("started", False, ("", 1))],
)
def test_the_watchdog_asks_openrc_only_without_its_mark(phone, mark, runs, expected):
    phone.write(f"run/openrc/{mark}/docker", "")
    phone.program("pidof", "echo 7\n" if runs else "exit 1\n")
    driver = "service_do() { echo asked; return 3; }; docker_is_started"
    done = phone.sh(phone.text(calling(WATCHDOG, driver)))
    assert (done.stdout, done.returncode) == expected


def test_docker_stays_if_the_exchange_of_names_helps(phone: FakePhone) -> None:
    assert not restarts(phone, "no_name", "exchange_helps")
    assert not (phone.state / "no_name").exists()


@pytest.mark.parametrize(
    ("files", "others", "restarted"),
    [
        ((), missed_by(12), True),
        ((), missed_by(11, 12), True),
        ((), missed_by(12, 13), False),
        (("two_phones",), "", True),
        (("two_phones",), missed_by(12), False),
    ],
    ids=["half", "its own entry", "most", "one of two", "both"],
)
def test_a_target_that_most_phones_miss_restarts_no_docker(
    phone: FakePhone, files: tuple[str, ...], others: str, restarted: bool
) -> None:
    assert bool(restarts(phone, "no_route", *files, seconds=60, others=others)) == restarted


_SILENT_PHONE = "0) k:`10.0.0.12` -> v:`,:silent,10.20.1.2,` owner:`1f`\n"


@pytest.mark.parametrize(
    ("fault", "due"), [("one_task_lost", 140), ("no_route", 60), ("no_link", 60), ("hung", 60)]
)
def test_a_phone_that_reaches_some_tasks_lets_one_that_reaches_none_restart_first(
    phone: FakePhone, fault: str, due: int
) -> None:
    assert list(restarts(phone, fault, seconds=due, others=_SILENT_PHONE)) == [due]


@pytest.mark.parametrize(
    ("fault", "shared"),
    [("no_link", ",:silent,10.20.1.3,"), ("one_task_lost", ",10.20.1.3,")],
)
def test_a_phone_tells_the_others_whether_it_reaches_no_task(
    phone: FakePhone, fault: str, shared: str
) -> None:
    restarts(phone, fault, seconds=20)
    orders = [call[-1] for call in phone.calls() if "updateentry" in call[-1]]
    assert [order.partition("&value=")[2] for order in orders] == [shared]


@pytest.mark.parametrize(
    "faults",
    [
        "touch $STATE/split",
        "touch $STATE/locked",
        "touch /run/cloudlet-watchdog.leaderless",
        "rm -f $STATE/docker.on; touch $STATE/flushed",
        "rm -f $STATE/docker.on; touch $STATE/hung",
    ],
    ids=["wifi", "a different phone restarts", "no leader", "stopped", "stopped and silent"],
)
def test_docker_stays_while_a_restart_is_useless_or_unsafe(phone: FakePhone, faults: str) -> None:
    assert not restarts(phone, "no_route", seconds=100, faults=faults)


@pytest.mark.parametrize(
    ("managers", "restarted"),
    [
        ("Leader Reachable Reachable ", True),
        ("Leader Reachable Reachable Reachable Unreachable", True),
        ("Leader Reachable Unreachable ", False),
        ("Leader Reachable  ", False),
        ("Leader   ", False),
        ("", False),
    ],
)
def test_a_manager_restarts_only_if_the_others_are_a_majority(
    phone: FakePhone, managers: str, restarted: bool
) -> None:
    assert bool(restarts(phone, "no_name", seconds=60, managers=managers)) == restarted


@pytest.mark.parametrize(
    ("managers", "times"),
    [("Leader  ", [30]), ("Leader Reachable Reachable", [30]), ("Leader Reachable Down", [])],
)
def test_lost_firewall_rules_restart_docker_at_the_second_check(
    phone: FakePhone, managers: str, times: list[int]
) -> None:
    found = restarts(phone, "flushed", seconds=70, restart="rm $STATE/flushed", managers=managers)
    assert found == dict.fromkeys(times, "it could not reach its published ports")


def test_the_pauses_grow_while_restarts_do_not_help(phone: FakePhone) -> None:
    times = list(restarts(phone, "hung", seconds=2000))
    pauses = [later - earlier for earlier, later in pairwise(times)]
    assert len(pauses) == 4
    assert all(later >= 2 * earlier for earlier, later in pairwise(pauses))


def test_a_restart_that_helped_does_not_delay_the_next_repair(phone: FakePhone) -> None:
    again = "case $clock in 1060 | 1170 | 1280 | 1390) touch $STATE/hung ;; esac"
    times = restarts(phone, seconds=430, faults=again, restart="rm $STATE/hung")
    assert list(times) == [100, 210, 320, 430]


@pytest.mark.parametrize("fault", ["none", "leftover", "no_route"])
def test_a_phone_with_nothing_to_repair_gives_docker_nothing_to_log(
    phone: FakePhone, fault: str
) -> None:
    """Docker logs orders and verbose inspections, so only the first check has them."""
    assert not restarts(phone, fault, seconds=200, others=missed_by(12, 13))
    calls = [" ".join(call) for call in phone.calls()]
    assert sum("--verbose" in call for call in calls) == 1
    assert sum("wget" in call for call in calls) <= 7


def test_a_network_that_breaks_without_a_change_restarts_docker(phone: FakePhone) -> None:
    later = "[ $clock -lt 1060 ] || touch $STATE/no_route"
    assert restarts(phone, seconds=100, faults=later) == {100: "it could not reach 10.20.1.3"}


def test_a_change_of_one_network_probes_no_other_one_in_full(phone: FakePhone) -> None:
    phone.write("run/docker/netns/1-quietquiet", "")
    assert not restarts(phone, seconds=60, faults="[ $clock -lt 1040 ] || touch $STATE/new_task")
    calls = phone.calls()
    full = [call[call.index("--verbose") + 1 :] for call in calls if "--verbose" in call]
    assert full == [["abcdefghij", "quietquiet"], ["abcdefghij"]]
    assert sum(call[:2] == ["docker", "network"] for call in calls) == 3 + len(full)


def test_a_stopped_docker_gets_no_request_that_would_start_it(phone: FakePhone) -> None:
    assert not restarts(phone, seconds=40, faults="rm -f $STATE/docker.on")
    assert [call for call in phone.calls() if call[0] == "docker"] == []


@pytest.mark.parametrize(("pidof", "restarted"), [("echo 42", True), ("exit 1", False)])
def test_under_openrc_only_a_docker_that_has_a_process_can_hang(
    phone: FakePhone, pidof: str, restarted: bool
) -> None:
    """OpenRC calls the service started while its supervisor starts a failing Docker again."""
    phone.write("run/openrc/started/docker", "")
    phone.program("pidof", pidof)
    assert bool(restarts(phone, "hung", seconds=60)) == restarted


def test_a_phone_that_is_split_from_one_still_tells_the_others_its_misses(phone: FakePhone) -> None:
    """Otherwise they take a task that answers no ping for a fault of their own."""
    assert not restarts(phone, "no_route", "split", seconds=80)
    calls = [" ".join(call) for call in phone.calls()]
    assert sum("updateentry" in call and ",10.20.1.3," in call for call in calls) == 1


def test_a_miss_that_outlasts_a_split_restarts_docker(phone: FakePhone) -> None:
    ends = "[ $clock -lt 1060 ] || rm -f $STATE/split"
    found = restarts(phone, "no_name", "split", seconds=100, faults=ends)
    assert found == {100: "it could not reach web_db"}


def test_a_quiet_check_sends_no_more_pings_in_a_large_lab(phone: FakePhone) -> None:
    def pings(seconds: int, *files: str) -> int:
        restarts(phone, *files, seconds=seconds)
        return sum("ping" in call for call in phone.calls())

    def pings_of_the_third_check(*files: str) -> int:
        return pings(60, *files) - pings(40, *files)

    assert 0 < pings_of_the_third_check() == pings_of_the_third_check("many_phones")


def test_while_phones_join_none_is_probed_and_afterwards_all_once(phone: FakePhone) -> None:
    joins = "[ $clock -gt 1080 ] || echo $((clock - 1000)) >>$STATE/joined"
    restarts(phone, seconds=80, faults=joins)
    assert not [call for call in phone.calls() if "ping" in call or "--verbose" in call]
    (phone.state / "joined").unlink()
    restarts(phone, seconds=140, faults=joins)
    assert sum("--verbose" in call for call in phone.calls()) == 1


def test_a_flapping_phone_delays_a_repair_only_for_a_while(phone: FakePhone) -> None:
    flaps = "rm $STATE/joined 2>/dev/null || echo 1 >$STATE/joined"
    found = restarts(phone, "no_name", "many_phones", seconds=160, faults=flaps)
    assert found == {160: "it could not reach web_db"}


def test_a_docker_that_hangs_does_not_wait_for_other_phones(phone: FakePhone) -> None:
    joins = "echo $((clock - 1000)) >>$STATE/joined"
    assert list(restarts(phone, "hung", seconds=60, faults=joins)) == [60]


def test_a_docker_that_begins_to_hang_during_a_probe_gets_no_further_request(phone) -> None:
    """Each one would delay the restart by a minute."""
    found = restarts(phone, "hangs_in_probe", "no_name", seconds=80, unanswered="")
    assert (phone.state / "unanswered").read_text() == ""
    assert found == {80: "it could not reach its Docker"}


def test_a_docker_that_its_owner_stops_during_a_probe_is_not_woken_by_its_socket(phone) -> None:
    assert not restarts(phone, "stopped_in_probe", seconds=40)
    calls = [" ".join(call) for call in phone.calls()]
    stopped_at = next(at for at, call in enumerate(calls) if "overlay_peer_table" in call)
    assert [call for call in calls[stopped_at:] if call.startswith("docker")] == []


def test_docker_stays_while_any_phone_of_a_large_lab_is_off_the_wifi(phone: FakePhone) -> None:
    assert not restarts(phone, "no_route", "many_phones", "last_is_split", seconds=100)


def test_a_request_ends_in_time_although_gnu_wget_would_try_again(phone: FakePhone) -> None:
    phone.program("wget", "exec tail -f /dev/null\n")
    driver = "port=7945 REQUEST_SECONDS=1; ask ready || echo unanswered"
    assert phone.sh(phone.text(calling(WATCHDOG, driver))).stdout == "unanswered\n"


def test_a_docker_that_begins_to_hang_on_a_quiet_phone_gets_no_more_time(phone: FakePhone) -> None:
    phone.program("timeout", 'shift\nexec "$@"\n')
    restarts(phone, seconds=60, faults="[ $clock -lt 1060 ] || touch $STATE/hung")
    limits = [int(call[1]) for call in phone.calls() if call[0] == "timeout" and "docker" in call]
    assert limits[-2:] == [5, 10]


def signalled(daemon: str, signal: str, state: str) -> str:
    """Shell text that ends only when the signal has had its effect. `kill` returns at once, but the
    daemon's state changes only when the daemon gets a processor."""
    return (
        f"daemon=$(cat $STATE/{daemon}.pid); command kill -{signal} $daemon; "
        f"until grep -q '^State:.{state}' /proc/$daemon/status; do :; done"
    )


def test_a_docker_that_waits_for_a_frozen_containerd_hangs(phone: FakePhone) -> None:
    """Docker still describes its networks then."""
    phone.program(
        "timeout", '[ "$3" != version ] || [ ! -e $STATE/frozen ] || exit 124\nshift; "$@"'
    )
    freeze = f"{signalled('containerd', 'STOP', 'T')}; touch $STATE/frozen"
    found = restarts(phone, seconds=100, faults=f"[ $clock != 1060 ] || {{ {freeze}; }}")
    assert found == {100: "it could not reach its Docker"}


def test_under_openrc_a_docker_that_has_crashed_since_the_last_check_does_not_hang(phone) -> None:
    phone.write("run/openrc/started/docker", "")
    crash = f"{signalled('dockerd', 'KILL', 'Z')}; touch $STATE/hung"
    phone.program("pidof", '[ ! -e $STATE/hung ] && cat "$STATE/$1.pid"\n')
    assert not restarts(phone, seconds=140, faults=f"[ $clock != 1060 ] || {{ {crash}; }}")


def test_all_networks_are_probed_in_full_four_times_an_hour(phone: FakePhone) -> None:
    restarts(phone, seconds=900, faults="[ $clock != 1060 ] || clock=1760")
    full = [call[call.index("--verbose") + 1 :] for call in phone.calls() if "--verbose" in call]
    assert full == 2 * [["abcdefghij"]]
