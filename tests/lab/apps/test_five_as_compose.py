"""Five applications observe on the lab what they observe with the real ``docker compose up``."""

import composekit
import pytest
from small_apps import QUICK

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]


def test_applications_observe_the_same_as_with_compose(lab):
    lab.configure(stacks=composekit.prepare(lab, QUICK))
    lab.up().ok()
    composekit.compose_up(lab, QUICK)
    for side in ("compose", "lab"):
        composekit.wait_for_lines(lab, side, QUICK, 60)
    assert composekit.seen(lab, "compose") == {name: app.sees for name, app in QUICK.items()}
    assert composekit.seen(lab) == composekit.seen(lab, "compose")
