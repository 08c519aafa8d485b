"""After a wifi drop, no kind of service has two tasks on its data."""

import time

import pytest

from tests.lab.support import small_swarm, volume_data
from tests.lab.support.deployments import say_that_ip_vs_is_there
from tests.lab.support.harness import KINDS, PHONES, wait_for
from tests.lab.support.volume_data import writer, writers

pytestmark = pytest.mark.slow

PHONE = "phone-4"
THERE = {"placement": {"constraints": [f"node.labels.cloudlet.phone == {PHONE}"]}}
SLOW = {"stop_grace_period": "20s", "deploy": THERE}
GUARDED = {
    "plain": writer("plain", **SLOW),
    "folder": writer("/srv", **SLOW),
    "global": writer("global", **SLOW | {"deploy": THERE | {"mode": "global"}}),
    "host": writer("host", **SLOW, networks=["phone"]),
    "internal": writer("internal", **SLOW, networks=["closed"]),
}
OFF = writer("off", **SLOW | {"deploy": THERE | {"labels": {"cloudlet.one-writer": "false"}}})
JOB = writer("job", command=["touch", "/data/done"], deploy={"mode": "replicated-job"})
NETWORKS = {"phone": {"external": True, "name": "host"}, "closed": {"internal": True}}


def elect_a_new_leader(lab):
    def leader():
        ask = "docker node inspect -f '{{.ManagerStatus.Leader}}' self || true"
        return next((one for one in PHONES[:3] if lab.on(one, ask).strip() == "true"), "")

    old = leader()
    lab.lab("kill", old).ok()
    # Longer than an election.
    time.sleep(25)
    lab.lab("start", old).ok()
    assert wait_for(lambda: leader() not in ("", old), small_swarm.MISSED_SECONDS)


@pytest.mark.parametrize(("routing", "kind"), [("host", ""), ("mesh", ""), ("mesh", ",docker-29")])
def test_the_new_task_waits_for_the_old_one_unless_the_guard_is_off(lab, routing, kind):
    for phone in PHONES if kind else ():
        lab.lab("replace", phone, "--kind", KINDS[phone] + kind).ok()
    say_that_ip_vs_is_there(lab)
    services = GUARDED | {"off": OFF, "job": JOB}
    if routing == "mesh":
        services["plain"] = services["plain"] | {"ports": ["8000:80"]}
    volume_data.configure(lab, services, small_swarm.USUAL, NETWORKS, routing=routing)
    data = ["/srv" if name == "folder" else f"app_{name}" for name in GUARDED]

    def logs():
        return {each: writers(lab, PHONE, each) for each in data}

    try:
        lab.up().ok()
        for tasks, meanwhile in ((2, lambda: None), (3, lambda: elect_a_new_leader(lab))):
            volume_data.drop_wifi(lab, PHONE, meanwhile)
            assert wait_for(
                lambda n=tasks: all(len({*log}) >= n for log in logs().values()), 120
            ), logs()
        assert {name: log for name, log in logs().items() if len(log) != len({*log})} == {}
        unguarded = writers(lab, PHONE, "app_off")
        assert len(unguarded) > len({*unguarded})
    finally:
        lab.destroy().ok()
        lab.lab_up("--blank")
