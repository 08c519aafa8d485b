"""Stacks of one lab never take each other's names, data or ports."""

from __future__ import annotations

import pytest

from components.compose import StackSpec, conflicts, load


def stacks(**files: str) -> dict[str, StackSpec]:
    """Stacks by name; ``__`` in a keyword stands for a hyphen."""
    return {
        name: load(
            text, source=f"{name}.yml", stack=name, variables={"P": "x"}, read=lambda path: path
        )
        for name, text in ((key.replace("__", "-"), text) for key, text in files.items())
    }


WEB = "services: {web: {image: shop}}"


def test_stacks_of_one_file_do_not_conflict() -> None:
    text = """
        services: {web: {image: shop, volumes: ['data:/data'], networks: [front], secrets: [s]}}
        networks: {front: {}}
        volumes: {data: {}}
        secrets: {s: {environment: P}}
    """
    assert conflicts(stacks(a=text, b=text)) == []


@pytest.mark.parametrize(
    ("first", "second", "told"),
    [
        (
            {"a": "services: {b-c: {image: shop}}"},
            {"a__b": "services: {c: {image: shop}}"},
            "stacks.a-b: the service c and the service b-c of the stack a would both have the "
            "name a-b-c in Pulumi; rename one of them",
        ),
        (
            {"a": "services: {b_c: {image: shop}}"},
            {"a_b": "services: {c: {image: shop}}"},
            "stacks.a_b: the service c and the service b_c of the stack a would both have the "
            "name a_b_c in Swarm; rename one of them",
        ),
        (
            {"a": WEB + "\nsecrets: {b-c: {environment: P}}"},
            {"a__b": WEB + "\nsecrets: {c: {environment: P}}"},
            "stacks.a-b: the secret c and the secret b-c of the stack a would both have the name "
            "a-b-c in Pulumi; rename one of them",
        ),
        (
            {"a": WEB + "\nconfigs: {one: {environment: P, name: page}}"},
            {"b": WEB + "\nconfigs: {two: {environment: P, name: page}}"},
            "stacks.b: the config two and the config one of the stack a would both have the name "
            "page in Swarm; write a different `name:`, or share it with `external: true` in one "
            "stack",
        ),
        (
            {"a": WEB + "\nconfigs: {page: {environment: P, name: b_page_2}}"},
            {"b": WEB + "\nconfigs: {page: {environment: P, name: b_page_2}}"},
            "stacks.b: the config page and the config page of the stack a would both have the name "
            "b_page_2 in Swarm; write a different `name:`, or share it with `external: true` in "
            "one stack",
        ),
        (
            {"a": "services: {web: {image: shop, networks: [n]}}\nnetworks: {n: {name: front}}"},
            {"b": "services: {web: {image: shop, networks: [n]}}\nnetworks: {n: {name: front}}"},
            "stacks.b: the network n and the network n of the stack a would both have the name "
            "front in Swarm; write a different `name:`, or share it with `external: true` in one "
            "stack",
        ),
        (
            {"a": "services: {web: {image: shop, volumes: ['b_disk:/d']}}\nvolumes: {b_disk: }"},
            {"a_b": "services: {web: {image: shop, volumes: ['disk:/d']}}\nvolumes: {disk: }"},
            "stacks.a_b: the volume disk and the volume b_disk of the stack a would both have the "
            "name a_b_disk in Swarm; rename one of them",
        ),
    ],
    ids=["pulumi", "swarm", "secret", "config", "config with the prefix", "network", "volume"],
)
def test_two_objects_of_one_name_are_refused(
    first: dict[str, str], second: dict[str, str], told: str
) -> None:
    assert conflicts(stacks(**first, **second)) == [told]


def test_what_is_shared_on_purpose_is_no_conflict() -> None:
    text = """
        services: {web: {image: shop, volumes: ['far:/w'], networks: [n], secrets: [s]}}
        networks: {n: {external: true, name: front}}
        volumes: {far: {external: true}}
        secrets: {s: {external: true, name: password}}
    """
    assert conflicts(stacks(a=text, b=text)) == []


ON_ONE = "deploy: {placement: {constraints: ['node.labels.cloudlet.phone == phone-1']}}"


@pytest.mark.parametrize(
    ("first", "second", "meet"),
    [
        ("mode: ingress", "mode: host", True),
        ("mode: host", "mode: ingress", True),
        ("mode: host", "mode: host", False),
        ("mode: host, protocol: udp", "mode: ingress", False),
    ],
)
def test_two_stacks_may_have_a_port_on_different_phones(
    first: str, second: str, meet: bool
) -> None:
    text = "services: {{web: {{image: dns, ports: [{{target: 53, published: 53, {}}}]}}}}"
    specs = stacks(a=text.format(first), b=text.format(second))
    assert bool(conflicts(specs)) is meet
    if "udp" not in first:
        assert conflicts(specs, on_one_phone=True), "as with routing: host"


@pytest.mark.parametrize(
    ("first", "second", "meet"),
    [(ON_ONE, ON_ONE, True), (ON_ONE, "user: a", False), ("deploy: {mode: global}", ON_ONE, True)],
)
def test_two_stacks_cannot_have_a_port_of_the_same_phone(
    first: str, second: str, meet: bool
) -> None:
    port = "ports: [{target: 53, published: 53, mode: host}]"
    texts = [f"services: {{web: {{image: dns, {port}, {each}}}}}" for each in (first, second)]
    assert bool(conflicts(stacks(a=texts[0], b=texts[1]))) is meet


def test_a_port_belongs_to_one_stack() -> None:
    text = "services: {web: {image: shop, ports: ['80:80', '81:81/udp', '82']}}"
    assert conflicts(stacks(a=text, b=text)) == [
        "stacks.b: a_web and b_web both publish port 80; give one of them a different port",
        "stacks.b: a_web and b_web both publish port 81; give one of them a different port",
    ]


def in_subnet(subnet: str) -> str:
    network = f"{{ipam: {{config: [{{subnet: {subnet}}}]}}}}"
    return f"{WEB}\nnetworks: {{default: {network}}}"


@pytest.mark.parametrize("subnet", ["10.30.0.0/24", "10.30.0.128/25", "10.30.0.0/16"])
def test_networks_with_overlapping_subnets_are_refused(subnet: str) -> None:
    assert conflicts(stacks(a=in_subnet("10.30.0.0/24"), b=in_subnet(subnet))) == [
        f"stacks.b: networks.default: {subnet} overlaps 10.30.0.0/24 of the network default of "
        "the stack a; write a different subnet, or leave it out"
    ]


def test_networks_with_neighbouring_subnets_are_accepted() -> None:
    assert conflicts(stacks(a=in_subnet("10.30.0.0/24"), b=in_subnet("10.30.1.0/24"))) == []
