"""A phone dies, and its service comes back with its data on the standby. The timers are short."""

import datakit
import standbykit
import swarmkit
from labkit import PHONES, wait_for
from standbykit import await_standby, pair, read

LOG = f"{standbykit.VOLUMES}/app_data/_data/log"


def test_the_standby_takes_over_and_the_old_home_sets_its_writes_aside(lab):
    lab.environment["CLOUDLET_FAILOVER_TICK"] = "3"
    datakit.configure(lab, {"db": datakit.writer("data", init=True)}, swarmkit.USUAL)
    stacks = lab.value("stacks")
    stacks["app"] |= {"failover": True, "failoverSize": "200m"}
    swarmkit.configure(lab, stacks=stacks)
    lab.up().ok()
    old = await_standby(lab, stack="app")
    sent = "cat /run/cloudlet-failover/app/store/snapshots/*/app_data/_data/log"
    assert wait_for(lambda: read(lab, old.standby, sent), 60), standbykit.logs(lab, "app")
    before = datakit.writers(lab, old.home, "app_data")

    def new_writers():
        return set(read(lab, old.standby, f"cat {LOG}").split()) - set(before)

    with standbykit.power_cut(old.home):
        assert wait_for(new_writers, standbykit.BACK_SECONDS), standbykit.logs(lab, "app")
    assert datakit.writers(lab, old.standby, "app_data")[0] == before[0]
    assert wait_for(lambda: standbykit.set_aside(lab, old.home), 120), standbykit.logs(lab, "app")
    assert pair(lab, "app").home == old.standby
    assert [it for it in PHONES if read(lab, it, "docker ps -q -f name=app_db")] == [old.standby]
