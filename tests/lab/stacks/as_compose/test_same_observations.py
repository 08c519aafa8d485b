"""Small applications observe on the lab what they observe with the real ``docker compose up``."""

import itertools
import time

import pytest

from tests.lab.support import compose_runs, small_swarm
from tests.lab.support.harness import ROOT
from tests.lab.support.https import make_authority
from tests.lab.support.small_apps import ALL

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

NAMED = ("own-address", "like-next-js")
# Docker's default pools have addresses for 30 networks.
AT_ONCE = 20
ROLES = {"phone-1": "manager", "phone-2": "worker"}


@pytest.fixture(scope="module")
def with_compose(lab):
    """Before the lab's stacks run, because two cores do not carry the health checks of both."""
    small_swarm.configure(lab, ROLES, stacks={})
    compose_runs.push_checked_image()
    lab.up().ok()
    compose_runs.prepare(lab, ALL)
    names = iter(ALL)
    while batch := {name: ALL[name] for name in itertools.islice(names, AT_ONCE)}:
        compose_runs.compose_up(lab, batch)
        compose_runs.wait_for_lines(lab, "compose", batch, 150)
        made = "-q -f label=com.docker.compose.project"
        remove = (
            f"docker rm -f $(docker ps -a {made}); docker network rm $(docker network ls {made})"
        )
        lab.on("phone-1", remove)
    return compose_runs.seen(lab, "compose")


@pytest.fixture(scope="module")
def deployed(lab, with_compose):
    names = {name: f"{name}_web:3000" for name in NAMED}
    small_swarm.configure(lab, ROLES, stacks=compose_runs.prepare(lab, ALL), names=names)
    lab.lab_up()
    make_authority(lab)
    lab.seconds = 1200
    lab.up().ok()
    compose_runs.wait_for_lines(lab, "lab", ALL, 60)


@pytest.fixture(scope="module")
def on_lab(lab, deployed):
    # A service that runs again and again needs time to show it: Swarm waits 5 s before a restart.
    time.sleep(15)
    return compose_runs.seen(lab)


@pytest.mark.parametrize("name", ALL)
def test_an_application_observes_the_same_or_the_manual_has_the_difference(
    with_compose, on_lab, name
):
    app = ALL[name]
    assert with_compose.get(name) == app.sees
    assert on_lab.get(name) == (app.on_lab or app.sees)
    if app.on_lab:
        assert app.documented
        assert app.documented in (ROOT / "docs" / "reference" / "compose-files.md").read_text()


@pytest.mark.parametrize("name", NAMED)
def test_a_name_reaches_a_server_that_listens_at_its_host_name(lab, deployed, name):
    host = f"{name}-dev.local"
    assert (
        lab.on("phone-1", f"curl -ksS --resolve {host}:443:127.0.0.1 https://{host}/") == "hello\n"
    )


def test_a_refresh_finds_nothing_to_change(lab, deployed):
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
