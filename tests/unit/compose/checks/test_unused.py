"""A variable that no compose file names."""

from __future__ import annotations

import pytest

from components.compose import misspelt_secrets, unused_variables

FILE = "services: {web: {image: web, environment: [TOKEN], deploy: {replicas: ${REPLICAS:-2}}}}"


@pytest.mark.parametrize("name", ["REPLICAS", "TOKEN"])
def test_what_the_file_names_is_used(name: str) -> None:
    assert unused_variables("shop", [FILE], [name]) == []


def test_what_it_does_not_is_reported_with_what_may_be_meant() -> None:
    assert unused_variables("shop", ["services:", FILE], ["REPLICA", "COLOUR"]) == [
        "stacks.shop.variables.REPLICA: the compose file has none; did you mean REPLICAS?",
        "stacks.shop.variables.COLOUR: the compose file has none; remove it",
    ]


@pytest.mark.parametrize(
    "source", ["environment: ALERTS_TO", 'x-cloudlet-environment: "ALERTS_TO"']
)
def test_a_variable_that_only_a_secret_names_may_be_meant(source: str) -> None:
    text = f"secrets: {{to: {{{source}}}}}"
    assert unused_variables("shop", [text], ["ALERT_TO"]) == [
        "stacks.shop.variables.ALERT_TO: the compose file has none; did you mean ALERTS_TO?"
    ]
    assert misspelt_secrets(["ALERT_TO"], [(text, ["ALERT_TO"])]) == [
        "secrets.ALERT_TO: no compose file uses it; did you mean ALERTS_TO?"
    ]


def test_a_secret_for_something_else_gets_no_warning() -> None:
    both = ["REPLICAS", "REPLICAS_OLD"]
    assert misspelt_secrets(both, [(FILE, both)]) == []
    assert misspelt_secrets(["AWS_ACCESS_KEY_ID"], [(FILE, [])]) == []


def test_what_an_env_file_may_name_gets_no_warning() -> None:
    assert unused_variables("shop", [FILE, "env_file: web.env"], ["COLOUR"]) == []
