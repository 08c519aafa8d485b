"""`up` changes only what differs."""

import re

import pytest

from tests.support.lab import admins
from tests.support.lab.admins import service_processes, tasks
from tests.support.lab.phones import runs, snapshot, switch

pytestmark = pytest.mark.slow

DAEMON_JSON = "/etc/docker/daemon.json"
RESERVES = "/var/lib/cloudlet/keep-reserves"
OWN_UNIT = "/etc/systemd/system/docker.service.d/own.conf"


@pytest.mark.promise("no-change")
def test_an_up_with_nothing_to_change_changes_no_phone_and_restarts_no_task(lab):
    def observe():
        dockers = [lab.on(phone, "pidof dockerd") for phone in lab.phones]
        return tasks(lab), dockers, service_processes(lab, "phone-1"), snapshot(lab, "phone-3")

    before = observe()
    output = lab.operations("up").ok().output
    assert re.search(r"Resources:\n +\d+ unchanged\n", output), output
    assert observe() == before


@pytest.mark.promise("repair")
class TestRefreshUp:
    def test_it_says_why_it_cannot_repair_a_phone(self, lab):
        lab.on("phone-2", f"cp {DAEMON_JSON} /root/saved.json && echo '{{' >{DAEMON_JSON}")
        try:
            failed = lab.operations("refresh", "up")
        finally:
            left = lab.on("phone-2", f"cat {DAEMON_JSON} && cat /root/saved.json >{DAEMON_JSON}")
        assert failed.status
        reason = f"phone-2: {DAEMON_JSON} is not JSON.*; correct or remove the file on the phone"
        assert re.search(reason, failed.output), failed.output
        assert "Traceback" not in failed.output
        assert left == "{\n"

    def test_it_repairs_phones_and_services_and_restarts_nothing_else(self, lab):
        others = "shop_web shop_keeper shop_once blog_web"
        before = tasks(lab, others), service_processes(lab, "phone-1")
        lab.on("phone-1", "docker service rm shop_agent")
        switch(lab, "phone-2", "stop", "cloudlet-watchdog")
        lab.on("phone-3", f"rm {RESERVES}")
        output = lab.operations("refresh", "up").ok().output
        assert "the service cloudlet-watchdog does not run" in output
        assert RESERVES in output
        assert "could not be read" not in output
        assert len(tasks(lab, "shop_agent")) == 3
        assert runs(lab, "phone-2", "cloudlet-watchdog")
        lab.on("phone-3", f"ls {RESERVES}")
        assert (tasks(lab, others), service_processes(lab, "phone-1")) == before
        admins.assert_empty_plan(lab)


def test_a_docker_that_fails_at_each_start_under_systemd_is_reported_with_its_log(lab):
    """systemd's socket accepts each request for such a Docker."""
    wrong = ("[Service]", "ExecStart=", "ExecStart=$(command -v dockerd) --no-such-flag")
    lab.on("phone-3", f"cat >{OWN_UNIT} <<END\n" + "\n".join(wrong) + "\nEND")
    try:
        lab.on("phone-3", "systemctl daemon-reload; ! systemctl restart docker")
        assert lab.on("phone-3", "timeout 40 docker version >/dev/null 2>&1; echo $?") == "1\n"
        failed = lab.operations("refresh", "up")
    finally:
        lab.on("phone-3", f"rm {OWN_UNIT}; systemctl daemon-reload")
    assert failed.status
    assert "phone-3: Docker did not start" in failed.output, failed.output
    assert "--no-such-flag" in failed.output
    assert "Traceback" not in failed.output
    lab.operations("refresh", "up").ok()
    assert len(tasks(lab, "shop_agent")) == 3
    admins.assert_empty_plan(lab)
