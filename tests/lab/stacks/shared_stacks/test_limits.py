"""The kernel keeps a service within its stack's `limits`, and `ps` shows what the service uses."""

import json
import re

import pytest
import yaml

from cloudlet.simulator.faults import Faults
from tests.support.lab.harness import NAME

pytestmark = pytest.mark.slow

MB = 1024 * 1024
LIMITS = {"memory": "64m", "cpus": 0.1, "pids": 20}
PHONES = {"plain": "phone-1", "own": "phone-2"}


def service(name, **deploy):
    place = {"constraints": [f"node.labels.cloudlet.phone == {PHONES[name]}"]}
    return {
        "image": "busybox:1",
        "command": ["sleep", "86400"],
        "init": True,
        "stop_grace_period": "1s",
        "deploy": {"placement": place, **deploy},
    }


@pytest.fixture(scope="class", autouse=True)
def limited(lab, own_stack):
    own = service("own", resources={"limits": {"memory": "200M", "cpus": "1"}})
    text = yaml.safe_dump({"services": {"plain": service("plain"), "own": own}})
    own_stack.write(text, limits=LIMITS)
    lab.up().ok()


def inside(lab, name, script):
    container = f"$(docker ps -q --filter name=_{name})"
    return lab.on(PHONES[name], f"docker exec {container} sh -c '{script}' 2>&1 || true")


def tasks(lab):
    services = json.loads(lab.operations("ps", "--json").ok().output)
    return {it["name"].partition("_")[2]: it["tasks"][0] for it in services}


class TestLimits:
    def test_the_kernel_ends_a_process_over_the_limit_unless_its_service_has_a_larger_one(
        self, lab
    ):
        take = "dd if=/dev/zero of=/dev/null bs=100M count=1; echo status $?"
        assert "status 137" in inside(lab, "plain", take)
        assert "status 0" in inside(lab, "own", take)

    def test_a_busy_loop_is_held_to_its_share_of_a_core(self, lab):
        statistics = "cat /sys/fs/cgroup/cpu/cpu.stat /sys/fs/cgroup/cpu.stat"

        def throttled():
            return int(re.findall(r"nr_throttled (\d+)", inside(lab, "plain", statistics))[0])

        before = throttled()
        inside(lab, "plain", 'timeout 3 sh -c "while :; do :; done"')
        assert throttled() > before
        quota = "cat /sys/fs/cgroup/cpu/cpu.cfs_quota_us /sys/fs/cgroup/cpu.max"
        assert "10000" in inside(lab, "plain", quota).split()

    def test_ps_shows_the_memory_in_use_and_the_version_that_runs(self, lab):
        before = tasks(lab)["plain"]["memory"]
        inside(lab, "plain", "dd if=/dev/zero of=/dev/shm/held bs=1M count=30")
        found = tasks(lab)
        assert 28 * MB < found["plain"]["memory"] - before < 34 * MB
        assert [found[name]["memoryLimit"] for name in PHONES] == [64 * MB, 200 * MB]
        shown = "docker inspect -f {{.Config.Image}} $(docker ps -q -f name=_plain)"
        image = lab.on("phone-1", shown)
        assert found["plain"]["image"] == image.strip()
        printed = lab.operations("ps").ok().output
        print(printed)
        assert re.search(rf"1@{image.partition('sha256:')[2][:12]} +3\d of 64 MB", printed)

    def test_the_limit_of_processes_also_holds_for_a_service_with_other_limits(self, lab):
        started = inside(lab, "own", "for n in $(seq 30); do sleep 3 >&- 2>&- & echo started; done")
        assert "can't fork" in started
        assert 10 < started.count("started") < LIMITS["pids"]

    def test_ps_answers_without_the_memory_of_a_silent_phone(self, lab):
        with Faults(NAME).frozen("phone-2"):
            done = lab.operations("ps", "--json").ok()
        print(f"ps took {done.seconds:.1f} s")
        services = {it["name"].partition("_")[2]: it["tasks"] for it in json.loads(done.output)}
        assert services["plain"][0]["memory"] > 0
        assert [task["memory"] for task in services["own"]] == [None]
