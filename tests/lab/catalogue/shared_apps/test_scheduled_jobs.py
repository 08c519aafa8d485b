"""Scheduled jobs on one phone, beside an application that uses the same volume."""

import json
import time

import pytest

from tests.support.lab import advice, versioned_app
from tests.support.lab.harness import wait_for
from tests.support.lab.own_app import OwnApp
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

STACK = """
x-small: &small {image: "busybox:1", init: true, volumes: ["data:/data"]}
services:
  web: {<<: *small, command: httpd -f -h /data, restart: always}
  tick:
    <<: *small
    command: sh -c 'echo $$(date +%s) $$(cat /run/secrets/word) | tee -a /data/ticks'
    secrets: [word]
    x-cloudlet-schedule: "* * * * *"
  rare:
    <<: *small
    command: sh -c 'echo run >>/data/rare; cat /data/input'
    x-cloudlet-schedule: {cron: "30 3 29 2 *", timezone: Asia/Kolkata}
  hourly:
    <<: *small
    command: sh -c 'echo first >>/data/hourly'
    deploy: {restart_policy: {condition: any, delay: 1h}}
secrets: {word: {environment: WORD}}
volumes: {data: {}}
"""
MEMORY = """for pid in $(pgrep -f 'run-job[s]'); do echo $pid; pgrep -P $pid; done | sort -u |
while read pid; do cat /proc/$pid/smaps_rollup; done | awk '/^Pss:/ { n += $2 } END { print n }'"""
MINUTE_AND_START = 90
YEAR_2019 = 1_550_000_000


def lines(lab, stack, file):
    path = f"/var/lib/docker/volumes/{stack.name}_data/_data/{file}"
    return lab.on("phone-1", f"cat {path} 2>/dev/null || true").splitlines()


def problems(lab):
    found = json.loads(lab.operations("status", "--json").output)["problems"]
    return [(it["kind"], it["subject"].partition("_")[2]) for it in found]


@pytest.mark.promise("scheduled-jobs")
class TestJobs:
    def test_up_deploys_a_job_without_running_it(self, lab, own_stack):
        own_stack.write(STACK, "compose", variables={"WORD": "tock"})
        lab.lab_up()
        lab.up().ok()
        assert lines(lab, own_stack, "rare") == []
        assert "-02-29 03:30 IST" in lab.operations("ps").ok().output
        assert problems(lab) == []

    def test_a_failed_run_is_a_problem_until_a_run_succeeds(self, lab, own_stack):
        failed = lab.operations("run", "rare")
        assert failed.status == 1
        assert "/data/input" in failed.output
        assert problems(lab) == [("job-failed", "rare")]
        lab.operations("exec", "web", "sh", "-c", "echo mended >/data/input").ok()
        advice.fix(lab, "job-failed", f"{own_stack.name}_rare")
        assert "mended" in lab.operations("logs", "rare", "--no-follow").ok().output
        assert "succeeded" in lab.operations("ps", "rare").ok().output
        assert problems(lab) == []

    def test_a_service_with_a_long_restart_delay_can_be_edited(self, lab, own_stack):
        own_stack.file.write_text(STACK.replace("echo first", "echo second"))
        lab.up().ok()
        assert lines(lab, own_stack, "hourly") == ["first", "second"]
        assert problems(lab) == []

    def test_the_phone_starts_runs_and_they_are_no_drift(self, lab, own_stack):
        assert wait_for(lambda: lines(lab, own_stack, "ticks"), MINUTE_AND_START)
        assert lines(lab, own_stack, "ticks")[0].endswith(" tock")
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_the_idle_scheduler_needs_less_than_5_mb(self, lab):
        assert wait_for(lambda: 20 < int(lab.on("phone-1", "date +%S")) < 55, 30)
        kilobytes = int(lab.on("phone-1", MEMORY))
        print(f"\nthe idle scheduler needs {kilobytes} kB")
        assert kilobytes < 5000

    def test_runs_go_on_after_a_reboot_and_none_is_repeated(self, lab, own_stack):
        lab.lab("reboot", "phone-1").ok()
        before = lines(lab, own_stack, "ticks")
        assert wait_for(lambda: lines(lab, own_stack, "ticks") != before, MINUTE_AND_START)
        assert lines(lab, own_stack, "rare") == ["run", "run"]

    def test_a_missed_run_is_a_problem_and_is_made_up_for_once(self, lab, own_stack):
        job = f"{own_stack.name}_rare"
        lab.on("phone-1", "rc-service cloudlet-run-jobs stop")
        last_run = f"--container-label-add cloudlet.run={YEAR_2019}"
        lab.on("phone-1", f"docker service update -d --replicas 0 {last_run} {job}")
        advice.fix(lab, "job-overdue", job)
        assert wait_for(lambda: lines(lab, own_stack, "rare") == ["run"] * 3, 30)

    def test_the_scheduler_goes_with_the_last_job(self, lab):
        change_settings(lab, stacks={})
        lab.up().ok()
        assert "run-jobs" not in lab.on("phone-1", "ps ax; ls /var/lib/cloudlet /etc/init.d")


def runs(lab, stack):
    return lab.on("phone-1", f"docker ps -q -f name={stack.name}_endless").split()


class TestAJobOnAVolumeThatACommandHolds:
    @pytest.fixture(scope="class")
    @classmethod
    def notes(cls, own_stack):
        # An update waits for a run, so only the mark makes one endless.
        command = "sh -c 'sleep 8; while [ -e /data/endless ]; do sleep 1; done'"
        job = {"image": "busybox:1", "command": command, "init": True, "volumes": ["data:/data"]}
        return OwnApp(own_stack, {"endless": job | {"x-cloudlet-schedule": "* * * * *"}})

    def test_no_run_starts_until_an_interrupted_update_has_ended(self, lab, notes):
        notes.release("1.1", 2)
        with versioned_app.update_until(lab, f"last changes of {notes.name}_data", notes.name):
            past_the_next_minute = 70 - time.time() % 60
        assert not wait_for(lambda: runs(lab, notes), past_the_next_minute, pause=2)
        assert "holds the volume" in lab.operations("run", "endless").output
        notes.update("--yes", "--seconds=1").ok()
        assert wait_for(lambda: runs(lab, notes), MINUTE_AND_START, pause=2)

    def test_restore_ends_the_run_and_the_schedule_goes_on_afterwards(self, lab, notes):
        lab.on("phone-1", f"touch {versioned_app.VOLUMES}/{notes.name}_data/_data/endless")
        assert wait_for(lambda: runs(lab, notes), MINUTE_AND_START, pause=2)
        before = runs(lab, notes)
        (copy,) = [it for it in notes.set_aside() if "_data" in it]
        restored = lab.operations("restore", "--volumes", copy, "--yes").ok().output
        assert f"stopping {notes.name}_endless" in restored
        assert wait_for(lambda: runs(lab, notes) not in ([], before), MINUTE_AND_START, pause=2)
