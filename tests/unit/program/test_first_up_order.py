"""What the steps of a first `up` wait for, and that a lab with a state keeps the careful order."""

from dataclasses import dataclass, field

import pulumi
import pytest
from pulumi.runtime.mocks import MockMonitor
from pulumi.runtime.sync_await import _sync_await

from components import Phone, Swarm
from components.dynamic import program_state
from components.state.phones import DeployedPhone
from tests.support.recorder import run

EMPTY = ()
WITH_PHONE = ({"type": DeployedPhone.TYPES[0], "urn": "urn:pulumi:t::c::x::one-contact"},)
UNKNOWN = None
LATE_STEPS = {"one-programs", "one-facts", "one-condition"}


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
            graph.needs[request.name] = {urn.rpartition("::")[2] for urn in request.dependencies}
            graph.follows[request.name] = set(done)
            response = register(monitor, request)
            done.add(request.name)
            return response

        monkeypatch.setattr(MockMonitor, "RegisterResource", recording)
        monkeypatch.setattr(program_state, "if_readable", lambda **_: state)
        run(program)
        return graph

    return graph_of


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


def test_two_steps_never_add_services_to_one_phone_at_once(graph_of):
    assert "one-phones-only" in graph_of(three_phones, EMPTY).follows["one-programs"]


def test_they_also_take_turns_if_the_program_blocks_before_it_declares_the_swarm(graph_of):
    def program():
        three_phones(lambda phone: _sync_await(phone.facts.future()))

    assert "one-programs" in graph_of(program, EMPTY).needs["one-phones-only"]


def test_the_second_up_drops_no_dependency_that_the_first_has_recorded(graph_of):
    first, second = graph_of(three_phones, EMPTY), graph_of(three_phones, WITH_PHONE)
    assert {name: needs - second.needs[name] for name, needs in first.needs.items()} == {
        name: set() for name in second.needs
    }


def test_a_phone_without_a_swarm_gets_its_programs(graph_of):
    graph = graph_of(lambda: Phone("one", address=pulumi.Output.from_input("10.0.0.1")), EMPTY)
    assert "one-engine" in graph.needs["one-programs"]
