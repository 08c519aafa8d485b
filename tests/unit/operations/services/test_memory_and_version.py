"""`ps` shows the memory and the version of the tasks that run, and waits for no phone."""

import threading
from contextlib import nullcontext

import pytest

from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import memory, ps
from components.remote.ssh import UnreachableError
from components.services import task_memory
from tests.support.fake_phone import SHELLS, FakePhone
from tests.support.operations_samples import lab
from tests.support.swarm_answers import service, swarm, task

MB = 1024 * 1024
WEB = service("shop_web", 2)
WEB["Spec"]["TaskTemplate"]["Resources"] = {"Limits": {"MemoryBytes": 64 * MB}}
FIRST, SECOND = "1-shop_web-task", "2-shop_web-task"


def row(tasks, used):
    records = ps.records(swarm([WEB], tasks), RecordedState(), used)
    return ps.services_table(records).splitlines()[1]


@pytest.mark.parametrize("shell", SHELLS)
@pytest.mark.parametrize(
    ("group", "usage", "statistics"),
    [
        ("docker/abc", "memory.current", "inactive_file 1000"),
        ("system.slice/docker-abc.scope", "memory.current", "anon 7\ninactive_file 1000"),
        ("memory/docker/abc", "memory.usage_in_bytes", "inactive_file 7\ntotal_inactive_file 1000"),
    ],
)
@pytest.mark.integration
def test_a_phone_counts_the_memory_without_cached_files(tmp_path, shell, group, usage, statistics):
    phone = FakePhone(tmp_path, shell)
    phone.write(f"sys/fs/cgroup/{group}/{usage}", "5000001000\n")
    phone.write(f"sys/fs/cgroup/{group}/memory.stat", f"{statistics}\n")
    phone.write("proc/meminfo", "MemTotal:  8000000 kB\nMemFree: 1 kB\nMemAvailable:  4 kB\n")
    assert phone.succeeds(task_memory.SCRIPT, "ended", "abc").splitlines() == [
        "abc 5000000000",
        "MemTotal 8192000000",
        "MemAvailable 4096",
        f"ForContainers {8192000000 - 384 * MB}",
    ]


@pytest.mark.parametrize(
    ("used", "shown"),
    [({FIRST: 10 * MB, SECOND: 20 * MB}, "30 of 128 MB"), ({FIRST: 10 * MB}, "? of 128 MB")],
)
def test_a_service_shows_the_sum_of_its_tasks_only_if_all_are_known(used, shown):
    assert row([task(WEB, 1), task(WEB, 2)], used).endswith(f"  {shown}")


@pytest.mark.parametrize(
    ("image", "shown"),
    [
        (f"shop/web:latest@sha256:{'ab' * 32}", "latest@abababababab"),
        (f"shop/web@sha256:{'ab' * 32}", "abababababab"),
        ("127.0.0.1:5080/web:0.9", "0.9"),
    ],
)
def test_a_task_of_an_older_version_shows_beside_the_new_one(image, shown):
    old = task(WEB, 2) | {"Spec": {"ContainerSpec": {"Image": image}}}
    assert f"  1@00, {shown}  " in row([task(WEB, 1), old], {})


@pytest.mark.parametrize("hangs", [True, False])
@pytest.mark.integration
def test_a_silent_phone_costs_only_its_own_figures(hangs, monkeypatch, tmp_path):
    released = threading.Event()

    def connect(host):
        if host.name == "phone-1":
            return nullcontext()
        if hangs:
            released.wait()
        raise UnreachableError("phone-2 does not answer")

    monkeypatch.setattr(task_memory.logins, "connect", connect)
    monkeypatch.setattr(task_memory, "run_script", lambda *_, **__: "shop_web-1 5\n")
    hosts = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"}).hosts
    running = swarm([WEB], [task(WEB, 1), task(WEB, 2)])
    assert memory.collect(hosts, running, running.tasks) == {FIRST: 5}
    released.set()
