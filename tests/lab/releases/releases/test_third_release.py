"""A lab of the third release, whose steps were dynamic resources, under today's code."""

import pytest

from tests.lab.support import released
from tests.lab.support.asking import changed
from tests.lab.support.upgraded_page import configure, containers

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]


def test_steps_become_commands_and_their_deletion_undoes_nothing(lab, tmp_path):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path / "code", released.THIRD)
    configure(lab, "phone-1")
    with released.at_work(code):
        lab.up().ok()
    before = containers(lab, "phone-1")
    planned = changed(lab.pulumi("preview").ok())
    assert {"phone-1-engine", "phone-1-network", "phone-1-wifi"} <= planned
    lab.up().ok()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert containers(lab, "phone-1") == before
    lab.destroy().ok()
    assert lab.on("phone-1", "ls -d /run/cloudlet-steps /var/lib/cloudlet 2>&- || true") == ""
