"""The plan of an upgrade names cloudlet's own programs that restart."""

import pytest

from cloudlet.operations.plan import lab_wide
from cloudlet.operations.plan.events import PreviewStep
from cloudlet.operations.plan.model import Effect, PlanAction


@pytest.mark.parametrize(("type_", "key"), [("Registry", "version"), ("Failover", "scripts")])
@pytest.mark.parametrize("before", [None, "old", "new"])
def test_a_new_program_is_named_even_if_the_phones_change_too(type_, key, before):
    step = PreviewStep(
        type=type_,
        name=type_.lower(),
        parent=("", ""),
        action=PlanAction.CHANGE,
        is_custom=True,
        old={key: before},
        new={key: "new"},
        outputs={},
        changed_inputs=frozenset(),
    )
    named = [(it.name, *it.effects) for it in lab_wide.settings([step], phones_change=True)]
    assert named == ([] if before == "new" else [(step.name, Effect.PROGRAM_RESTART)])


def backup_step(phone, **new):
    places = [f"phone-{it} sftp://cloudlet-copies@10.0.0.{it}:22/volumes" for it in (2, 3, 1)]
    old = {"every": 60, "copies": 2, "places": places, "scripts": "old"}
    return PreviewStep(
        type="Copies",
        name=f"{phone}-copies",
        parent=("", ""),
        action=PlanAction.CHANGE,
        is_custom=True,
        old=old,
        new=old | new,
        outputs={},
        changed_inputs=frozenset(),
    )


@pytest.mark.parametrize("scripts", ["old", "new"], ids=["an edit", "an upgrade"])
def test_the_plan_names_the_phones_whose_volumes_get_fewer_backups(scripts):
    counts = {"phone-1": 1, "phone-2": 0, "phone-3": 1}
    steps = [backup_step(it, copies=counts[it], targets=1, scripts=scripts) for it in counts]
    (item,) = lab_wide.settings(steps, phones_change=False)
    assert [it.partition(";")[0] for it in item.remarks[-2:]] == [
        "volumes on phone-2 get NO backups",
        "volumes on phone-1, phone-3 get fewer copies, 1 instead of 2",
    ]


def test_a_new_volume_is_no_change_of_the_backup_settings():
    steps = [backup_step("phone-1", declared=["a a"])]
    assert not [*lab_wide.settings(steps, phones_change=False)]
