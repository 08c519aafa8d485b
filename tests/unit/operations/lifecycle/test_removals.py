"""The questions before `up` and `down` remove something."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from cloudlet.cli import questions
from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import removals, take_over
from cloudlet.operations.plan.model import Item, ItemKind, Plan, PlanAction
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.services import foreign_lookup
from components.state.saved_state import resources_in

OURS = "pulumi-python:dynamic/cloudlet:"


def component(noun: str, name: str) -> dict[str, Any]:
    return {"type": f"cloudlet:index:{noun}", "urn": f"urn::{name}"}


def state(*cleanup: str) -> dict[str, Any]:
    resources = [
        *(component("Phone", name) for name in ("p1", "p2")),
        *(
            {
                "type": f"{OURS}Contact",
                "urn": f"::{name}-contact",
                "outputs": {"cleanup": [*cleanup]},
            }
            for name in ("p1", "p2")
        ),
        *(component("Stack", name) for name in ("shop", "my-shop")),
        {"type": f"{OURS}Rollout", "id": "shop_web", "parent": "urn::shop"},
        {"type": f"{OURS}Rollout", "id": "my-shop_db", "parent": "urn::my-shop"},
    ]
    return {"deployment": {"resources": resources}}


def test_down_names_all_that_goes_and_that_the_data_stays() -> None:
    assert removals.removed_by_down("school", resources_in(state())).splitlines() == [
        "This removes the whole lab school:",
        "- the stack my-shop: my-shop_db",
        "- the stack shop: shop_web",
        "- the phones p1, p2",
        "Volumes stay on the phones, with their data.",
    ]


def test_up_asks_before_it_removes_only_a_stack() -> None:
    plan = Plan(
        lab="school", items=(Item(kind=ItemKind.STACK, name="shop", action=PlanAction.REMOVE),)
    )
    assert "- the stack shop: shop_web\nVolumes stay" in removals.removed_by_up(
        resources_in(state("volumes")), plan
    )


def test_down_warns_of_stacks_that_no_up_brings_back() -> None:
    assert removals.foreign_stacks(["wiki"])[1:] == ["- wiki"]
    assert not removals.foreign_stacks([])


def test_volumes_that_go_with_a_phone_are_named(tmp_path, monkeypatch) -> None:
    (tmp_path / "Pulumi.yaml").write_text("name: cloudlet\n")
    settings = "config:\n  cloudlet:ssh: {}\n  cloudlet:cleanup: [volumes]\n"
    (tmp_path / "Pulumi.school.yaml").write_text(settings)
    monkeypatch.chdir(tmp_path)
    phones = {"p1": PlanAction.CHANGE, "p2": PlanAction.REMOVE}
    items = tuple(Item(kind=ItemKind.PHONE, name=name, action=it) for name, it in phones.items())
    plan = Plan(lab="school", items=items)
    assert removals.removed_by_up(resources_in(state("volumes")), plan).splitlines()[1:] == [
        "- the phone p2",
        "- all volumes on p2, with their data (cloudlet:cleanup)",
    ]


@pytest.mark.parametrize(
    ("phones", "stacks", "previews"),
    [
        ("{p1: {}, p2: {}, p3: {}}", "{shop: {}, my-shop: {}}", 0),
        ("{p1: {}}", "{shop: {}, my-shop: {}}", 1),
        ("{p1: {}, p2: {}}", "{shop: {}}", 1),
        ("{secure: abc}", "7", 1),
    ],
)
def test_only_a_possible_removal_starts_pulumi_before_up(
    tmp_path, monkeypatch, phones, stacks, previews
):
    file = tmp_path / "Pulumi.school.yaml"
    file.write_text(f"config:\n  cloudlet:phones: {phones}\n  cloudlet:stacks: {stacks}\n")
    preview = Mock(return_value=(Plan(lab="school"), 0))
    monkeypatch.setattr("cloudlet.operations.plan.preview.run", preview)
    monkeypatch.setattr(PulumiStack, "read_state", lambda _: state())
    monkeypatch.setattr(PulumiStack, "_call", lambda *words: pytest.fail(f"started {words}"))
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    questions.before_up(PulumiStack(name="school", config_file=file), yes=False)
    assert preview.call_count == previews


def test_a_stack_that_the_program_adds_by_itself_is_no_reason_to_ask() -> None:
    assert removals.removed_by_up(state(), Plan(lab="school")) == ""


@pytest.mark.parametrize(
    ("lab", "terminal", "yes", "asks"),
    [
        ("school", True, False, True),
        ("school", True, True, False),
        ("school", False, False, False),
        ("dev", True, False, False),
    ],
)
def test_only_a_person_with_real_phones_is_asked(
    lab: str, terminal: bool, yes: bool, asks: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.stdin.isatty", lambda: terminal)
    monkeypatch.setattr("builtins.input", lambda _: "no")
    monkeypatch.setattr(take_over, "refuse_old", lambda _: None)
    monkeypatch.setattr(foreign_lookup, "stacks", lambda _: [])
    stack: Any = SimpleNamespace(name=lab, resources=list, read_state=state)
    try:
        questions.before_down(stack, yes=yes)
    except OperationError:
        assert asks
    else:
        assert not asks
