"""Ctrl-C in `up` and `down`, and a stopped Docker, in a lab with only one manager."""

import os
import signal

import pytest
import yaml

from tests.support.lab import admins, own_name, small_swarm
from tests.support.lab.harness import NAME, wait_for
from tests.support.lab.spare_phones import FIRST as PHONE

pytestmark = pytest.mark.slow

SLEEPER = {"image": "busybox:1", "command": "sleep 1d", "init": True}
SERVICES = {f"s{number}": {**SLEEPER} for number in range(5)}
SERVICES["keeper"] = SLEEPER | {"volumes": ["data:/data"]}
MARKER = "/var/lib/docker/volumes/notes_data/_data/marker"


def all_run(lab):
    return small_swarm.running(lab) == {f"notes_{name}": [PHONE] for name in SERVICES}


def make(lab, *goals):
    variables = f"STACK={lab.stack}", f"PULUMI_OPTION_CONFIG_FILE={lab.config}"
    return lab._run(["env", *variables, "make", *goals])


class TestOnlyManager:
    @pytest.fixture(scope="class")
    @classmethod
    def alone(cls, spare):
        own_name.give(spare, f"{NAME}-spare")
        file = spare.folder / "notes.yml"
        file.write_text(yaml.safe_dump({"services": SERVICES, "volumes": {"data": {}}}))
        small_swarm.configure(spare, {PHONE: "manager"}, stacks={"notes": {"file": str(file)}})
        return spare

    def test_ctrl_c_while_services_are_created_prints_no_failed_hook(self, alone):
        with alone.running_up("docker:index:Service notes-") as process:
            os.killpg(process.pid, signal.SIGINT)
            output = process.stdout.read()
        assert "update canceled" in output
        assert "hook" not in output, output
        assert "Traceback" not in output, output
        alone.up().ok()
        assert all_run(alone)

    @pytest.mark.parametrize("moment", ["notes-compatibility deleting", "swarm-end deleting"])
    def test_after_ctrl_c_in_down_up_changes_nothing_and_its_advice_keeps_the_lab(
        self, alone, moment
    ):
        alone.on(PHONE, f"echo {moment} >{MARKER}")
        output = admins.interrupt(alone, "down", "--yes", at=moment, by=signal.SIGINT)
        assert "`down` has not finished" in output
        containers = alone.on(PHONE, "docker ps -q")
        refused = alone.operations("up")
        assert refused.status
        assert "To keep the lab, run `make take-over" in refused.output
        assert alone.on(PHONE, "docker ps -q") == containers

        output = alone.operations("take-over", "--yes").ok().output
        admins.remove_old_state(output)
        assert all_run(alone)
        assert alone.on(PHONE, f"cat {MARKER}") == f"{moment}\n"

    def test_make_refresh_up_starts_the_stopped_docker_again(self, alone):
        alone.on(PHONE, "service docker stop")
        failed = make(alone, "refresh")
        assert failed.status
        assert "no manager of the swarm answers" in failed.output
        make(alone, "refresh", "up").ok()
        assert wait_for(lambda: all_run(alone), 60)

    def test_down_continues_after_ctrl_c_among_the_services_and_up_finds_the_data(self, alone):
        alone.on(PHONE, f"echo precious >{MARKER}")
        moment = "notes-compatibility deleting"
        output = admins.interrupt(alone, "down", "--yes", at=moment, by=signal.SIGINT)
        assert "`down` has not finished" in output
        alone.operations("down", "--yes").ok()
        assert "dockerd" not in alone.on(PHONE, "cat /proc/[0-9]*/comm || true")
        alone.operations("up").ok()
        assert all_run(alone)
        assert alone.on(PHONE, f"cat {MARKER}") == "precious\n"
