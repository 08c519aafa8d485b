"""The manual's recipes for applications and their data work as they are written."""

import pytest

from tests.support.lab import built_images, recipes

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("removed_at_the_end")]


@pytest.mark.parametrize("page", recipes.PAGES["manual_apps"])
def test_a_page_works_from_a_fresh_lab(page, tmp_path):
    built_images.ensure_builder()
    with recipes.fresh_lab(tmp_path) as runner:
        for title, steps in recipes.of_page(page).items():
            print(title, flush=True)
            runner.follow(title, steps)
            if title == "Choose where a service runs":
                ask = "docker service ps -f desired-state=running --format '{{.Node}}'"
                nodes = runner.lab.on("phone-1", f"{ask} go_coffee_kitchen")
                assert set(nodes.split()) == {"phone-4"}
