"""A service that takes all memory or disk costs a phone neither its SSH nor its Docker."""

import json
import re
import shlex
import subprocess
import time
from functools import partial

import pytest
import yaml

from cloudlet.simulator.faults import Faults
from tests.lab.support.asking import ready
from tests.lab.support.deployments import tiny_images
from tests.lab.support.harness import NAME, Lab, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

# Managers with OpenRC, and with systemd.
HOGGED = ("phone-1", "phone-3")
ROOT = "/var/lib/docker"
RESERVE = f"{ROOT}/cloudlet-reserve"
RUN = "docker run --name large --log-driver json-file -a stderr busybox:1 sh -c"
RESTART = "(systemctl restart docker || rc-service docker restart) >/dev/null 2>&1 &"
# 2.4 GB in processes that are each smaller than dockerd.
MANY_SMALL = """
for i in $$(seq 60); do dd if=/dev/zero bs=40M count=1 | sleep 600 & sleep 0.2; done
sleep 600
"""
# After its start, it takes at once whatever becomes free.
FILL = """
exec 2>/dev/null; sleep 20
while :; do fallocate -l 100G /data/a; head -c 4000000 /dev/zero >>/data/b; sleep 1; done
"""


def service(script, phone, **more):
    return {
        "image": "busybox:1",
        "command": ["sh", "-c", script],
        "stop_signal": "SIGKILL",
        "deploy": {"placement": {"constraints": [f"node.labels.cloudlet.phone == {phone}"]}},
        **more,
    }


def deploy(lab, services, volumes=()):
    calm = {f"calm-{phone}": service("sleep 9999", phone) for phone in HOGGED}
    file = lab.folder / "hog.yml"
    file.write_text(
        yaml.safe_dump({"services": calm | services, "volumes": dict.fromkeys(volumes)})
    )
    lab.configure(stacks={"hog": {"file": str(file)}}, secrets=None)
    return lab.up().ok()


@pytest.fixture(scope="module")
def cluster(lab: Lab):
    for phone in HOGGED:
        Faults(NAME).bound_disk(phone)
    assert wait_for(lambda: all(is_bounded(lab, phone) for phone in HOGGED), 180)
    lab.lab_up()
    deploy(lab, {})
    for phone in HOGGED:
        assert wait_for(lambda phone=phone: reserve(lab, phone) == 16, 30)
    return lab


def is_bounded(lab, phone):
    try:
        return "/dev/loop" in lab.on(phone, f"findmnt -no SOURCE {ROOT}")
    except AssertionError:
        return False


def reserve(lab, phone):
    return int(lab.on(phone, f"ls {RESERVE} | grep -c '^[0-9]' || true"))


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


@pytest.mark.parametrize("phone", HOGGED)
def test_a_service_with_many_small_processes_takes_only_its_own_memory(cluster, phone):
    def daemons():
        return cluster.on(phone, "pidof dockerd containerd; docker ps -q -f name=hog_calm")

    def kills():
        files = "/sys/fs/cgroup/memory/docker/*/memory.oom_control /sys/fs/cgroup/memory.events"
        counts = cluster.on(phone, f"cat {files} 2>/dev/null | sed -n 's/^oom_kill //p'")
        return sum(map(int, counts.split()))

    before = daemons()
    deploy(cluster, {"memory": service(MANY_SMALL, phone)})
    assert wait_for(lambda: kills() > 10, 120)
    assert "hog_memory" in cluster.operations("shell", phone, "--", "docker", "ps").ok().output
    assert daemons() == before
    assert ready(cluster, phone)


def test_docker_restarts_and_phones_reboot_on_disks_that_a_service_keeps_full(cluster):
    def task(phone):
        return cluster.on(phone, "docker ps -q -f name=hog_calm")

    def is_back(phone, old):
        time.sleep(2)
        try:
            return (
                task(phone) not in ("", old) and ready(cluster, phone) and is_full(cluster, phone)
            )
        except (AssertionError, subprocess.TimeoutExpired):
            return False

    hogs = {f"disk-{it}": service(FILL, it, volumes=[f"{it}:/data"]) for it in HOGGED}
    deploy(cluster, hogs, HOGGED)
    assert wait_for(lambda: all(is_full(cluster, phone) for phone in HOGGED), 60)
    for fault in (RESTART, "kill -9 $(pidof dockerd)", "reboot"):
        before = {phone: task(phone) for phone in HOGGED}
        for phone in HOGGED:
            cluster.on(phone, fault)
        for phone in HOGGED:
            assert wait_for(partial(is_back, phone, before[phone]), 180), (phone, fault)
    advice = full_disks(cluster)
    cluster.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
    deploy(cluster, {})

    for phone in HOGGED:
        assert f"MB are in the volume hog_{phone}; " in advice[phone]
        folder = re.search(r"delete files in (\S+)", advice[phone])[1]
        cluster.operations("shell", phone, "--", "sudo", "rm", f"{folder}/a").ok()
    assert not full_disks(cluster)
    assert wait_for(lambda: all(reserve(cluster, phone) == 16 for phone in HOGGED), 30)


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
def test_status_names_what_fills_a_disk_and_its_advice_frees_it(cluster, fillers):
    if "unused images" in fillers:
        tiny_images().push("space/large:1", ballast=160_000_000)
    for phone, filler in zip(HOGGED, fillers.values(), strict=True):
        # `status` does not count the reserve's folder, so this makes the disk small.
        small = "fallocate -l $(($(df -Pm . | awk 'NR == 2 { print $4 }') - 290))M small"
        cluster.on(phone, f"cd {RESERVE} && rm -f small && {small} && {filler}")
    advice = full_disks(cluster)
    for phone, what in zip(HOGGED, fillers, strict=True):
        assert f"MB are in {what};" in advice[phone]
        printed = follow(cluster, phone, advice[phone])
        if what == "other files":
            assert f"{ROOT}/film" in printed
            cluster.on(phone, f"rm {ROOT}/film")
    assert not full_disks(cluster)


def test_commands_say_that_docker_is_stopped_on_a_phone_that_is_on(cluster):
    deploy(cluster, {"db": service("sleep 9999", "phone-2", volumes=["db:/data"])}, ["db"])
    cluster.on("phone-2", "rc-service docker stop")
    printed = cluster.operations("volumes").output
    assert "phone-2: Docker did not answer" in printed
    assert "`make refresh up` starts a stopped Docker" in printed
    assert "switch it on" not in printed
    cluster.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
    assert "did not answer" not in cluster.operations("volumes").ok().output
