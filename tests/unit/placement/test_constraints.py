"""Where a service may land, and what its owner is warned of."""

from __future__ import annotations

from dataclasses import replace

import pytest

from components.compose import Mount, Placement, Service, StackSpec
from components.placement.constraints import Node, candidates
from components.placement.diagnostics import warnings
from components.placement.pipeline import Ingress

NODES = [
    Node(name="one", role="manager", labels={"shelf": "top"}, architecture="armv7l"),
    Node(name="two", role="worker", labels={"shelf": "low"}, architecture="aarch64"),
    Node(name="three", role="worker", architecture="aarch64"),
    Node(name="four", role="worker", availability="drain", architecture="aarch64"),
]


@pytest.mark.parametrize(
    ("constraints", "names"),
    [
        ([], ["one", "two", "three"]),
        (["node.role == manager"], ["one"]),
        (["node.role==worker"], ["two", "three"]),
        (["node.role != manager", "node.labels.shelf == LOW"], ["two"]),
        (["node.labels.shelf != top"], ["two", "three"]),
        (["node.labels.cloudlet.phone == three"], ["three"]),
        (["node.labels.cloudlet.arch == armv7l"], ["one"]),
        (["node.platform.arch == aarch64", "node.platform.os == linux"], ["two", "three"]),
        (["node.platform.os == windows"], []),
        (["node.role == nothing"], []),
        (["node.hostname == phone"], None),
        (["node.hostname == phone", "node.role == nothing"], []),
        (["Node.Labels.shelf == top"], ["one"]),
        (["node.Role == worker", "engine.labels.a == b"], None),
        (["node.rol != manager"], []),
    ],
)
def test_swarms_constraints_choose_among_the_phones(
    constraints: list[str], names: list[str] | None
) -> None:
    found = candidates(Placement(constraints=tuple(constraints)), NODES)
    assert (found and [node.name for node in found]) == (names if names != [] else [])


def test_an_architecture_that_is_not_known_yet_is_no_answer() -> None:
    constraint = Placement(constraints=("node.platform.arch == aarch64",))
    assert candidates(constraint, [Node(name="one", role="manager")]) is None


DATA = (Mount(type="volume", source="shop_data", target="/data"),)
TOP = Placement(constraints=("node.labels.shelf == top",))


def told(**changes: object) -> list[str]:
    service = Service(name="db", image="db", **changes)  # pyright: ignore[reportArgumentType]
    return warnings(StackSpec(name="shop", services={"db": service}), Ingress(), NODES)


def test_a_service_that_no_phone_takes_is_reported_before_it_is_waited_for() -> None:
    nowhere = Placement(constraints=("node.labels.gpu == true",))
    (line,) = told(placement=nowhere)
    assert "no phone meets the service's constraints (node.labels.gpu == true)" in line
    assert told(placement=nowhere, mode="global") == [line]
    assert told(placement=nowhere, replicas=0) == []


@pytest.mark.parametrize(
    ("constraint", "meant"),
    [
        ("node.labels.shelff == top", "node.labels.shelf == top"),
        ("node.label.shelf == top", "node.labels.shelf == top"),
        ("shelf == top", "node.labels.shelf == top"),
        ("node.rol == manager", "node.role == manager"),
        ("node.role == mangaer", "node.role == manager"),
        ("node.labels.cloudlet.phone == thre", "node.labels.cloudlet.phone == three"),
    ],
)
def test_a_constraint_that_no_phone_meets_may_be_misspelt(constraint: str, meant: str) -> None:
    (line,) = told(placement=Placement(constraints=(constraint,)))
    assert line.endswith(f"so the service will not run; did you mean {meant}?")


def test_drained_phones_are_the_reason_if_there_are_no_constraints() -> None:
    drained = [replace(node, availability="drain") for node in NODES]
    spec = StackSpec(name="shop", services={"db": Service(name="db", image="db")})
    (line,) = warnings(spec, Ingress(), drained)
    assert line.endswith("will not run; write availability: active for at least one phone")


def test_more_tasks_than_the_phones_may_run_are_a_warning() -> None:
    one_each = Placement(constraints=("node.role == worker",), max_replicas_per_node=1)
    assert told(placement=one_each, replicas=3) == []
    assert told(placement=one_each, replicas=4) == [
        "stacks.shop: services.db: with max_replicas_per_node: 1, only 3 of its 4 tasks can run; "
        "write replicas: 3, or a higher max_replicas_per_node"
    ]


@pytest.mark.parametrize("word", ["node.labels.shef != top", "node.labels.shef"])
def test_a_misspelt_label_that_changes_only_where_tasks_run_is_reported(word: str) -> None:
    def told_of(label: str) -> list[str]:
        written = word.replace("shef", label)
        excluded = Placement(constraints=(written,))
        return told(placement=excluded if "!=" in word else Placement(spread=(written,)))

    assert told_of("shef") == [
        f"stacks.shop: services.db: {word} has no effect, because no phone has this label or "
        f"value; did you mean {word.replace('shef', 'shelf')}?"
    ]
    assert told_of("shelf") == []
    assert told_of("gpu") == []


def replicas(*constraints: str) -> list[str]:
    """What the owner is told of two global services, one of which needs three phones."""
    everywhere = {"mode": "global", "placement": Placement(constraints=constraints)}
    services = {
        name: Service(name=name, image="db", **everywhere)  # pyright: ignore[reportArgumentType]
        for name in ("entry", "replicas")
    }
    return warnings(
        StackSpec(name="shop", services=services, phones_needed={"replicas": 3}), Ingress(), NODES
    )


@pytest.mark.parametrize(
    ("constraint", "told"),
    [
        (
            "node.labels.shelf == top",
            "needs 3 phones with the label shelf=top, but the lab has 1 (one); write labels: "
            '{shelf: "top"} for 2 more phones',
        ),
        (
            "node.labels.database == true",
            "needs 3 phones with the label database=true, but the lab has none; write labels: "
            '{database: "true"} for 3 more phones',
        ),
        (
            "node.labels.shlef == top",
            "needs 3 phones with the label shlef=top, but the lab has none; did you mean "
            "node.labels.shelf == top?",
        ),
        (
            "node.role == manager",
            "needs 3 phones that meet node.role == manager, but the lab has 1 (one); add 2 more "
            "phones",
        ),
    ],
)
def test_too_few_phones_for_a_service_are_one_warning(constraint: str, told: str) -> None:
    assert replicas(constraint) == [f"stacks.shop: services.replicas: {told}"]


@pytest.mark.parametrize("constraint", ["node.role == worker", "node.hostname == one"])
def test_a_service_with_enough_phones_is_no_warning_even_if_one_is_drained(constraint: str) -> None:
    assert replicas(constraint) == []
