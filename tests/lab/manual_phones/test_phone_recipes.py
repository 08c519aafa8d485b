"""The manual's recipes for phones work as they are written."""

import pytest
import recipes

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("removed_at_the_end")]


@pytest.mark.parametrize("page", recipes.PAGES["manual_phones"])
def test_a_page_works_from_a_fresh_lab(page, tmp_path):
    with recipes.fresh_lab(tmp_path) as runner:
        for title, steps in recipes.of_page(page).items():
            print(title, flush=True)
            runner.follow(title, steps)
