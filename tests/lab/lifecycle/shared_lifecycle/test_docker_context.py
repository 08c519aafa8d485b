"""DOCKER_CONTEXT has no effect on a lab whose state is from a release that heeded it."""

import pytest

from tests.support.lab import released, small_swarm
from tests.support.lab.admins import listed, tasks
from tests.support.lab.spare_phones import FIRST as PHONE

pytestmark = pytest.mark.slow


def test_refresh_and_up_reach_the_phones_and_restart_nothing(spare, tmp_path):
    if reason := released.missing():
        pytest.skip(reason)
    file = spare.folder / "sleeper.yml"
    file.write_text("services: {one: {image: 'busybox:1', command: sleep 1d, init: true}}")
    stack = {"file": str(file)}
    small_swarm.configure(spare, {PHONE: "manager"}, stacks={"stays": stack, "goes": stack})
    with released.at_work(released.unpack(tmp_path / "code", released.THIRD)):
        spare.up().ok()
    before = tasks(spare, "stays_one")

    spare.environment["DOCKER_CONTEXT"] = "missing"
    assert "deleted" not in spare.pulumi("refresh", "--yes", "--skip-preview").ok().output
    small_swarm.configure(spare, {PHONE: "manager"}, stacks={"stays": stack})
    spare.up().ok()
    assert tasks(spare, "stays_one") == before
    assert listed(spare, "service") == {"stays_one"}
    spare.pulumi("preview", "--refresh", "--expect-no-changes").ok()
