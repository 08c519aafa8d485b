"""pyright checks the providers against their TypedDicts. This checks the TypedDicts against what
the program sends, and against a state of the first release."""

import importlib
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import NotRequired, get_origin, get_type_hints, is_typeddict

import pytest

from cloudlet.operations.backup import archive
from tests.unit.state.test_stored_names import NOT_MADE_ANY_MORE, PROVIDERS

ROOT = Path(__file__).parents[3]
PREFIX = "pulumi-python:dynamic/cloudlet:"
CLASSES = {
    noun: getattr(importlib.import_module(f"components.{module}"), name)
    for (module, name), noun in PROVIDERS.items()
    if noun not in NOT_MADE_ANY_MORE
}
PRINT_INPUTS = """
import json
from tests.support import garden_program
garden_program._deciding = lambda made: sorted(made.inputs)
print(json.dumps(garden_program.registered()))
"""


def types(noun, *arguments):
    """The TypedDicts that the provider's methods have for these ``method.argument``."""
    for method, argument in (each.split(".") for each in arguments):
        function = vars(CLASSES[noun]).get(method)
        hint = function and get_type_hints(function).get(argument)
        if is_typeddict(hint):
            yield hint


def required(typed):
    # With postponed annotations, __required_keys__ knows `total`, but not NotRequired.
    hints = get_type_hints(typed, include_extras=True)
    return {key for key in typed.__required_keys__ if get_origin(hints[key]) is not NotRequired}


def missing(resources, *arguments):
    checked = [
        (noun, required(typed) - {*keys})
        for kind, keys in resources
        if (noun := kind.removeprefix(PREFIX)) in CLASSES
        for typed in types(noun, *arguments)
    ]
    assert len({noun for noun, _ in checked}) >= 4
    return sorted({(noun, key) for noun, keys in checked for key in keys})


@pytest.mark.integration
def test_the_program_sends_every_required_input():
    environment = {**os.environ, "PYTHONPATH": "."}
    printed = subprocess.check_output(
        [sys.executable, "-c", PRINT_INPUTS], cwd=ROOT, env=environment
    )
    sent = [(name.split()[0], keys) for name, keys in json.loads(printed).items()]
    # The mocks do not call `check`, which adds these.
    assert missing(sent, "create.props") == [("RollCall", "revision"), ("Rollout", "spec_digest")]


def test_the_first_release_stored_every_required_output():
    file = ROOT / "tests/upgrade/recorded/backup.tar.gz.age"
    state = archive.read(file, lambda: "drawer-of-old-phones").state
    stored = [(each["type"], each.get("outputs", {})) for each in state["deployment"]["resources"]]
    # The roll call has one type for inputs and outputs, and reads only `phones` of the outputs.
    unread = [("RollCall", "keepers"), ("RollCall", "revision")]
    assert missing(stored, "read.props", "update._olds", "delete._props", "diff._olds") == unread
