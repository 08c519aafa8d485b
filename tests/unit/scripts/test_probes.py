"""The watchdog understands each known Docker, and harms no phone whose Docker it does not."""

from __future__ import annotations

import pytest

from cloudlet.operations.monitoring.phone_problems import PROBE_SUBJECTS
from tests.support.fake_phone import FakePhone
from tests.support.watched_phone import PROBES, restarts, running_daemons

NEW_VERSIONS = ("29.9.3", "29.10.2")


@pytest.fixture(autouse=True)
def daemons(phone: FakePhone):
    with running_daemons(phone):
        yield


def named_in_status(phone: FakePhone) -> list[str]:
    file = phone.root / "run/cloudlet-watchdog.unproven"
    return file.read_text().removeprefix("unproven_probes=").split() if file.exists() else []


def shared(phone: FakePhone) -> list[str]:
    return [call[-1].partition("&value=")[2] for call in phone.calls() if "updateentry" in call[-1]]


@pytest.mark.parametrize("version", NEW_VERSIONS)
def test_a_healthy_phone_with_a_new_docker_misses_nothing(phone: FakePhone, version: str) -> None:
    addresses = ("10.20.1.3", "10.20.100.100", "10.20.1.30", "10.20.10.30")
    assert not restarts(phone, seconds=20, version=version, addresses=addresses)
    calls = phone.calls()
    assert {call[-1] for call in calls if "ping" in call} >= {*addresses}
    assert not [call for call in calls if "updateentry" in call[-1]]


@pytest.mark.parametrize(
    ("version", "fault", "target"),
    [("29.9.3", "no_name", "web_db"), ("29.10.2", "no_route", "10.20.1.3")],
)
def test_a_new_docker_is_repaired_once_its_probes_have_worked(phone, version, fault, target):
    later = f"[ $clock -lt 1040 ] || touch $STATE/{fault} $STATE/new_task"
    found = restarts(phone, seconds=80, version=version, proven=False, faults=later)
    assert found == {80: f"it could not reach {target}"}
    assert named_in_status(phone) == []


def test_a_network_that_falls_silent_is_noticed_with_docker_29_10(phone: FakePhone) -> None:
    later = "[ $clock -lt 1040 ] || touch $STATE/no_route"
    assert [*restarts(phone, seconds=80, version="29.10.2", faults=later)] == [80]


@pytest.mark.parametrize("task", ["no_task", "task_has_firewall", "task_ends"])
def test_without_a_task_that_can_ask_no_name_is_missed(phone: FakePhone, task: str) -> None:
    restarts(phone, task, seconds=20, version="29.9.3")
    assert (shared(phone), named_in_status(phone)) == ([], [])


@pytest.mark.parametrize(
    ("version", "files"),
    [("26.1.5", ["no_task"]), ("29.9.3", ["task_has_firewall", "second_task"])],
    ids=["by the load balancer", "by a second task"],
)
def test_a_lost_name_is_found_although_the_first_task_cannot_ask(phone, version, files) -> None:
    restarts(phone, "no_name", *files, seconds=20, version=version)
    assert shared(phone) == [",web_db,"]


@pytest.mark.parametrize(
    ("probe", "files"),
    [
        ("names", ["no_name"]),
        ("pings", ["no_route"]),
        ("peers", ["dropped_itself"]),
        ("members", ["changed_members"]),
        ("table", ["changed_table"]),
        ("firewall", ["flushed"]),
        ("announcements", ["unannounced"]),
        ("comparison", ["changed_entries"]),
    ],
)
def test_a_probe_that_has_never_worked_restarts_nothing_and_is_named(phone, probe, files) -> None:
    prelude = {
        "announcements": "[ $clock != 1020 ] || touch $MARKS.leaderless",
        # The task ignores pings, so all phones miss it.
        "comparison": "touch $STATE/leftover",
    }
    found = restarts(
        phone,
        *files,
        seconds=80 if probe == "announcements" else 60,
        proven=False,
        faults=prelude.get(probe, ":"),
        addresses=("10.20.1.2", "10.20.1.3", *(["10.20.1.9"] if probe == "comparison" else [])),
    )
    assert (found, named_in_status(phone)) == ({}, [probe])


def test_pings_in_the_ingress_network_that_have_never_worked_restart_nothing(phone) -> None:
    ingress = ["1-quietquiet", "ingress_sbox"]
    assert not restarts(phone, "no_route", seconds=60, proven=False, namespaces=ingress)
    assert named_in_status(phone) == ["ingress"]


def test_names_are_looked_up_in_the_new_namespace_of_a_container_that_has_restarted(phone) -> None:
    namespaces = f"{phone.root}/run/docker/netns"
    restarted = f"mv {namespaces}/task_c1 {namespaces}/task_c1-2; echo -2 >$STATE/restarted"
    faults = f"[ $clock != 1040 ] || {{ {restarted}; touch $STATE/no_name $STATE/new_task; }}"
    restarts(phone, seconds=40, version="29.9.3", faults=faults)
    assert shared(phone) == [",web_db,"]


def test_status_says_so_if_docker_has_moved_its_networks(phone: FakePhone) -> None:
    assert not restarts(phone, seconds=20, proven=False, namespaces=["lb_abcdefghi"])
    assert (named_in_status(phone), shared(phone)) == (["networks"], [",:blind,"])


def test_pings_in_the_ingress_network_prove_nothing_about_other_networks(phone) -> None:
    phone.write("var/lib/cloudlet/probes", "26.1.5 ingress\n")
    moved = ["1-abcdefghij", "ingress_sbox"]
    assert not restarts(phone, "changed_balancer", seconds=60, proven=False, namespaces=moved)
    assert named_in_status(phone) == ["pings"]


def test_a_phone_whose_pings_never_work_does_not_claim_to_reach_a_task(phone) -> None:
    restarts(phone, "no_route", seconds=20, proven=False)
    assert ",10.20.1.3," in shared(phone)[0]


def test_a_task_that_ignores_pings_restarts_no_phone_among_blind_ones(phone: FakePhone) -> None:
    others = "".join(f"0) k:`10.0.0.{it}` -> v:`,:blind,` owner:`1f`\n" for it in (12, 13))
    assert not restarts(phone, "one_task_lost", seconds=60, others=others)


@pytest.mark.parametrize(("version", "restarted"), [("26.1.5", True), ("29.9.3", False)])
def test_a_success_outlasts_a_reboot_but_not_an_upgrade_of_docker(phone, version, restarted):
    restarts(phone, seconds=20, proven=False)
    found = restarts(phone, "flushed", seconds=30, proven=False, version=version)
    assert bool(found) == restarted


def test_status_forgets_a_probe_that_begins_to_work(phone: FakePhone) -> None:
    mended = "[ $clock -lt 1040 ] || rm -f $STATE/no_route"
    restarts(phone, "no_route", seconds=40, proven=False, faults=mended)
    assert named_in_status(phone) == []
    assert "pings" in phone.read("var/lib/cloudlet/probes")


def test_a_docker_that_hangs_from_its_start_is_restarted(phone: FakePhone) -> None:
    assert restarts(phone, "hung", seconds=60, proven=False) == {
        60: "it could not reach its Docker"
    }


def test_status_has_words_for_each_probe() -> None:
    assert sorted(PROBE_SUBJECTS) == PROBES.split()
