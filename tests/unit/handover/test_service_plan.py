"""Which services stop for which, judged by the state alone."""

from itertools import product

import pytest

from components.handover import service_plan
from components.handover.claims import ANY_PORT, Claims

PORT = Claims(ports=frozenset({"8080/tcp"}))
OTHER_PORT = Claims(ports=frozenset({"8081/tcp"}))
VOLUME = Claims(volumes=frozenset({"s_data"}))
MEMORY = Claims(memory=100)
CPUS = Claims(nano_cpus=100)
UNKNOWN_PORTS = Claims(ports=frozenset({ANY_PORT}))
KINDS = [PORT, OTHER_PORT, VOLUME, MEMORY, CPUS]


def resource(noun, service, outputs=None, **inputs):
    kind = f"pulumi-python:dynamic/cloudlet:{noun}"
    return {"type": kind, "inputs": {"service": service, **inputs}, "outputs": outputs or {}}


def deployed(service, claims, attempt="", **drain):
    return [
        resource("Drain", service, claims=claims.to_input(), **drain),
        resource("Rollout", service, {"attempt": attempt}, spec={}, claims=claims.to_input()),
    ]


def attempted(service, claims, **drain):
    return [resource("Drain", service, claims=claims.to_input(), **drain)]


def steps(saved, **wanted):
    handovers = service_plan.plan(saved, wanted).handovers
    return [(step.predecessor, step.successor) for step in handovers]


@pytest.mark.parametrize(("held", "needed"), [*product(KINDS, KINDS)])
@pytest.mark.parametrize("old_stays", [False, True])
@pytest.mark.parametrize("new_exists", [False, True])
def test_a_service_stops_exactly_for_one_that_gains_what_it_loses(
    held, needed, old_stays, new_exists
):
    saved = deployed("old", held) + (deployed("new", Claims()) if new_exists else [])
    wanted = {"new": needed} | ({"old": Claims()} if old_stays else {})
    plan = service_plan.plan(saved, wanted)
    assert steps(saved, **wanted) == ([("old", "new")] if held == needed else [])
    assert plan.stops_first("old") == (held == needed and held not in (MEMORY, CPUS))


@pytest.mark.parametrize("claims", [*KINDS, UNKNOWN_PORTS])
def test_sharing_something_stops_nobody(claims):
    saved = deployed("one", claims) + deployed("two", claims)
    assert steps(saved, one=claims, two=claims, three=claims) == []
    assert steps(saved, one=claims) == []


@pytest.mark.parametrize("claims", [MEMORY, CPUS])
def test_a_global_service_gets_its_reservation_before_it_starts(claims):
    plan = service_plan.plan(deployed("old", claims), {"new": claims}, global_services={"new"})
    assert plan.stops_first("old")


@pytest.mark.parametrize("order", [1, -1])
def test_a_handover_to_a_former_job_can_be_taken_back(order):
    former_job = attempted("new", Claims())
    service = deployed("new", VOLUME, predecessors={"old": ""})
    saved = deployed("old", VOLUME) + (service + former_job)[::order]
    assert "old" in service_plan.plan(saved, {"old": VOLUME}).unfinished
    assert steps(saved, old=VOLUME) == [("new", "old")]


def test_swapped_ports_stop_both():
    saved = deployed("one", PORT) + deployed("two", OTHER_PORT)
    assert steps(saved, one=OTHER_PORT, two=PORT) == [("one", "two"), ("two", "one")]


def test_undeclared_ports_stop_a_removed_service_but_never_one_that_stays():
    saved = deployed("old", UNKNOWN_PORTS)
    assert steps(saved, new=PORT) == steps(saved, new=UNKNOWN_PORTS) == [("old", "new")]
    assert steps(saved, old=Claims(), new=PORT) == []
    assert steps(saved, new=Claims(ports=frozenset({"61234/udp"}))) == []


def test_a_service_whose_first_rollout_failed_gives_up_its_port():
    assert steps(attempted("failed", PORT), new=PORT) == [("failed", "new")]
    assert steps([resource("Drain", "of_old_release")], new=PORT) == [("of_old_release", "new")]


@pytest.mark.parametrize("option", ["retainOnDelete", "protect"])
def test_a_service_that_the_user_keeps_is_not_stopped(option):
    saved = [saved | {option: True} for saved in deployed("old", PORT)]
    assert steps(saved, new=PORT) == []


@pytest.mark.parametrize("claims", [PORT, VOLUME])
class TestUnfinished:
    def saved(self, claims, attempt=""):
        return deployed("old", claims, attempt) + attempted("new", claims, predecessors={"old": ""})

    def test_the_next_up_goes_on(self, claims):
        assert steps(self.saved(claims), new=claims) == [("old", "new")]

    def test_taking_the_edit_back_hands_it_back(self, claims):
        assert steps(self.saved(claims), old=claims) == [("new", "old")]
        assert service_plan.plan(self.saved(claims), {"old": claims}).unfinished == {"old"}

    def test_the_record_ends_when_the_old_service_is_rolled_out_or_deleted(self, claims):
        done = deployed("new", claims, predecessors={"old": ""})
        for saved in (done, done + deployed("old", Claims(), attempt="later")):
            plan = service_plan.plan(saved, {"old": Claims(), "new": claims})
            assert (plan.handovers, plan.unfinished, plan.stopped) == ((), set(), {})


def old_rollout(service, *, ports=(), networks=()):
    spec = {
        "Name": service,
        "EndpointSpec": {"Ports": [{"Protocol": "tcp", "PublishedPort": port} for port in ports]},
        "TaskTemplate": {
            "ContainerSpec": {"Mounts": [{"Source": "s_data"}, {"Source": {"ciphertext": "x"}}]},
            "Placement": {"Constraints": ["node.labels.cloudlet.volume.s_data == true"]},
        },
    }
    return [resource("Rollout", service, spec=spec, legend={"networks": [*networks]})]


def test_a_state_without_claims_is_read_from_its_specs():
    assert steps(old_rollout("old", ports=[8080.0]), new=PORT) == [("old", "new")]
    assert steps(old_rollout("old", ports=[8080.0]), new=OTHER_PORT) == []
    assert steps(old_rollout("old", ports=[{"ciphertext": "x"}]), new=PORT) == [("old", "new")]
    assert steps(old_rollout("old", networks=["host"]), new=PORT) == [("old", "new")]
    assert steps(old_rollout("old"), new=VOLUME) == [("old", "new")]


def test_an_upgrade_stops_no_service_in_the_phones_own_network():
    saved = old_rollout("one", networks=["host"]) + old_rollout("two", networks=["host"])
    assert steps(saved, one=PORT | VOLUME, two=OTHER_PORT | VOLUME) == []
    assert steps(saved, one=PORT | VOLUME) == []


def test_a_port_that_now_counts_as_secret_is_not_given_up():
    saved = old_rollout("one", ports=[8080.0])
    assert steps(saved, one=UNKNOWN_PORTS | VOLUME, new=UNKNOWN_PORTS) == []


def test_a_service_with_an_encrypted_spec_may_have_any_port():
    saved = [resource("Rollout", "old", spec={"ciphertext": "x"})]
    assert steps(saved, new=PORT) == [("old", "new")]


def test_a_service_that_may_stop_for_room_is_rolled_out_even_if_it_is_unchanged():
    saved = [*deployed("old", MEMORY)[1:], *attempted("old", Claims(memory=900))]
    plan = service_plan.plan(saved, {"old": MEMORY, "new": MEMORY})
    assert (plan.may_be_stopped, plan.stopped) == ({"old", "new"}, {"new": {"old": ""}})


def test_a_failed_successor_is_rolled_out_even_if_only_its_own_edit_is_taken_back():
    saved = deployed("old", MEMORY) + deployed("web", MEMORY, predecessors={"old": ""})
    assert "web" in service_plan.plan(saved, {"web": MEMORY}).may_be_stopped


@pytest.mark.parametrize(("was_compose", "is_compose"), [*product([False, True], repeat=2)])
def test_a_switch_between_file_and_compose_is_rolled_out_but_no_upgrade(was_compose, is_compose):
    rollout = resource("Rollout", "web", **({"storage": {}} if was_compose else {}))
    converted = service_plan.converted([*attempted("web", Claims()), rollout], {"web": is_compose})
    assert converted == ({"web"} if was_compose != is_compose else set())
    assert not service_plan.converted([resource("Drain", "web"), rollout], {"web": is_compose})
