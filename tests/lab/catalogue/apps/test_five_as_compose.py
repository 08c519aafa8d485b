"""Five applications observe on the lab what they observe with the real ``docker compose up``."""

import pytest

from tests.lab.support import compose_runs
from tests.lab.support.small_apps import QUICK

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]


def test_applications_observe_the_same_as_with_compose(lab):
    lab.configure(stacks=compose_runs.prepare(lab, QUICK))
    lab.up().ok()
    compose_runs.compose_up(lab, QUICK)
    for side in ("compose", "lab"):
        compose_runs.wait_for_lines(lab, side, QUICK, 60)
    assert compose_runs.seen(lab, "compose") == {name: app.sees for name, app in QUICK.items()}
    assert compose_runs.seen(lab) == compose_runs.seen(lab, "compose")
