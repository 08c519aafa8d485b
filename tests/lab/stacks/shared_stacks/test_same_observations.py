"""Small applications observe on the lab what they observe with the real ``docker compose up``."""

import pytest

from tests.support.lab import compose_apps, compose_runs
from tests.support.lab.harness import ROOT
from tests.support.lab.https import make_authority
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.small_apps import ALL, QUICK

pytestmark = pytest.mark.slow

# test_rollout.py has the others.
APPS = {name: app for name, app in ALL.items() if name not in QUICK}
NAMED = ("own-address", "like-next-js")


@pytest.fixture(scope="class")
def with_compose(lab, own_stack):
    """What the applications observe with Compose, which runs while `up` deploys them."""
    compose_runs.push_checked_image()
    compose_apps.add(own_stack, APPS)
    change_settings(lab, names={name: f"{own_stack.name}-{name}_web:3000" for name in NAMED})
    # For the proxy's image.
    lab.lab_up()
    make_authority(lab)
    lab.seconds = 1200
    with compose_apps.with_compose(lab, APPS, slow=["two-minutes"]) as observed:
        lab.up().ok()
    return observed.result()


@pytest.fixture(scope="class")
def on_lab(lab, with_compose):
    """`up` has waited two minutes for one application, so a needless restart has shown by now."""
    compose_runs.wait_for_lines(lab, "lab", APPS, 60)
    return compose_runs.seen(lab)


class TestApplicationsAsWithCompose:
    def test_a_refresh_finds_nothing_to_change(self, lab, with_compose):
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    @pytest.mark.parametrize("name", APPS)
    def test_an_application_observes_the_same_or_the_manual_has_the_difference(
        self, with_compose, on_lab, name
    ):
        app = APPS[name]
        assert with_compose.get(name) == app.sees
        assert on_lab.get(name) == (app.on_lab or app.sees)
        if app.on_lab:
            assert app.documented
            assert app.documented in (ROOT / "docs" / "reference" / "compose-files.md").read_text()

    @pytest.mark.parametrize("name", NAMED)
    def test_a_name_reaches_a_server_that_listens_at_its_host_name(self, lab, on_lab, name):
        host = f"{name}-dev.local"
        get = f"curl -ksS --resolve {host}:443:127.0.0.1 https://{host}/"
        assert lab.on("phone-1", get) == "hello\n"
