"""A phone dies, and its service comes back with its data on the standby. The timers are short."""

import pytest

from tests.support.lab import protected_stack, small_swarm, volume_data
from tests.support.lab.protected_stack import await_standby, pair, poll, read

pytestmark = [pytest.mark.ci, pytest.mark.phones(3)]

LOG = f"{protected_stack.VOLUMES}/app_data/_data/log"
# It syncs as a database does. Otherwise the power cut may take all writes since the last snapshot,
# and the old home has none to set aside.
WRITE = "while :; do echo $$TASK >>/data/log; sync /data/log; sleep 0.2; done"


def test_the_standby_takes_over_and_the_old_writes_stay_until_the_owner_deletes_them(lab):
    lab.environment["CLOUDLET_FAILOVER_TICK"] = "3"
    roles = dict.fromkeys(lab.phones, "manager")
    writer = volume_data.writer("data", init=True, command=["sh", "-c", WRITE])
    volume_data.configure(lab, {"db": writer}, roles)
    stacks = lab.value("stacks")
    stacks["app"] |= {"failover": True, "failoverSize": "200m"}
    small_swarm.configure(lab, roles, stacks=stacks)
    lab.up().ok()
    old = await_standby(lab, stack="app")
    sent = "cat /run/cloudlet-failover/app/store/snapshots/*/app_data/_data/log"
    assert poll(lambda: read(lab, old.standby, sent), 60), protected_stack.logs(lab, "app")
    before = volume_data.writers(lab, old.home, "app_data")

    def new_writers():
        return set(read(lab, old.standby, f"cat {LOG}").split()) - set(before)

    with protected_stack.power_cut(old.home):
        assert poll(new_writers, protected_stack.BACK_SECONDS), protected_stack.logs(lab, "app")
    assert volume_data.writers(lab, old.standby, "app_data")[0] == before[0]
    assert poll(lambda: protected_stack.set_aside(lab, old.home), 120), protected_stack.logs(
        lab, "app"
    )
    assert pair(lab, "app").home == old.standby
    assert [it for it in roles if read(lab, it, "docker ps -q -f name=app_db")] == [old.standby]

    (name,) = protected_stack.set_aside(lab, old.home)
    rows = [line.split()[:2] for line in lab.operations("volumes").ok().output.splitlines()]
    assert ["app_data", old.standby] in rows
    assert [name, old.home] in rows
    assert lab.operations("delete-volume", "app_data", "--yes").status
    lab.operations("delete-volume", name, "--yes").ok()
    assert protected_stack.set_aside(lab, old.home) == []
    assert read(lab, old.standby, f"cat {LOG}")
