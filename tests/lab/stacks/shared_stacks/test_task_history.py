"""Swarm keeps the evidence of a crash, and its old tasks are in no command's way."""

import json

import pytest

from components.members.swarm_init import TASK_HISTORY
from tests.support.lab import volume_data
from tests.support.lab.deployments import tasks_of, tiny_images
from tests.support.lab.harness import wait_for
from tests.support.lab.volume_data import VOLUMES, assert_whole, pinned, stack_text, writer

pytestmark = pytest.mark.slow

MANAGER, WORKER = "phone-1", "phone-2"
QUICK = {"update_config": {"monitor": "1s"}, "restart_policy": {"delay": "1s"}}
OUT_OF_MEMORY = "out of memory (limit 16M)"
TRACEBACK = ["Traceback", "in main", "KeyError"]


def script(text, phone=WORKER, **deploy):
    return {
        "image": "busybox:1",
        "command": ["sh", "-c", text],
        "init": True,
        "deploy": QUICK | pinned(phone) | deploy,
    }


def containers(lab, phone, service, status=""):
    only = f"-f status={status}" if status else ""
    return lab.on(phone, f"docker ps -aq -f name={service} {only}").split()


def crash(lab, phone, service):
    """Kills the service's task, and waits for the next one."""
    (killed,) = containers(lab, phone, service, "running")
    lab.on(phone, f"docker kill {killed}")
    assert wait_for(lambda: containers(lab, phone, service, "running") not in ([], [killed]), 60)
    assert killed in containers(lab, phone, service, "exited")


def words(run):
    return " ".join(run.output.split())


class TestCrashLoops:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def broken(cls, lab, own_stack):
        """Both services begin to crash after `up`."""
        wait = "until [ -e /switch/on ]; do sleep 1; done"
        lines = "; ".join(f"echo {line}" for line in TRACEBACK)
        # Docker misses a lack of memory in a container's first moment.
        eat = "sleep 3; exec dd if=/dev/zero of=/dev/null bs=64M count=1"
        usual = {"restart_policy": {"delay": "5s"}}
        services = {
            "typo": script(f"{wait}; {lines}; exit 137", **usual),
            "hog": script(f"{wait}; {eat}", resources={"limits": {"memory": "16M"}}, **usual),
        }
        switch = f"/tmp/{own_stack.name}"
        for service in services.values():
            service["volumes"] = [f"{switch}:/switch:ro"]
        lab.on(WORKER, f"mkdir {switch}")
        own_stack.write(stack_text(services))
        lab.up().ok()
        lab.on(WORKER, f"touch {switch}/on")
        assert wait_for(lambda: len(containers(lab, WORKER, own_stack.name, "exited")) >= 6, 120)

    def test_logs_shows_the_whole_error_every_time(self, lab):
        for _ in range(10):
            printed = lab.operations("logs", "typo", "--no-follow").ok().output
            lines = [line.partition("| ")[2] for line in printed.splitlines() if "| " in line]
            assert lines[:3] == TRACEBACK, printed

    def test_ps_and_status_name_the_memory_limit_and_are_as_sure_as_docker(self, lab, own_stack):
        # Some kernels never tell Docker.
        newest = containers(lab, WORKER, f"{own_stack.name}_hog", "exited")[0]
        is_reported = '"OOMKilled": true' in lab.on(WORKER, f"docker inspect {newest}")
        print(f"Docker reports the lack of memory: {is_reported}")
        assert words(lab.operations("ps").ok()).count(OUT_OF_MEMORY) == 1
        assert OUT_OF_MEMORY in words(lab.operations("ps", "hog").ok())
        assert "non-zero exit (137)" in words(lab.operations("ps", "typo").ok())
        problems = json.loads(lab.operations("status", "--json").output)["problems"]
        messages = {problem["subject"]: problem["message"] for problem in problems}
        assert OUT_OF_MEMORY in messages[f"{own_stack.name}_hog"]
        assert ("perhaps" not in messages[f"{own_stack.name}_hog"]) is is_reported
        assert "memory" not in messages[f"{own_stack.name}_typo"]

    def test_the_containers_do_not_pile_up(self, lab, own_stack):
        seen = set()

        def has_turned_over():
            present = containers(lab, WORKER, f"{own_stack.name}_typo")
            # The oldest container goes a moment after the newest has come.
            assert len(present) <= TASK_HISTORY + 1
            seen.update(present)
            return len(seen) >= 2 * TASK_HISTORY

        assert wait_for(has_turned_over, 120, pause=2)


class TestCommandsBesideStoppedContainers:
    def deploy(self, lab, own_stack, version):
        image = f"{own_stack.name}/app:{version}"
        tiny_images().push(image, {"VERSION": image})
        yearly = {"x-cloudlet-schedule": f"0 0 {version} 7 *"}
        services = {
            "db": writer("data", init=True, deploy=QUICK),
            "app": {"image": image, "deploy": QUICK | pinned(MANAGER)},
            "job": {"image": "busybox:1", "command": ["echo", f"run {version}"], **yearly},
            "fragile": script("sleep 1d", MANAGER, restart_policy={"condition": "none"}),
        }
        own_stack.write(stack_text(services))
        lab.up().ok()

    @pytest.fixture(scope="class")
    @classmethod
    def volume(cls, lab, own_stack):
        name = f"{own_stack.name}_data"
        volume_data.plant(lab, WORKER, name)
        return name

    def test_a_job_has_one_result_for_each_run_across_deployments(self, lab, own_stack, volume):
        for version in (1, 2):
            self.deploy(lab, own_stack, version)
            for _ in range(2):
                assert f"run {version}" in lab.operations("run", "job").ok().output
        (job,) = json.loads(lab.operations("ps", "job", "--json").ok().output)
        assert [run["result"] for run in job["schedule"]["results"]] == ["succeeded"] * 4

    def test_an_old_image_goes_with_its_stopped_container(self, lab, own_stack):
        assert containers(lab, MANAGER, f"{own_stack.name}_app", "exited")
        self.deploy(lab, own_stack, 3)
        assert len(lab.on(MANAGER, f"docker images -q {own_stack.name}/app").split()) == 2
        lab.operations("logs", "app", "--no-follow").ok()

    def test_move_takes_the_volume_off_its_phone(self, lab, own_stack, volume):
        crash(lab, WORKER, f"{own_stack.name}_db")
        lab.operations("move", volume, MANAGER).ok()
        assert_whole(lab, MANAGER, volume)
        assert volume not in lab.on(WORKER, "docker volume ls -q").split()

    def test_restore_brings_the_files_back(self, lab, own_stack, volume, tmp_path):
        file, options = str(tmp_path / "backup"), ("--volumes", own_stack.name, "--yes")
        lab.operations("backup", "--file", file, *options).ok()
        lab.on(MANAGER, f"echo spoilt >{VOLUMES}/{volume}/_data/marker")
        db = f"{own_stack.name}_db"
        assert wait_for(lambda: containers(lab, MANAGER, db, "running"), 60)
        crash(lab, MANAGER, db)
        lab.operations("restore", file, *options).ok()
        assert_whole(lab, MANAGER, volume)

    def test_a_service_without_restarts_starts_beside_an_old_task_of_its_version(
        self, lab, own_stack
    ):
        fragile = f"{own_stack.name}_fragile"
        text = own_stack.file.read_text()
        own_stack.write(text.replace("sleep 1d", "sleep 2d"))
        lab.up().ok()
        own_stack.write(own_stack.file.read_text(), stopped=True)
        lab.up().ok()
        own_stack.write(text)
        lab.up().ok()
        assert tasks_of(lab, fragile)

    def test_delete_volume_follows_a_removal_that_does_not_wait(self, lab, own_stack, volume):
        crash(lab, MANAGER, f"{own_stack.name}_db")
        own_stack.write(stack_text({"db": script("sleep 1d", MANAGER)}))
        assert "some tasks still run" not in lab.up().ok().output
        assert lab.on(MANAGER, f"docker ps -aq -f volume={volume}")
        lab.operations("delete-volume", volume, "--yes").ok()
        assert volume not in lab.on(MANAGER, "docker volume ls -q").split()
