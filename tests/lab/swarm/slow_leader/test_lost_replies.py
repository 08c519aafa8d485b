"""Swarm does what the docker provider asks, but answers with a timeout."""

import os
import shlex
import shutil
import subprocess
import sys
from functools import partial

import pytest

from cloudlet.pulumi_run.environment import pulumi_environment
from components.project.layout import current_layout
from tests.support.lab import lossy_ssh, own_name, slow_leader, small_swarm
from tests.support.lab.harness import ROOT, SECONDS

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("removed_at_the_end")]

ROLES = {small_swarm.KEEPER: "manager", "phone-1": "worker"}
KINDS = ("networks", "secrets", "configs", "services")
TASKS = "docker service ps -q -f desired-state=running $(docker service ls -q) | sort"


def lose_replies(lab, *requests):
    """Returns the folder that has a file for each reply which is not lost yet."""
    rules, ssh = lab.folder / "rules", lab.folder / "programs" / "ssh"
    if not ssh.exists():
        rules.mkdir()
        ssh.parent.mkdir()
        words = [sys.executable, "-IS", lossy_ssh.__file__, str(rules), shutil.which("ssh")]
        ssh.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
        ssh.chmod(0o755)
        lab.environment["PATH"] = f"{ssh.parent}{os.pathsep}{lab.environment['PATH']}"
    for number, request in enumerate(requests):
        (rules / str(number)).write_text(request.replace(" /", r" /v[\d.]+/"))
    return rules


class TestLostReplies:
    @pytest.fixture(scope="class")
    @classmethod
    def lab(cls, tmp_path_factory):
        lab = slow_leader.blank_lab(tmp_path_factory.mktemp("lab"), ROLES)
        own_name.give(lab, "lossy")
        return lab

    def test_up_makes_each_object_once_if_its_creation_and_its_reading_time_out(self, lab):
        creates = [f"POST /{kind}/create" for kind in KINDS]
        left = lose_replies(lab, *creates, *(f"GET /{kind}/" for kind in KINDS))
        print(lab.up().ok().output)
        assert not any(left.iterdir())
        slow_leader.assert_each_object_once(lab)

    def test_the_next_up_stops_no_service_whose_first_reading_failed(self, lab):
        tasks = small_swarm.ask(lab, TASKS)
        own = ["--stack", lab.stack, "--config-file", lab.config]
        plain = subprocess.run(
            ["pulumi", "up", "--yes", "--skip-preview", *own],
            cwd=ROOT,
            env=pulumi_environment(current_layout(), lab.environment),
            capture_output=True,
            text=True,
            timeout=SECONDS,
            check=False,
        )
        print(plain.stdout)
        assert plain.returncode == 0 or "refresh`, and then" in plain.stdout
        lab.up().ok()
        assert small_swarm.ask(lab, TASKS) == tasks
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_up_removes_a_stack_if_the_reply_to_a_deletion_is_lost(self, lab, request):
        """The docker provider deletes only networks. Unit tests cover cloudlet's own client."""
        request.addfinalizer(partial(lab.config.write_text, lab.config.read_text()))
        lab.up().ok()
        small_swarm.configure(lab, ROLES, stacks={})
        left = lose_replies(lab, "DELETE /networks/")
        print(lab.operations("up", "--yes").ok().output)
        assert not any(left.iterdir())
        assert not any(slow_leader.objects(lab).values())
        lab.pulumi("preview", "--expect-no-changes").ok()
