"""What the state and the swarm decide about a stack's Docker objects."""

import pytest

from components.compose import load
from components.compose.identifiers import EARLY_LABEL
from components.services.specs.adoption import idle_service
from components.stacks.existing import Adoption, from_state, others_services
from components.state import identities
from components.unrecorded.objects import Found, Wanted
from components.unrecorded.verdict import Verdict

SWARM = {"type": "pulumi-python:dynamic/cloudlet:SwarmInit", "id": "s1"}
NETWORK = {
    "type": "docker:index/network:Network",
    "urn": "a::shop-default",
    "id": "n1",
    "parent": "a::cloudlet:index:Stack::shop",
    "inputs": {"name": "shop_default"},
}


def shop(network="{}"):
    text = f"services: {{web: {{image: a}}, db: {{image: a}}}}\nnetworks: {{default: {network}}}"
    return load(text, source="shop.yml", stack="shop", variables={}, read=lambda _: b"")


def child(noun, **inputs):
    return {
        "type": f"pulumi-python:dynamic/cloudlet:{noun}",
        "id": "o1",
        "parent": NETWORK["parent"],
        "inputs": inputs,
    }


def deployed(swarm_id):
    adopted = child("TakenOver", kind="services", name="shop_web", swarm_id=swarm_id)
    return [SWARM, child("Compatibility", stack="shop", swarm_id="s1"), NETWORK, adopted]


def test_each_object_keeps_its_type_of_resource():
    assert {key: old.is_adopted for key, old in from_state(deployed("s1"), "s1").items()} == {
        ("services", "shop_web"): True,
        ("networks", "shop_default"): False,
    }


def test_the_successor_of_a_missing_service_counts_while_the_state_has_both():
    missing = NETWORK | {"type": "docker:index/service:Service", "inputs": {"name": "shop_web"}}
    for saved in ([missing, *deployed("s1")], [*deployed("s1"), missing]):
        assert from_state(saved, "s1")["services", "shop_web"].is_adopted


@pytest.mark.parametrize("is_taken", [False, True])
def test_a_missing_service_is_made_again_unless_somebody_else_has_its_name(is_taken):
    key, wanted = ("services", "shop_web"), Wanted.of_service("shop", shop().services["web"])
    foreign = Found(kind="services", id="other", spec={"Name": "shop_web"})
    verdict = Verdict(unrecorded={key: foreign} if is_taken else {})
    decided = Adoption(recorded={key: False}, missing={key: "old"}, verdict=verdict)
    expected = (False, None) if is_taken else (True, "old")
    assert (decided.adopts(wanted), decided.missing_id(wanted)) == expected


def test_a_different_swarm_decides_nothing():
    assert ("services", "shop_web") not in from_state(deployed("s2"), "s1")
    assert not from_state(deployed("s1"), "s3")


@pytest.mark.parametrize(
    ("stack", "swarm_id", "count"), [("shop", "s1", 1), ("blog", "s1", 0), ("shop", "s2", 0)]
)
def test_the_network_of_another_stack_or_swarm_is_not_the_stacks_own(stack, swarm_id, count):
    def check(parent, **inputs):
        return {
            "type": "pulumi-python:dynamic/cloudlet:Compatibility",
            "parent": parent,
            "inputs": inputs,
        }

    owner = check(NETWORK["parent"], stack=stack, swarm_id=swarm_id)
    saved = [SWARM, NETWORK, owner, check("a::mine", stack="shop", swarm_id="s1")]
    own = identities.stack(saved, "s1", "shop")
    assert own.count(NETWORK) == count


def test_only_a_service_that_somebody_else_has_deployed_makes_a_stack_taken_over():
    idle = idle_service("shop", shop().services["web"])
    running = idle | {"Mode": {"Replicated": {"Replicas": 1}}}
    specs = {
        "idle": idle,
        "early": running | {"Labels": idle["Labels"] | {EARLY_LABEL: "yes"}},
        "job": idle | {"Mode": {"ReplicatedJob": {}}},
        "foreign": running | {"Labels": {}},
        "running": running,
        "stopped": idle | {"TaskTemplate": {"Networks": [{"Target": "n1"}]}},
    }

    def is_taken_over(spec, own=()):
        found = Found(kind="services", id="id", spec=spec)
        verdict = Verdict(unrecorded={("services", "shop_web"): found}, own=frozenset(own))
        return others_services(shop(), verdict) == ["shop_web"]

    assert [name for name, spec in specs.items() if is_taken_over(spec)] == ["running", "stopped"]
    assert not is_taken_over(running, own=["id"])
