"""What the steps of a first `up` wait for, and that a lab with a state keeps the careful order."""

import json
import time
from dataclasses import dataclass, field
from pathlib import Path

import pulumi
import pytest
from pulumi.runtime.mocks import MockMonitor
from pulumi.runtime.sync_await import _sync_await

from cloudlet.program import deploy, resources
from components import Phone, Swarm
from components.dynamic import program_state
from components.run import begin_run
from components.services.early_start import EarlyStarts
from components.state.phones import DeployedPhone
from tests.support.recorder import ANSWERS, run

EMPTY = ()
WITH_PHONE = ({"type": DeployedPhone.TYPES[0], "urn": "urn:pulumi:t::c::x::one-contact"},)
UNKNOWN = None
LATE_STEPS = {"one-programs", "one-facts", "one-condition"}
MEMBERS = {"swarm-one", "swarm-two", "swarm-three"}
LAB = {
    "phones": {
        "one": {"address": "10.0.0.1", "role": "manager"},
        "two": {"address": "10.0.0.2", "role": "manager"},
        "three": {"address": "10.0.0.3"},
    },
    "ssh": {"user": "user", "privateKeyFile": "key"},
    "stacks": {"app": {"file": "app.yml"}, "data": {"file": "data.yml"}},
}


@dataclass
class Graph:
    """Each resource's recorded dependencies, and the resources that were done before it began."""

    needs: dict[str, set[str]] = field(default_factory=dict)
    follows: dict[str, set[str]] = field(default_factory=dict)

    def all_needs(self, name):
        return self.needs[name].union(*map(self.all_needs, self.needs[name]))


@pytest.fixture
def graph_of(monkeypatch):
    register = MockMonitor.RegisterResource

    def graph_of(program, state):
        graph, done = Graph(), set()

        def recording(monitor, request):
            urns = filter(None, [*request.dependencies, request.deletedWith])
            graph.needs[request.name] = {urn.rpartition("::")[2] for urn in urns}
            graph.follows[request.name] = set(done)
            if request.name == "swarm-three":
                # Whatever does not wait for the last member begins meanwhile.
                time.sleep(0.2)
            response = register(monitor, request)
            done.add(request.name)
            return response

        monkeypatch.setattr(MockMonitor, "RegisterResource", recording)
        monkeypatch.setattr(program_state, "if_readable", lambda **_: state)
        begin_run()
        run(program)
        return graph

    return graph_of


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """The file of a lab whose swarm is new, with one stack that has data and one that has none."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(ANSWERS, "SwarmInit", {"is_new": True})
    (tmp_path / "app.yml").write_text("services: {web: {image: web}}")
    with_data = "services: {db: {image: db, volumes: ['rows:/d']}}\nvolumes: {rows: {}}"
    (tmp_path / "data.yml").write_text(with_data)
    pulumi.runtime.set_all_config({f"cloudlet:{key}": json.dumps(LAB[key]) for key in LAB}, [])
    yield
    pulumi.runtime.set_all_config({}, [])


def three_phones(between=lambda _: None):
    names = ("one", "two", "three")
    one, two, three = (Phone(name, address=f"10.0.0.{at}") for at, name in enumerate(names, 1))
    between(one)
    Swarm("swarm", managers=[one, two], workers=[three])


def test_a_new_swarm_begins_when_its_managers_run_docker_behind_their_firewalls(graph_of):
    needs = graph_of(three_phones, EMPTY).all_needs("swarm-init")
    steps = ("engine", "network", "phones-only")
    assert {f"{phone}-{step}" for phone in ("one", "two") for step in steps} <= needs
    assert not needs & LATE_STEPS


@pytest.mark.parametrize("state", [WITH_PHONE, UNKNOWN])
def test_a_lab_that_may_exist_repairs_its_managers_before_it_touches_the_swarm(graph_of, state):
    graph = graph_of(three_phones, state)
    assert graph.needs["swarm-init"] >= {"one-phones-only", *LATE_STEPS}
    assert "one-programs" in graph.needs["one-phones-only"]


@pytest.mark.parametrize("state", [EMPTY, WITH_PHONE])
def test_a_phone_joins_only_after_its_whole_setup(graph_of, state):
    graph = graph_of(three_phones, state)
    for phone in ("one", "two", "three"):
        steps = {f"{phone}-{step}" for step in ("phones-only", "programs", "condition")}
        assert steps <= graph.needs[f"swarm-{phone}"]


@pytest.mark.parametrize("state", [EMPTY, WITH_PHONE])
def test_a_destroy_ends_the_swarm_before_it_undoes_a_step_of_a_manager(graph_of, state):
    graph = graph_of(three_phones, state)
    steps = {name for name in graph.needs if name.startswith(("one-", "two-"))}
    assert steps > LATE_STEPS
    assert steps <= graph.all_needs("swarm-end")


def test_two_steps_never_add_services_to_one_phone_at_once(graph_of):
    assert "one-phones-only" in graph_of(three_phones, EMPTY).follows["one-programs"]


def test_they_also_take_turns_if_the_program_blocks_before_it_declares_the_swarm(graph_of):
    def program():
        three_phones(lambda phone: _sync_await(phone.facts.future()))

    assert "one-programs" in graph_of(program, EMPTY).needs["one-phones-only"]


@pytest.mark.usefixtures("lab")
class TestStacks:
    def test_the_second_up_drops_no_dependency_that_the_first_has_recorded(self, graph_of):
        first, second = graph_of(deploy, EMPTY), graph_of(deploy, WITH_PHONE)
        assert first.needs.keys() == second.needs.keys()
        assert [name for name in first.needs if first.needs[name] - second.all_needs(name)] == []

    def test_idle_objects_are_made_while_phones_join_and_deleted_before_the_end(
        self, graph_of, monkeypatch
    ):
        monkeypatch.setattr(resources, "is_mocked", lambda: False)
        graph = graph_of(deploy, EMPTY)
        for name in ("entry", "app", "app-web-image", "app-web"):
            assert graph.all_needs(name) & {*MEMBERS, "swarm-end"} == {"swarm-one", "swarm-end"}

    @pytest.mark.parametrize("state", [EMPTY, WITH_PHONE])
    def test_a_rollout_waits_for_all_members_and_the_record_of_images(self, graph_of, state):
        needs = graph_of(deploy, state).all_needs("app-web-rollout")
        assert needs >= {*MEMBERS, "app-image-cleanup"}

    def test_a_stack_with_data_waits_for_all_members(self, graph_of):
        graph = graph_of(deploy, EMPTY)
        assert graph.all_needs("data-db-image") & graph.all_needs("data-db") >= MEMBERS

    def test_in_a_lab_with_a_state_everything_waits_for_all_members(self, graph_of):
        graph = graph_of(deploy, WITH_PHONE)
        for name in ("entry", "app", "app-web-image", "app-compatibility"):
            assert graph.needs[name] >= MEMBERS
        assert "app-image-cleanup" in graph.needs["app-web"]

    def test_an_adopted_swarm_gets_no_object_while_its_roles_change(self, graph_of, monkeypatch):
        monkeypatch.setitem(ANSWERS, "SwarmInit", {"is_new": False})
        monkeypatch.setattr(resources, "is_mocked", lambda: False)
        graph = graph_of(deploy, EMPTY)
        assert graph.follows["entry"] & graph.follows["app-web-image"] >= MEMBERS

    def test_the_users_own_docker_resources_wait_for_all_members(self, graph_of, monkeypatch):
        def program():
            lab = deploy()
            lab.swarm.node_ids["one"].apply(lambda _: lab.docker)

        Path("__main__.py").write_text("# edited")
        monkeypatch.setattr(resources, "is_mocked", lambda: False)
        assert graph_of(program, EMPTY).needs["entry"] >= MEMBERS

    def test_no_task_starts_early_before_the_last_phone_has_joined(self, graph_of, monkeypatch):
        starts, seen, prepare = [], [], EarlyStarts.prepare

        def keeping(self, *arguments):
            starts.append(prepare(self, *arguments))
            return starts[-1]

        def program():
            made = deploy().swarm.node_ids["three"]
            made.apply(lambda _: seen.append(all(event.is_set() for event in starts[0]._after)))

        monkeypatch.setattr(EarlyStarts, "prepare", keeping)
        graph_of(program, EMPTY)
        assert seen == [False]


def test_a_phone_without_a_swarm_gets_its_programs(graph_of):
    graph = graph_of(lambda: Phone("one", address=pulumi.Output.from_input("10.0.0.1")), EMPTY)
    assert "one-engine" in graph.needs["one-programs"]
