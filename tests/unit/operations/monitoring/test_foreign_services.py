"""The commands know what somebody made or changed in Portainer."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet import lifecycle
from cloudlet.cli import prepare, questions
from cloudlet.cli.commands import down
from cloudlet.operations import recorded
from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import take_over, unfinished_down, unreachable_phones
from cloudlet.operations.monitoring.service_problems import of_services
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import foreign, foreign_lookup, ps
from cloudlet.operations.services.running import SwarmService, SwarmSnapshot
from components.images.versions.image_lock import Locked
from tests.support.swarm_answers import service, swarm, task

UP = RecordedState(outputs={"swarmId": "x"}, stacks={"shop_web": "shop"}, replicas={"shop_web": 1})
WEB = service("shop_web")
VOLUME = {"Type": "volume", "Source": "mine_data", "Target": "/data"}
NFS = {"VolumeOptions": {"DriverConfig": {"Options": {"type": "nfs"}}}}


def mine(*constraints, mount=VOLUME, **spec):
    made = service("mine_db", **spec) | {"ServiceStatus": {"DesiredTasks": 1}}
    made["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"] = [mount]
    made["Spec"]["TaskTemplate"]["Placement"] = {"Constraints": constraints}
    return made


def running(*services, **second):
    return swarm([WEB, *services], [task(WEB), *(task(it, 2) for it in services)], **second)


def test_ps_marks_only_the_services_that_no_up_has_made():
    marks = {it["name"]: it["foreign"] for it in ps.records(running(mine()), UP)}
    assert marks == {"mine_db": True, "shop_web": False}
    assert foreign.services(running(mine()), RecordedState()) == []


def test_a_service_of_the_users_own_program_or_of_an_unfinished_removal_is_not_foreign():
    state = recorded.parse(
        [
            {"type": "pulumi:pulumi:Stack", "outputs": {"swarmId": "x"}},
            {"type": "docker:index/service:Service", "outputs": {"name": "mine_db"}},
            {"type": "pulumi-python:dynamic/cloudlet:Rollout", "inputs": {"service": "shop_web"}},
        ]
    )
    assert foreign.services(running(mine()), state) == []


@pytest.mark.parametrize(
    "constraints", [(), ("node.platform.os == linux",), ("engine.labels.disk == fast",)]
)
def test_a_volume_that_is_tied_to_no_phone_is_named_with_the_constraint_to_add(constraints):
    found = running(mine(*constraints))
    (problem,) = foreign.unpinned_volumes(found, UP)
    assert (problem.kind, problem.subject) == ("volume-unpinned", "mine_data")
    assert problem.message.endswith("add the constraint node.labels.cloudlet.phone == phone-2")
    assert foreign.warnings(found, UP) == [
        "cloudlet did not deploy mine_db; `up` leaves such services alone.",
        f"warning: {problem.message}",
    ]


@pytest.mark.parametrize(
    "made",
    [
        mine("node.labels.cloudlet.phone == phone-2"),
        mine("node.id == id-phone-2"),
        mine("node.role == worker"),
        mine("node.labels.storage == true", "engine.labels.disk == fast"),
        mine(Mode={"Global": {}}),
        mine(Labels={"cloudlet.leaves-volume": "true"}),
        mine(mount=VOLUME | NFS),
        mine(mount=VOLUME | {"ReadOnly": True}),
        mine(mount=VOLUME | {"Source": ""}),
    ],
)
def test_a_volume_that_cannot_be_left_behind_gets_no_warning(made):
    assert [*foreign.unpinned_volumes(running(made, labels={"storage": "true"}), UP)] == []


def test_a_lab_of_one_phone_has_no_unpinned_volume():
    found = running(mine())
    assert [*foreign.unpinned_volumes(replace(found, nodes=found.nodes[1:]), UP)] == []


@pytest.mark.parametrize(("state", "error"), [("pending", "no suitable node"), ("failed", "exit")])
def test_the_advice_for_a_foreign_service_is_not_up(state, error):
    broken = service("mine_db")
    (problem,) = of_services(
        swarm([WEB, broken], [task(WEB), task(broken, 2, state, error=error)]), UP
    )
    assert "refresh up" not in problem.message
    assert "where you made it, because cloudlet did not deploy it" in problem.message


def test_a_service_that_somebody_scaled_up_is_named():
    more = service("shop_web", 2)
    (problem,) = of_services(swarm([more], [task(more), task(more, 2)]), UP)
    assert problem.kind == "service-scaled-up"
    assert problem.message.startswith("shop_web was scaled up from 1 to 2 tasks")


def test_an_image_that_somebody_changed_is_named_with_both_versions():
    def deployed(image, digest):
        return replace(UP, versions={"shop_web": Locked(image=image, digest=digest, platforms=())})

    assert [*of_services(running(), deployed("shop/web:1", "sha256:00"))] == []
    (problem,) = of_services(running(), deployed("shop/web:0.9", "sha256:11"))
    assert problem.kind == "service-image-changed"
    assert "runs shop/web:1, but the last `up` gave it shop/web:0.9" in problem.message


def test_a_demoted_phone_does_not_count_for_a_service_on_all_managers():
    proxy = service("names_proxy", Mode={"Global": {}}) | {"ServiceStatus": {"DesiredTasks": 1}}
    error = "assigned node no longer meets constraints"
    tasks = [task(proxy), task(proxy, 2, "rejected", desired="shutdown", error=error)]
    found = swarm([proxy], [it | {"Slot": 0} for it in tasks])
    assert [*of_services(found, RecordedState())] == []


POWER_CUT = ("failed", "task: non-zero exit (255)")
DEMOTION = ("rejected", "assigned node no longer meets constraints")


@pytest.mark.parametrize(
    ("history", "kinds"),
    [([POWER_CUT, DEMOTION], []), ([DEMOTION, POWER_CUT], ["service-lacks-tasks"])],
    ids=["still a worker", "promoted again"],
)
def test_a_failed_task_on_a_manager_counts_only_until_its_demotion(history, kinds):
    proxy = service("names_proxy", Mode={"Global": {}}) | {"ServiceStatus": {"DesiredTasks": 1}}
    tasks = [task(proxy)]
    for day, (state, error) in enumerate(history, 1):
        ended = task(proxy, 2, state, desired="shutdown", error=error)
        tasks.append(ended | {"ID": state, "CreatedAt": f"2026-01-0{day}T00:00:00Z"})
    found = swarm([proxy], [it | {"Slot": 0} for it in tasks])
    assert [problem.kind for problem in of_services(found, RecordedState())] == kinds


@pytest.mark.parametrize("terminal", [True, False])
def test_down_names_the_stacks_that_up_will_not_bring_back(monkeypatch, capsys, terminal):
    found = running(mine(), service("alone", Labels={}))
    monkeypatch.setattr(foreign_lookup, "_query", lambda _: (found, UP))
    monkeypatch.setattr(take_over, "refuse_old", lambda _: None)
    monkeypatch.setattr("sys.stdin.isatty", lambda: terminal)
    monkeypatch.setattr(questions, "confirm", lambda question, yes: print(question))
    state = {"deployment": {"resources": [{"type": "cloudlet:index:Phone", "urn": "urn::p1"}]}}
    questions.before_down(SimpleNamespace(name="school", read_state=lambda: state), yes=False)
    printed = capsys.readouterr().out
    assert "`make up` will not bring them back" in printed
    assert "- the stack mine: mine_db\n- the service alone\n" in printed


def test_down_with_yes_names_those_stacks_before_it_removes_anything(monkeypatch, capsys):
    state = {"deployment": {"resources": [{"type": "cloudlet:index:Phone", "urn": "urn::p1"}]}}
    stack = SimpleNamespace(name="school", resources=list, read_state=lambda: state)
    monkeypatch.setattr(foreign_lookup, "_query", lambda _: (running(mine()), UP))
    monkeypatch.setattr(take_over, "refuse_old", lambda _: None)
    monkeypatch.setattr(prepare, "stack", lambda *_, **__: stack)
    monkeypatch.setattr(unfinished_down, "begin", lambda _: None)
    monkeypatch.setattr(unreachable_phones, "warnings", lambda _: [])
    monkeypatch.setattr(lifecycle, "has_state", lambda _: True)
    monkeypatch.setattr(lifecycle, "down", lambda *_, **__: print("removed") or 0)
    assert down.run.callback(yes=True, verbose=False, stack="school") == 0
    printed = capsys.readouterr().out
    assert "Save their compose files first" in printed
    assert "- the stack mine: mine_db\n" in printed
    assert printed.endswith("removed\n")


def test_a_filler_of_a_lost_state_is_cloudlets_own_and_may_go_if_unused():
    def service(name, **keys):
        return SwarmService(name=name, stack="a", image="busybox:1", running=1, wanted=1, **keys)

    fillers = [service(f"a_dir-src-{it}", filled_version=it) for it in ("old", "new")]
    swarm = SwarmSnapshot(services=[service("a_web", subpaths=["new"]), *fillers], tasks=[])
    state = RecordedState(outputs={"swarmId": "1"}, stacks={"a_web": "a"})
    (note,) = foreign.old_fillers(swarm, state)
    assert "`docker service rm a_dir-src-old`" in note
    assert foreign.services(swarm, state) == []


def test_down_says_that_it_cannot_name_those_stacks_without_a_manager(monkeypatch, capsys):
    lab = SimpleNamespace(recorded=UP, managers=[])
    monkeypatch.setattr(foreign_lookup, "open_without_secrets", lambda _: lab)
    monkeypatch.setattr(foreign_lookup.running, "ask_manager", Mock(side_effect=OperationError))
    monkeypatch.setattr(take_over, "refuse_old", lambda _: None)
    state = {"deployment": {"resources": [{"type": "cloudlet:index:Phone", "urn": "urn::p1"}]}}
    questions.before_down(SimpleNamespace(name="school", read_state=lambda: state), yes=True)
    assert "cannot ask a manager" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("listed", "is_repeated", "goes_on"),
    [
        ([], False, True),
        (["the service alone"], False, False),
        (["the service alone"], True, False),
        (None, False, False),
        (None, True, True),
    ],
)
def test_a_script_ends_no_foreign_stack_without_yes(
    monkeypatch, tmp_path, listed, is_repeated, goes_on
):
    marker = tmp_path / "down"
    if is_repeated:
        marker.touch()
    monkeypatch.setattr(unfinished_down, "marker", lambda _: marker)
    monkeypatch.setattr(foreign_lookup, "stacks", lambda _: listed)
    monkeypatch.setattr(take_over, "refuse_old", lambda _: None)
    monkeypatch.setattr("sys.stdin.isatty", lambda: False)
    state = {"deployment": {"resources": [{"type": "cloudlet:index:Phone", "urn": "urn::p1"}]}}
    with nullcontext() if goes_on else pytest.raises(OperationError, match="YES=1"):
        questions.before_down(SimpleNamespace(name="school", read_state=lambda: state), yes=False)
