"""The manual's recipes for phones work as they are written."""

import pytest

from tests.support.lab import recipes

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("removed_at_the_end")]


@pytest.mark.parametrize("page", recipes.PAGES["manual_phones"])
def test_a_page_works_from_a_fresh_lab(page, tmp_path):
    recipes.follow_page(page, tmp_path)
