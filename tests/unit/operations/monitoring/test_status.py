"""The table of a lab: every phone is in it, whatever is off, and every gap has its reason."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from cloudlet.operations.monitoring import status
from cloudlet.operations.monitoring.phone_problems import problems, unproven_probes
from cloudlet.operations.monitoring.status import ClusterStatus, collect
from cloudlet.operations.monitoring.status_table import COLUMNS, rows
from cloudlet.operations.nodes import SwarmNode, parse
from components.phones.survey import Survey
from components.remote.parallel import gather
from components.remote.ssh import Host, PhoneError, UnreachableError
from tests.support.operations_samples import manager, node, phone, seen

PHONES = {"phone-1": phone("phone-1", "manager"), "phone-2": phone("phone-2")}


def table(sight: ClusterStatus) -> dict[str, dict[str, str]]:
    return {row[0]: dict(zip(COLUMNS, row, strict=True)) for row in rows(PHONES, sight)}


def notes(phones: Any, sight: ClusterStatus, registry: str = "") -> list[str]:
    return [problem.message for problem in problems(phones, sight, registry)]


def sight(*nodes: SwarmNode, **changes: Survey | PhoneError) -> ClusterStatus:
    phones = {name: seen(name) for name in PHONES}
    phones |= {name.replace("_", "-"): value for name, value in changes.items()}
    return ClusterStatus(phones=phones, nodes=nodes, no_nodes="")


def test_a_member_is_shown_as_the_managers_and_the_phone_report() -> None:
    shown = table(sight(manager("phone-1", leader=True), node("phone-2", availability="drain")))
    assert shown["phone-1"]["state"] == "ready, leader"
    assert shown["phone-2"] == {
        "phone": "phone-2",
        "role": "worker",
        "state": "ready, drain",
        "address": "192.168.8.12",
        "Docker": "29.5.3",
        "containers": "3",
        "free memory": "900 of 1900 MB",
        "free disk": "20000 MB",
        "battery": "80 %",
        "temperature": "31.5 °C",
        "wifi signal": "cloudlet 71 %",
    }


def test_a_phone_that_is_off_stands_in_the_table_with_the_reason_below() -> None:
    off = UnreachableError("phone-2 does not answer at 192.168.8.12:22: no route to host")
    what = sight(manager("phone-1"), node("phone-2", state="down"), phone_2=off)
    assert table(what)["phone-2"]["state"] == "no answer, down"
    assert table(what)["phone-2"]["battery"] == "-"
    assert notes(PHONES, what) == [str(off)]


def test_a_registry_whose_phone_is_off_is_reported_with_what_is_lost_and_what_to_write() -> None:
    off = UnreachableError("phone-2 does not answer at 192.168.8.12:22: no route to host")
    what = sight(manager("phone-1"), node("phone-2", state="down"), phone_2=off)
    assert notes(PHONES, what, "phone-2") == [
        str(off),
        "phone-2 has the lab's registry. Running services continue. But until the phone is back, "
        "cloudlet cannot build images, and other phones cannot pull them. Start the phone. If the "
        "phone is broken, write cloudlet:registry: {phone: phone-1} and run `make up`, which "
        "builds all images "
        "again",
    ]


def test_a_phone_without_battery_and_wifi_has_dashes_there() -> None:
    bare = seen("phone-2", battery_percent=None, battery_celsius=None, wifi=None)
    shown = table(sight(manager("phone-1"), node("phone-2"), phone_2=bare))["phone-2"]
    assert (shown["battery"], shown["temperature"], shown["wifi signal"]) == ("-", "-", "-")


def test_a_probe_that_cannot_work_is_named_with_its_phone_and_docker() -> None:
    blind = seen("phone-2", unproven_probes=("names",), facts={"docker_version": "30.0.1"})
    what = ClusterStatus(
        phones={"phone-1": seen("phone-1"), "phone-2": blind}, nodes=(), no_nodes=""
    )
    (line,) = unproven_probes(what)
    assert line.startswith("phone-2: the watchdog cannot check the names of services")
    assert "Docker 30.0.1" in line


def test_docker_that_does_not_run_stands_where_its_version_would() -> None:
    stopped = replace(seen("phone-2").docker, state="stopped", containers=None)
    shown = table(sight(manager("phone-1"), phone_2=seen("phone-2", docker=stopped)))["phone-2"]
    assert (shown["Docker"], shown["containers"], shown["state"]) == ("stopped", "-", "no member")


def test_a_phone_that_left_is_no_member_whatever_the_list_still_says() -> None:
    gone = replace(seen("phone-2").swarm, node_id="")
    what = sight(
        manager("phone-1"), node("phone-2", state="down"), phone_2=seen("phone-2", swarm=gone)
    )
    assert table(what)["phone-2"]["state"] == "down, left"
    assert notes(PHONES, what) == [
        "phone-2 has left the swarm; with `make refresh up` it joins again"
    ]


@pytest.mark.parametrize(
    ("state", "words"),
    [
        ("stopped", "Docker is stopped; `make refresh up` starts it, now and at each boot"),
        ("missing", "Docker is missing; `make refresh up` installs it"),
        (
            "silent",
            "Docker is slow or does not answer; if this does not change, reboot the phone with "
            "`make "
            "drill-reboot PHONE=phone-2`",
        ),
    ],
)
def test_a_member_whose_docker_is_off_has_not_left_and_the_message_says_what_to_run(
    state: Any, words: str
) -> None:
    stopped = replace(seen("phone-2").docker, state=state, containers=None)
    off = seen("phone-2", docker=stopped, swarm=replace(seen("phone-2").swarm, node_id=""))
    what = sight(manager("phone-1"), node("phone-2"), phone_2=off)
    assert table(what)["phone-2"]["state"] == f"Docker {state}, ready"
    assert notes(PHONES, what) == [f"phone-2: {words}"]


def test_a_majority_that_is_lost_is_reported_while_a_leader_still_gives_its_list() -> None:
    off = UnreachableError("phone-2 does not answer")
    what = sight(manager("phone-1", leader=True), manager("phone-2"), phone_2=off)
    phones = {**PHONES, "phone-2": phone("phone-2", "manager")}
    assert notes(phones, what) == [
        "phone-2 does not answer",
        "the swarm has lost the majority of its managers: 2 of 2 managers must answer, and 1 "
        "does. Start the managers that are off. If that is impossible, `make recover PHONE=…` "
        "lets one manager continue alone",
    ]


def test_a_slow_manager_is_no_lost_majority() -> None:
    slow = status.SlowError("phone-2 is slow")
    what = sight(manager("phone-1", leader=True), manager("phone-2"), phone_2=slow)
    assert notes({**PHONES, "phone-2": phone("phone-2", "manager")}, what) == ["phone-2 is slow"]


def test_without_a_list_no_state_is_claimed_and_the_reason_is_reported() -> None:
    what = ClusterStatus(
        phones={name: seen(name) for name in PHONES}, nodes=None, no_nodes="none told"
    )
    assert table(what)["phone-1"]["state"] == "unknown"
    assert notes(PHONES, what) == ["none told"]


def test_what_keeps_us_from_all_phones_alike_is_reported_once() -> None:
    missing = "ssh.privateKeyFile: key does not exist; make one with ssh-keygen -t ed25519"
    phones = {name: PhoneError(missing) for name in PHONES}
    what = ClusterStatus(phones=phones, nodes=None, no_nodes="none told")
    assert notes(PHONES, what) == [missing, "none told"]


def test_a_deployed_phone_that_the_file_lacks_is_left_to_up_which_checks_its_volumes() -> None:
    what = sight(manager("phone-1"), node("phone-2"), node("phone-9"))
    (problem,) = problems(PHONES, what, deployed=["phone-9"])
    assert "`make up`" in problem.message
    assert "node rm" not in problem.message


def test_a_role_other_than_configured_and_a_stranger_are_reported() -> None:
    what = sight(manager("phone-1"), manager("phone-2"), node("phone-9", state="down"))
    assert notes(PHONES, what) == [
        "phone-2 must be a worker; `make refresh up` changes its role",
        "The swarm also lists phone-9 (id-phone-9, down), which is not in the lab's file; run "
        "`docker node rm --force id-phone-9` on a manager to remove it",
    ]


@pytest.mark.parametrize(
    ("entry", "changes", "kind", "words"),
    [
        (None, {}, "member", "phone-2 is no member of the swarm; with `make refresh up`"),
        ({"state": "down"}, {}, "member", "phone-2 answers you, but the managers do not reach it"),
        ({"availability": "drain"}, {}, "member", "availability drain, but the lab's file says"),
        ({}, {"battery_celsius": 51.0}, "battery-hot", "phone-2: its battery has 51 °C; cool"),
        ({}, {"battery_percent": 9}, "battery-low", "phone-2: its battery has 9 %; check"),
        ({}, {"facts": {"free_disk_mb": "12"}}, "disk-full", "phone-2: its disk has 12 MB free"),
    ],
)
def test_a_phone_that_answers_but_is_not_well_is_a_problem(
    entry: Any, changes: Any, kind: str, words: str
) -> None:
    nodes = [] if entry is None else [node("phone-2", **entry)]
    what = sight(manager("phone-1"), *nodes, phone_2=seen("phone-2", **changes))
    (found,) = problems(PHONES, what)
    assert (found.kind, found.subject) == (kind, "phone-2")
    assert words in found.message


def test_a_phone_that_the_labs_file_drains_is_no_problem() -> None:
    phones = PHONES | {"phone-2": replace(PHONES["phone-2"], availability="drain")}
    assert notes(phones, sight(manager("phone-1"), node("phone-2", availability="drain"))) == []


def test_what_docker_lists_becomes_nodes_known_by_their_label() -> None:
    entry = {
        "ID": "a",
        "Version": {"Index": 12},
        "Description": {"Hostname": "flame"},
        "Status": {"State": "ready"},
        "Spec": {
            "Role": "manager",
            "Availability": "active",
            "Labels": {"cloudlet.phone": "phone-1"},
        },
        "ManagerStatus": {"Leader": True, "Reachability": "reachable"},
    }
    bare = {**entry, "ID": "b", "Spec": {"Role": "worker", "Availability": "pause"}}
    del bare["ManagerStatus"]
    first, second = parse([entry, bare])
    assert first == manager("phone-1", id="a", hostname="flame", leader=True, index=12)
    assert (second.phone, second.reachable, second.availability) == ("", False, "pause")


def host(name: str) -> Host:
    return Host(name=name, host="192.0.2.1", port=22, user="cloudlet", key_file="none")


def test_a_phone_that_hangs_does_not_keep_the_others_waiting_for_ever(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def survey(host: Host, **_: float) -> Survey:
        if host.name == "phone-2":
            threading.Event().wait(30)
        return seen(host.name)

    def listed(host: Host, _seconds: float) -> list[SwarmNode]:
        if host.name == "phone-1":
            return [manager("phone-1")]
        threading.Event().wait(30)
        return []

    monkeypatch.setattr(status, "survey", survey)
    monkeypatch.setattr(status, "list_nodes_from", listed)
    hosts = [host("phone-1"), host("phone-2")]
    started = time.monotonic()
    what = collect(hosts, hosts, seconds=0.1, slow=0.2)
    assert time.monotonic() - started < 5
    assert what.nodes == [manager("phone-1")]
    assert str(what.phones["phone-2"]) == "phone-2 did not answer within 0 s; it is on, but slow"


def test_a_slow_phone_is_waited_for_after_the_rest_has_answered(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def survey(host: Host, **_: float) -> Survey:
        if host.name == "phone-2":
            threading.Event().wait(0.3)
        return seen(host.name)

    monkeypatch.setattr(status, "survey", survey)
    monkeypatch.setattr(status, "list_nodes_from", lambda *_: [manager("phone-1")])
    what = collect([host("phone-1"), host("phone-2")], [host("phone-1")], seconds=0.05, slow=20)
    assert what.phones["phone-2"] == seen("phone-2")


def test_a_manager_that_gives_its_list_answers_however_slow_the_rest_is(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def survey(host: Host, **_: float) -> Survey:
        raise PhoneError(f"{host.name}: a command did not end within 45 s")

    monkeypatch.setattr(status, "survey", survey)
    monkeypatch.setattr(status, "list_nodes_from", lambda *_: [manager("phone-1", leader=True)])
    what = collect([host("phone-1")], [host("phone-1")])
    phones = {"phone-1": phone("phone-1", "manager")}
    assert notes(phones, what) == ["phone-1: a command did not end within 45 s"]


def test_one_managers_list_is_enough(monkeypatch: pytest.MonkeyPatch) -> None:
    def listed(host: Host, _seconds: float) -> list[SwarmNode]:
        if host.name == "phone-1":
            raise PhoneError("phone-1: Docker says: This node is not a swarm manager")
        return [manager("phone-2")]

    monkeypatch.setattr(status, "survey", lambda host, **_: seen(host.name))
    monkeypatch.setattr(status, "list_nodes_from", listed)
    hosts = [host("phone-1"), host("phone-2")]
    what = collect(hosts, hosts)
    assert (what.nodes, what.no_nodes) == ([manager("phone-2")], "")


def test_a_mistake_in_a_job_is_not_taken_for_a_phones_failure() -> None:
    def broken() -> None:
        raise ZeroDivisionError

    jobs: dict[str, Callable[[], None]] = {"phone-1": broken}
    with pytest.raises(ZeroDivisionError):
        gather(jobs, 5)


@pytest.mark.parametrize("state", ["ready", "unknown"])
def test_a_phone_that_was_just_switched_off_is_not_called_ready(state: str) -> None:
    what = sight(manager("phone-1"), node("phone-2", state=state), phone_2=UnreachableError("off"))
    assert table(what)["phone-2"]["state"] == "no answer"


@pytest.mark.parametrize(("off", "waits"), [(0, False), (1, True), (2, False)])
def test_status_waits_for_an_election_only_if_one_can_follow(monkeypatch, clock, off, waits):
    names, elected = ["phone-1", "phone-2", "phone-3"], clock.now + 15

    def list_nodes(_host):
        if clock.now < elected:
            raise PhoneError("no leader")
        return [manager("phone-3", leader=True)]

    monkeypatch.setattr(status, "list_nodes_from", list_nodes)
    phones = {it: UnreachableError("off") if it in names[:off] else seen(it) for it in names}
    cluster = ClusterStatus(phones=phones, nodes=None, no_nodes="no leader")
    assert status.await_new_leader(cluster, [SimpleNamespace(name=it) for it in names]) is waits


def link_problems(**answers):
    """Each phone has the address 10.0.0.N."""
    phones = {name: replace(phone(name), address=f"10.0.0.{name[-1]}") for name in answers}
    cluster = ClusterStatus(phones=answers, nodes=None, no_nodes="no manager answers")
    return {
        (found.kind, found.subject): found.message
        for found in problems(phones, cluster)
        if found.kind.startswith("link-")
    }


def test_a_phone_whose_links_are_broken_is_named_once_with_the_other_ends():
    found = link_problems(
        p1=seen("p1", broken_links=("10.0.0.3",)),
        p2=seen("p2", broken_links=("10.0.0.3",)),
        p3=seen("p3", broken_links=("10.0.0.1", "10.0.0.2")),
    )
    assert [*found] == [("link-broken", "p3")]
    assert "link to p1, p2 does not work" in found["link-broken", "p3"]


def test_a_link_that_is_not_encrypted_yet_is_named():
    found = link_problems(p1=seen("p1", plain_links=("10.0.0.2",)), p2=seen("p2"))
    assert [*found] == [("link-plain", "p1")]


def test_the_link_to_a_phone_that_is_off_or_has_left_is_no_further_problem():
    links = ("10.0.0.2", "10.0.0.9")
    first = seen("p1", broken_links=links, plain_links=links)
    assert link_problems(p1=first, p2=UnreachableError("p2 is off")) == {}
