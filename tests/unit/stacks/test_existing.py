"""What the state and the swarm decide about a stack's Docker objects."""

from types import SimpleNamespace

import pytest

from components.compose import load
from components.project import identities
from components.services.adoption import idle_service
from components.services.early_start import EARLY_LABEL
from components.services.leftovers import deployed_services
from components.stacks.existing import from_state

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


def adopted(swarm_id):
    inputs = {"kind": "services", "name": "shop_web", "swarm_id": swarm_id}
    return {"type": "dynamic/cloudlet:TakenOver", "inputs": inputs}


def test_each_object_keeps_its_resource_and_a_killed_adoption_goes_on():
    found = from_state(shop(), [SWARM, NETWORK, adopted("s1")], "s1")
    assert found.adopts("services", "shop_web")
    assert found.adopts("services", "shop_db")
    assert not found.adopts("networks", "shop_default")


def test_a_different_swarm_decides_nothing():
    assert not from_state(shop(), [SWARM, adopted("s2")], "s1").adopts("services", "shop_web")
    assert from_state(shop(), [SWARM], "s2") is None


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


def test_what_a_killed_up_leaves_is_not_adopted():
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
    listed = [{"Spec": spec | {"Name": name}} for name, spec in specs.items()]
    manager = SimpleNamespace(get=lambda _: listed)
    assert deployed_services(manager, "shop") == ["running", "stopped"]
