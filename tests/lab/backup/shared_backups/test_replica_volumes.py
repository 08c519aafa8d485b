"""The tasks of a replicated and of a global service keep the files in their image's VOLUME."""

import json

import pytest

from cloudlet.simulator.topology import SimulatedLab
from load_test.owner.releases import publish
from tests.support.lab import versioned_app
from tests.support.lab.harness import NAME, wait_for

pytestmark = pytest.mark.slow

PROGRAM = """
[ -e /data/mark ] || cat /proc/sys/kernel/random/uuid >/data/mark
trap exit TERM
sleep 1d & wait
"""
DISPOSABLE = {"cloudlet.leaves-volume": "true"}


class Tasks:
    """The service `web` has replicas, and `agent` is global. Each task marks an empty volume."""

    def __init__(self, lab, own_stack):
        self.lab, self.stack, self.image = lab, own_stack, versioned_app.new_repository()
        for tag in ("1.0", "1.1"):
            image, command = f"{self.image}:{tag}", ["sh", "-c", PROGRAM]
            publish(
                SimulatedLab(name=NAME), "library/busybox:1", image, {"V": tag}, command, ["/data"]
            )
        # With this label, they have anonymous volumes, as under earlier releases.
        self.deploy(labels=DISPOSABLE)
        assert wait_for(lambda: len(self.marks()) == 6, 30)
        self.first = self.marks()

    def deploy(self, tag="1.0", replicas=3, labels=None):
        # A global service's volumes can get no backup before a new image.
        accepted = {"cloudlet.accept": "of-agent-data without backup"}
        web = {"replicas": replicas, "labels": labels or {}}
        agent = {"mode": "global", "labels": labels or accepted}
        services = {
            "web": {"image": f"{self.image}:{tag}", "deploy": web},
            "agent": {"image": f"{self.image}:1.0", "deploy": agent},
        }
        self.stack.write(json.dumps({"services": services}))
        return self.lab.up().ok().output

    def marks(self):
        """By the service's key and the task's slot or node, the mark in its volume."""
        listed = f"docker ps -f name={self.stack.name}_ --format '{{{{.Names}}}}'"
        show = f"for name in $({listed}); do echo $name $(docker exec $name cat /data/mark); done"
        lines = (
            line.split()
            for phone in self.lab.value("phones")
            for line in self.lab.on(phone, show).splitlines()
        )
        return {name.partition("_")[2].rpartition(".")[0]: mark for name, *mark in lines if mark}

    def phones(self):
        listed = f"docker ps -q -f name={self.stack.name}_web"
        return [phone for phone in self.lab.value("phones") if self.lab.on(phone, listed)]

    def assert_kept(self):
        assert wait_for(lambda: self.marks() == self.first, 30), (self.marks(), self.first)


@pytest.fixture(scope="class")
def tasks(lab, own_stack):
    return Tasks(lab, own_stack)


class TestVolumesOfSeveralTasks:
    def test_each_running_task_keeps_the_files_of_its_anonymous_volume(self, tasks):
        output = tasks.deploy()
        for volume in ("web-data", "web-data.slot-2", "web-data.slot-3", "agent-data"):
            assert f"moved the data of /data into {tasks.stack.name}_of-{volume}\n" in output
        tasks.assert_kept()
        assert len(tasks.phones()) == 1

    def test_a_new_tag_has_a_backup_of_each_slot(self, lab, tasks):
        tasks.deploy("1.1")
        tasks.assert_kept()
        copies = versioned_app.set_aside(lab, *tasks.phones())
        assert len([name for name in copies if name.startswith(tasks.stack.name)]) == 3

    def test_a_one_off_container_stops_no_replica(self, lab, tasks):
        words = ("--entrypoint=", f"{tasks.stack.name}_web", "test", "!", "-e", "/data/mark")
        lab.operations("run", *words).ok()

    def test_a_move_takes_all_slots_along(self, lab, tasks):
        target = min({*lab.value("phones")} - {*tasks.phones()})
        lab.operations("move", f"{tasks.stack.name}_of-web-data", target, "--yes").ok()
        tasks.assert_kept()
        assert tasks.phones() == [target]

    def test_a_slot_finds_its_files_again_after_scaling(self, lab, tasks):
        tasks.deploy("1.1", replicas=1)
        tasks.deploy("1.1")
        tasks.assert_kept()
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
