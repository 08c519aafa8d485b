"""A key without a value needs no space after its colon."""

import pytest

from components.compose import ComposeError
from components.compose.yaml_text import parse, parse_documents


@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_a_key_in_braces_may_end_at_its_colon(end):
    text = f"a: 'ä {{x:}}'{end}b: {{ö: 1, data:, more:}} # {{y:}}{end}c: {{data:}}"
    value = {"a": "ä {x:}", "b": {"ö": 1, "data": None, "more": None}, "c": {"data": None}}
    assert parse(text, source="a.yml") == value
    assert parse_documents(text, source="a.yml")[0].value == value


@pytest.mark.parametrize("text", ["a: [echo, b:]", "a: {b:[c]}", "a: {b:{c: 1}}", "a: {b: c:}"])
def test_a_colon_that_may_belong_to_a_value_is_an_error(text):
    with pytest.raises(ComposeError, match="not valid YAML"):
        parse(text, source="a.yml")
