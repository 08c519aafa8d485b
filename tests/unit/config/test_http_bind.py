"""Only a stack's own plain variable opens its pages, and each mistake with it gets one answer."""

import json
from unittest.mock import Mock

import pulumi
import pytest

from cloudlet.operations.configuration import lab_secrets
from cloudlet.operations.errors import OperationError
from components import Phone, Stack, Swarm, config
from components.config.problems import ConfigError
from tests.support.recorder import run

NAME = "CLOUDLET_HTTP_BIND"
PLACE = f"write it under the stack's variables, as in variables: {{{NAME}: 0.0.0.0}}"
VALUE = "write 0.0.0.0 to open the stack's pages, or remove the variable"
WRONG = [True, 1, "localhost", "192.168.8.11"]


@pytest.fixture
def file(tmp_path):
    (tmp_path / "app.yml").write_text("services: {web: {image: web}}")
    return tmp_path / "app.yml"


def load(file, variables=(), **settings):
    values = {
        "phones": {"one": {"address": "10.0.0.1", "role": "manager"}},
        "ssh": {"user": "cloudlet", "privateKeyFile": "no/key"},
        "stacks": {"app": {"file": file.name, "variables": dict(variables)}},
    } | settings
    texts = {
        key: value if isinstance(value, str) else json.dumps(value) for key, value in values.items()
    }
    return config.load(texts, root=file.parent, encrypted={"secrets", "stackSecrets"})


def only_error(file, **settings):
    with pytest.raises(ConfigError) as raised:
        load(file, **settings)
    (problem,) = raised.value.problems
    return problem


def own_program(file, **keywords):
    def program():
        swarm = Swarm("swarm", managers=[Phone("one", address="10.0.0.1")])
        Stack("app", swarm=swarm, file=file, **keywords)

    run(program)


@pytest.mark.parametrize(
    "settings",
    [
        {NAME: "0.0.0.0"},
        {"secrets": {NAME: "0.0.0.0"}},
        {"stackSecrets": {"app": {NAME: "0.0.0.0"}}},
    ],
)
def test_elsewhere_in_a_labs_file_it_is_sent_to_the_stacks_variables(file, settings):
    assert only_error(file, **settings).endswith(PLACE)


@pytest.mark.parametrize("name", [NAME, f"secrets.{NAME}", f"app.{NAME}"])
def test_the_command_secret_refuses_it_before_it_asks_for_a_value(file, name):
    with pytest.raises(OperationError, match=PLACE):
        lab_secrets.store(Mock(file=file), name)


def test_an_own_program_cannot_give_it_as_a_secret(file):
    with pytest.raises(pulumi.RunError, match=rf"secrets\.{NAME}.*under the stack's variables"):
        own_program(file, secrets={NAME: "0.0.0.0"})


@pytest.mark.parametrize("value", WRONG)
def test_a_wrong_value_in_a_labs_file_gets_one_error(file, value):
    assert only_error(file, variables={NAME: value}) == f"stacks.app.variables.{NAME}: {VALUE}"


@pytest.mark.parametrize("value", WRONG)
def test_a_wrong_value_in_an_own_program_gets_the_same_error(file, value):
    with pytest.raises(pulumi.RunError, match=rf"variables\.{NAME}: {VALUE}"):
        own_program(file, variables={NAME: value})


@pytest.mark.parametrize("value", ["0.0.0.0", "127.0.0.1"])
def test_open_and_closed_are_valid(file, value):
    assert load(file, {NAME: value}).stacks["app"].variables == {NAME: value}
