"""Which network of the state stands for which network of the files."""

from dataclasses import replace

import pytest

from components.compose import Attachment, Network, Service, StackSpec
from components.compose.identifiers import NAMESPACE_LABEL
from components.handover import network_plan
from components.services.specs.fingerprints import network_suffix


def network(name, *subnets, stack="s", **settings):
    return Network(name=name, subnets=subnets, labels={NAMESPACE_LABEL: stack}, **settings)


def saved(key, made, created="1", resource=None):
    stack = made.labels[NAMESPACE_LABEL]
    inputs = {
        "name": made.name,
        "labels": [{"label": NAMESPACE_LABEL, "value": stack}],
        "ipamConfigs": [{"subnet": subnet} for subnet in made.subnets],
    }
    name = resource or f"{stack}-{key}{network_suffix(made)}"
    return [
        {
            "type": "pulumi-python:dynamic/cloudlet:Compatibility",
            "parent": stack,
            "inputs": {"stack": stack},
        },
        {
            "type": "docker:index/network:Network",
            "urn": f"urn:pulumi:dev::lab::type::{name}",
            "id": f"id-{name}",
            "parent": stack,
            "created": created,
            "inputs": inputs,
        },
    ]


def decide(state, key, wanted):
    """Returns the resource's name without its hash, its number of aliases, and its predecessors."""
    stack = wanted.labels[NAMESPACE_LABEL]
    plan = network_plan.plan(state, [StackSpec(name=stack, services={}, networks={key: wanted})])
    suffix = network_suffix(wanted)
    name, aliases = plan.resource_name(wanted, f"{stack}-{key}", suffix)
    return name.removesuffix(suffix), len(aliases), [old.name for old in plan.predecessors(wanted)]


BACK = network("s_back", "10.77.1.0/24")
PLAIN = network("shared")


@pytest.mark.parametrize("made", [BACK, PLAIN, network("s_cafe-1234abcd")])
def test_an_unchanged_network_keeps_its_resource(made):
    key = made.name.removeprefix("s_")
    assert decide(saved(key, made), key, made) == (f"s-{key}", 0, [])


@pytest.mark.parametrize("made", [BACK, PLAIN])
def test_a_new_key_for_the_same_network_only_renames_its_resource(made):
    assert decide(saved("old", made), "new", made) == ("s-new", 1, [])


@pytest.mark.parametrize(
    ("wanted", "is_successor"),
    [
        (network("s_inner", "10.77.1.0/24"), True),
        (network("s_inner", "10.77.0.0/16"), True),
        (network("s_inner", "10.77.1.128/25"), True),
        (network("t_back", "10.77.1.0/24", stack="t"), True),
        (network("s_back", "10.77.2.0/24"), True),
        (network("s_back"), True),
        (replace(BACK, attachable=True), True),
        (network("s_inner", "10.77.2.0/24"), False),
        (network("s_inner"), False),
        (network("s_inner", "10.77.1.0/24", driver="macvlan"), False),
    ],
)
def test_a_network_is_deleted_first_only_for_its_name_or_its_addresses(wanted, is_successor):
    _, aliases, predecessors = decide(saved("back", BACK), "key", wanted)
    assert (aliases, predecessors) == (0, ["s_back"] * is_successor)


def test_a_network_with_a_fixed_name_moves_to_a_different_stack():
    assert decide(saved("n", PLAIN), "n", network("shared", stack="t")) == ("t-n", 0, ["shared"])


def test_after_a_failed_handover_only_the_newer_network_exists():
    inner = network("s_inner", "10.77.1.0/24")
    state = saved("back", BACK, "1") + saved("inner", inner, "2")
    assert decide(state, "inner", inner) == ("s-inner", 0, ["s_back"])
    assert decide(state, "back", BACK) == ("s-back-1", 0, ["s_back", "s_inner"])


def test_the_second_resource_gets_the_usual_name_when_that_is_free():
    again = saved("back", BACK, "3", resource=f"s-back-1{network_suffix(BACK)}")
    assert decide(saved("back", BACK) + again, "back", BACK) == ("s-back-1", 0, ["s_back"])
    assert decide(again, "back", BACK) == ("s-back", 1, [])


def test_a_network_that_is_now_only_external_is_never_deleted_first():
    networks = {"old": Network(name="s_back", external=True), "new": network("n", "10.77.1.0/24")}
    stack = StackSpec(name="s", services={}, networks=networks)
    assert network_plan.plan(saved("back", BACK), [stack]).removed == []


def test_a_key_that_ends_like_a_hash_is_no_change():
    assert decide(saved("net-20240101", PLAIN), "net-20240101", PLAIN) == ("s-net-20240101", 0, [])


def test_a_network_that_was_deleted_for_a_failed_successor_is_created_again():
    check, old = saved("back", BACK)
    check["inputs"][network_plan.ENDANGERED] = [old["id"], "deleted-long-ago"]
    gone = network_plan.endangered([check, old])
    assert gone == {old["id"]}
    stack = StackSpec(name="s", services={}, networks={"back": BACK})
    assert network_plan.plan([check, old], [stack], gone).current == {}


def rollout(**inputs):
    return {
        "type": "pulumi-python:dynamic/cloudlet:Rollout",
        "parent": "s",
        "inputs": {"service": "s_web"} | inputs,
    }


@pytest.mark.parametrize("spec", [None, {"ciphertext": "x"}, {"Name": "s_web", "Target": "id-s-n"}])
def test_the_services_of_a_network_are_found_even_without_a_readable_spec(spec):
    state = [*saved("n", PLAIN), rollout(**({"spec": spec} if spec else {}))]
    assert network_plan.users(state, [*network_plan.saved_networks(state)]) == {"s_web"}
    assert network_plan.users(state, []) == set()


@pytest.mark.parametrize(("name", "services"), [("shared", set()), ("other", {"s_web"})])
def test_a_service_follows_its_key_to_a_different_network(name, services):
    web = Service(name="web", image="web", attachments=(Attachment(network="n"),))
    stack = StackSpec(name="s", services={"web": web}, networks={"n": network(name)})
    state = [rollout(legend={"networks": ["shared"]})]
    assert network_plan.reattached(state, {"s": stack}) == services
