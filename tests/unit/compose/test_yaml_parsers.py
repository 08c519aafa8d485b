"""A compose file means the same whether libyaml or PyYAML's own parser reads it."""

import re
from unittest.mock import patch

from hypothesis import example, given, settings
from hypothesis import strategies as st

from components.compose import ComposeError, yaml_text

PIECES = [*"a1:,[]{}#-?!|>'\" \\\t\n\xa0\ufeff", ": ", "- ", "\n  ", "\r\n", "&x ", "*x", "yes"]


def result(text):
    try:
        return repr(yaml_text.parse(text, source="shop.yml"))
    except ComposeError as error:
        return error.problems


@settings(deadline=None, derandomize=True, database=None)
@given(st.lists(st.sampled_from(PIECES), max_size=6).map("".join))
@example("[yes, 22:22, 010, 1e3, ~, 2020-01-01]")
@example("!")
@example("[a?]")
@example("|#")
@example("|\t")
@example("\n\ufeff")
@example("\n\xa0a: 1")
def test_both_parsers_give_the_same_value_or_error(value):
    with patch.object(yaml_text, "_NOT_FOR_LIBYAML", re.compile("")):
        expected = result(f"key: {value}")
    assert result(f"key: {value}") == expected
