"""What the state and the swarm decide about a stack's Docker objects."""

import pytest

from components.compose import load
from components.project import identities
from components.services.adoption import idle_service
from components.services.early_start import EARLY_LABEL
from components.stacks.existing import from_state, others_services
from components.unrecorded.objects import Found
from components.unrecorded.verdict import Verdict

SWARM = {"type": "dynamic/cloudlet:SwarmInit", "id": "s1"}
NETWORK = {
    "type": "docker:index/network:Network",
    "urn": "a::shop-default",
    "parent": "a::cloudlet:index:Stack::shop",
    "inputs": {"name": "shop_default"},
}


def shop(network="{}"):
    text = f"services: {{web: {{image: a}}, db: {{image: a}}}}\nnetworks: {{default: {network}}}"
    return load(text, source="shop.yml", stack="shop", variables={}, read=lambda _: b"")


def child(noun, **inputs):
    return {"type": f"dynamic/cloudlet:{noun}", "parent": NETWORK["parent"], "inputs": inputs}


def deployed(swarm_id):
    adopted = child("TakenOver", kind="services", name="shop_web", swarm_id=swarm_id)
    return [SWARM, child("Compatibility", stack="shop", swarm_id="s1"), NETWORK, adopted]


def test_each_object_keeps_its_type_of_resource():
    assert from_state(deployed("s1"), "s1") == {
        ("services", "shop_web"): True,
        ("networks", "shop_default"): False,
    }


def test_a_different_swarm_decides_nothing():
    assert ("services", "shop_web") not in from_state(deployed("s2"), "s1")
    assert not from_state(deployed("s1"), "s3")


@pytest.mark.parametrize(
    ("stack", "swarm_id", "count"), [("shop", "s1", 1), ("blog", "s1", 0), ("shop", "s2", 0)]
)
def test_the_network_of_another_stack_or_swarm_is_not_the_stacks_own(stack, swarm_id, count):
    def check(parent, **inputs):
        return {"type": "dynamic/cloudlet:Compatibility", "parent": parent, "inputs": inputs}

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
