"""The handovers that a plan finds between two commits."""

from itertools import permutations

import pytest

from cloudlet.operations.plan import handovers


def resource(kind, name, **inputs):
    return {"urn": f"urn::{kind}::{name}", "type": kind, "parent": "shop", "inputs": inputs}


def lab(network, users):
    subnets = {"owner": {network: ["10.9.0.0/24"]}, "guest": {}}
    uses = {"legend": {"networks": [network]}}
    return [
        resource("pulumi-python:dynamic/cloudlet:Compatibility", "check", stack="shop"),
        resource("docker:index/network:Network", network)
        | {"inputs": {"name": network, "driver": "overlay"}},
        *(
            resource(
                "pulumi-python:dynamic/cloudlet:Rollout",
                user,
                service=user,
                subnets=subnets[user],
                **uses,
            )
            for user in users
        ),
    ]


@pytest.mark.parametrize("users", [*permutations(["owner", "guest"])])
def test_a_renamed_network_pauses_its_users_in_all_stacks(users):
    found = handovers.between(lab("one", users), lab("two", users))
    assert found.paused == set(users)
    assert len(found.notes) == 1
