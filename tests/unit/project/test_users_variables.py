"""A test has the same result, whichever variables of the manual the user's shell has."""

import re

from tests.conftest import COMPUTERS_VARIABLES, TESTS, USERS_VARIABLES


def test_each_variable_of_the_manual_is_kept_from_the_tests():
    page = (TESTS.parent / "docs/reference/settings.md").read_text("utf-8")
    table = page.partition("\n## Environment variables\n")[2].partition("\n## ")[0]
    cells = " ".join(re.findall(r"^\| (`.*?) \|", table, re.MULTILINE))
    assert {*re.findall(r"`(\w+)`", cells)} == {*USERS_VARIABLES, *COMPUTERS_VARIABLES}
