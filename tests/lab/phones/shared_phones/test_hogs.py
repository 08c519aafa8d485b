"""A service that takes all memory or disk costs a phone neither its SSH nor its Docker."""

import json
import re
import shlex
import subprocess
from functools import partial

import pytest
import yaml

from tests.support.lab.asking import ready
from tests.support.lab.deployments import tiny_images
from tests.support.lab.harness import wait_for
from tests.support.lab.small_disks import HOGGED, ensure_small_disks, fill

pytestmark = pytest.mark.slow

ROOT = "/var/lib/docker"
RESERVE = f"{ROOT}/cloudlet-reserve"
RUN = "docker run --name large --log-driver json-file -a stderr busybox:1 sh -c"
RESTART = "(systemctl restart docker || rc-service docker restart) >/dev/null 2>&1 &"
# 2.4 GB in processes that are each smaller than dockerd.
MANY_SMALL = """
for i in $$(seq 60); do dd if=/dev/zero bs=40M count=1 | sleep 600 & sleep 0.2; done
sleep 600
"""
# When the file `go` exists, it takes at once whatever becomes free. The first pause lets the other
# tasks start after a restart of Docker. A disk of 9 GB or more is the computer's, so it waits.
FILL = """
exec 2>/dev/null; sleep 20
is_small() { [ $$(($$(stat -f -c '%b * %S' /data))) -lt 9000000000 ]; }
until [ -e /data/go ] && is_small; do sleep 1; done
while :; do fallocate -l 9G /data/a; head -c 4000000 /dev/zero >>/data/b; sleep 1; done
"""


def service(script, phone, **more):
    return {
        "image": "busybox:1",
        "command": ["sh", "-c", script],
        "stop_signal": "SIGKILL",
        "deploy": {"placement": {"constraints": [f"node.labels.cloudlet.phone == {phone}"]}},
        **more,
    }


def write(stack, services, volumes=()):
    calm = {f"calm-{phone}": service("sleep 9999", phone) for phone in HOGGED}
    stack.write(yaml.safe_dump({"services": calm | services, "volumes": dict.fromkeys(volumes)}))


def reserve(lab, phone):
    """How many of the reserve's files take their whole size on the disk."""
    listed = lab.on(phone, f"stat -c '%b %s' {RESERVE}/[0-9]* 2>/dev/null || true")
    files = (map(int, line.split()) for line in listed.splitlines())
    return sum(512 * blocks >= size > 0 for blocks, size in files)


def is_full(lab, phone):
    probe = f"fallocate -l 100k {ROOT}/probe 2>&1; rm -f {ROOT}/probe"
    return "No space" in lab.on(phone, probe)


def full_disks(lab):
    """What `status` says about full disks, by phone."""
    problems = json.loads(lab.operations("status", "--json").output)["problems"]
    return {it["subject"]: it["message"] for it in problems if it["kind"] == "disk-full"}


def follow(lab, phone, advice):
    """Runs the command that the advice names."""
    line = shlex.split(re.search(r"`make shell PHONE=\S+ CMD=(.*?)`", advice)[1])[0]
    return lab.operations("shell", phone, "--", "sh", "-c", line).output


def calm_task(lab, phone):
    return lab.on(phone, "docker ps -q -f name=_calm")


def daemons(lab, phone):
    return lab.on(phone, "pidof dockerd containerd")


def kills(lab, phone):
    files = "/sys/fs/cgroup/memory/docker/*/memory.oom_control /sys/fs/cgroup/memory.events"
    counts = lab.on(phone, f"cat {files} 2>/dev/null | sed -n 's/^oom_kill //p'")
    return sum(map(int, counts.split()))


def is_back(lab, phone, old_task):
    try:
        has_new_task = calm_task(lab, phone) not in ("", old_task)
        return has_new_task and ready(lab, phone) and is_full(lab, phone)
    except AssertionError, subprocess.TimeoutExpired:
        return False


def have_reserves(lab):
    return all(reserve(lab, phone) == 16 for phone in HOGGED)


@pytest.fixture(scope="class")
def small_disks(lab):
    """An earlier scenario may have replaced a phone."""
    ensure_small_disks(lab)
    assert wait_for(lambda: all(ready(lab, phone) for phone in HOGGED), 120)
    assert wait_for(lambda: have_reserves(lab), 30)


class TestGreedyServices:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def _services(cls, lab, own_stack, small_disks):
        hogs = {f"disk-{it}": service(FILL, it, volumes=[f"{it}:/data"]) for it in HOGGED}
        for phone in HOGGED:
            hogs[f"memory-{phone}"] = service(MANY_SMALL, phone)
            hogs[f"memory-{phone}"]["deploy"]["replicas"] = 0
        write(own_stack, hogs, HOGGED)
        lab.up().ok()

    def test_a_service_with_many_small_processes_takes_only_its_own_memory(self, lab, own_stack):
        def scale(count):
            wanted = " ".join(f"{own_stack.name}_memory-{phone}={count}" for phone in HOGGED)
            lab.on("phone-2", f"docker service scale --detach {wanted}")

        before = [(daemons(lab, phone), calm_task(lab, phone)) for phone in HOGGED]
        scale(1)
        assert wait_for(lambda: all(kills(lab, phone) > 10 for phone in HOGGED), 120, pause=2)
        for phone in HOGGED:
            assert "_memory" in lab.operations("shell", phone, "--", "docker", "ps").ok().output
            assert ready(lab, phone)
        assert [(daemons(lab, phone), calm_task(lab, phone)) for phone in HOGGED] == before
        scale(0)

    def test_a_service_fills_the_disk(self, lab, own_stack):
        for phone in HOGGED:
            fill(lab, phone, f"touch {ROOT}/volumes/{own_stack.name}_{phone}/_data/go")
        assert wait_for(lambda: all(is_full(lab, phone) for phone in HOGGED), 60)

    @pytest.mark.parametrize(
        "fault", [RESTART, "kill -9 $(pidof dockerd)", "reboot"], ids=["restart", "kill", "reboot"]
    )
    def test_docker_comes_back_on_a_disk_that_a_service_keeps_full(self, lab, fault):
        before = {phone: calm_task(lab, phone) for phone in HOGGED}
        for phone in HOGGED:
            lab.on(phone, fault)
        for phone in HOGGED:
            assert wait_for(partial(is_back, lab, phone, before[phone]), 180, pause=2), phone

    def test_up_works_on_full_disks_and_the_advice_of_status_frees_them(self, lab, own_stack):
        advice = full_disks(lab)
        write(own_stack, {})
        lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
        for phone in HOGGED:
            assert f"MB are in the volume {own_stack.name}_{phone}; " in advice[phone]
            folder = re.search(r"delete files in (\S+)", advice[phone])[1]
            lab.operations("shell", phone, "--", "sudo", "rm", f"{folder}/a", f"{folder}/b").ok()
        assert not full_disks(lab)
        assert wait_for(lambda: have_reserves(lab), 30)


class TestFullDisks:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def _leftovers(cls, lab, small_disks):
        for phone in HOGGED:
            # The images of earlier scenarios may be larger than a filler.
            lab.on(phone, "docker image prune --all --force")
        yield
        for phone in HOGGED:
            lab.on(phone, f"rm -f {RESERVE}/small; docker rm --force large")

    @pytest.mark.parametrize(
        "fillers",
        [
            {
                "files in the container large": f"{RUN} 'fallocate -l 150M /file'",
                "the logs of large": f"{RUN} 'yes $(seq 2000) | head -c 150000000'",
            },
            {
                "unused images": "docker pull -q space/large:1",
                "other files": f"fallocate -l 150M {ROOT}/film",
            },
        ],
        ids=["layer and logs", "images and other files"],
    )
    def test_status_names_what_fills_a_disk_and_its_advice_frees_it(self, lab, fillers):
        if "unused images" in fillers:
            tiny_images().push("space/large:1", ballast=160_000_000)
        # `status` does not count the reserve's folder, so this makes the disk small.
        small = "fallocate -l $(($(df -Pm . | awk 'NR == 2 { print $4 }') - 290))M small"
        for phone, filler in zip(HOGGED, fillers.values(), strict=True):
            fill(lab, phone, f"cd {RESERVE} && rm -f small && {small} && {filler}")
        advice = full_disks(lab)
        for phone, what in zip(HOGGED, fillers, strict=True):
            assert f"MB are in {what};" in advice[phone]
            printed = follow(lab, phone, advice[phone])
            if what == "other files":
                assert f"{ROOT}/film" in printed
                lab.on(phone, f"rm {ROOT}/film")
        assert not full_disks(lab)
