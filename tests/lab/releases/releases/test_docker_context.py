"""DOCKER_CONTEXT has no effect on a lab whose state is from a release that heeded it."""

import pytest

from tests.lab.support import released, small_swarm
from tests.lab.support.deployments import tasks_of

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]


def test_refresh_and_up_reach_the_phones_and_restart_nothing(lab, tmp_path):
    if reason := released.missing():
        pytest.skip(reason)
    file = lab.folder / "sleeper.yml"
    file.write_text("services: {one: {image: 'busybox:1', command: sleep 1d, init: true}}")
    stack = {"file": str(file)}
    small_swarm.configure(lab, {"phone-1": "manager"}, stacks={"stays": stack, "goes": stack})
    with released.at_work(released.unpack(tmp_path / "code", released.THIRD)):
        lab.up().ok()
    before = tasks_of(lab, "stays_one")

    lab.environment["DOCKER_CONTEXT"] = "missing"
    assert "deleted" not in lab.pulumi("refresh", "--yes", "--skip-preview").ok().output
    small_swarm.configure(lab, {"phone-1": "manager"}, stacks={"stays": stack})
    lab.up().ok()
    assert tasks_of(lab, "stays_one") == before
    assert lab.on("phone-1", "docker service ls --format '{{.Name}}'").split() == ["stays_one"]
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
