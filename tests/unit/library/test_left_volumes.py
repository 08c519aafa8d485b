"""A plain `pulumi preview` names each volume that a change leaves behind."""

import asyncio
from contextlib import suppress

import pulumi
import pytest
from pulumi.runtime.stack import run_pulumi_func

from components.dynamic import program_state
from components.project import run_options
from tests.support.recorder import run
from tests.unit.library.test_keywords import DATABASE, folder, stack, swarm  # noqa: F401

LEFT = ["the volume shop_data is no longer used; its data stays on one"]
VOLUMES = "pulumi-python:dynamic/cloudlet:Volumes"


@pytest.fixture
def preview(monkeypatch):
    """Returns the warnings of a program, in whose last `up` the stack shop had a volume."""
    warnings = []
    monkeypatch.setattr(pulumi, "warn", lambda text, *_, **__: warnings.append(text))

    def reader():
        program = f"{pulumi.get_stack()}::{pulumi.get_project()}"
        saved = {
            "urn": f"urn:pulumi:{program}::{VOLUMES}::swarm-volumes",
            "type": VOLUMES,
            "inputs": {"groups": [{"stack": "shop", "volumes": {"shop_data": {}}}]},
            "outputs": {"homes": {"shop_data": ["one"], "long_gone": ["one"]}},
        }
        return lambda: [saved]

    def warnings_of(program, run=run):
        run(program, preview=True)
        return [text for text in warnings if "no longer used" in text]

    monkeypatch.setattr(program_state, "reader", reader)
    return warnings_of


def test_a_renamed_stack_leaves_its_volume_behind(preview):
    assert preview(lambda: stack(DATABASE, "store")) == LEFT


def test_the_last_volume_of_a_swarm_is_named_too(preview):
    assert preview(swarm) == LEFT


@pytest.mark.parametrize("mode", ["replicated", "global"])
def test_a_volume_that_a_service_still_mounts_is_not_named(preview, mode):
    text = DATABASE.replace("image: db", f"image: db, deploy: {{mode: {mode}}}")
    assert preview(lambda: stack(text, "shop")) == []


def test_a_stack_with_a_mistake_does_not_count_as_removed(preview):
    def program():
        with pytest.raises(pulumi.RunError):
            stack("services: [", "shop")

    assert preview(program) == []


def test_cloudlets_own_plan_gets_no_second_line(preview, monkeypatch):
    monkeypatch.setenv(run_options.VARIABLE, '{"for_plan": true}')
    assert preview(swarm) == []


@pytest.mark.parametrize(("statement", "expected"), [(int, LEFT), (lambda: {}["typo"], [])])
def test_a_program_that_fails_before_its_stack_has_not_removed_it(preview, statement, expected):
    def program():
        swarm()
        statement()

    async def launch():
        with suppress(KeyError):
            await run_pulumi_func(program)

    def as_pulumi_runs_it(_program, **options):
        run(tuple, **options)
        asyncio.get_event_loop().run_until_complete(launch())

    assert preview(program, as_pulumi_runs_it) == expected
