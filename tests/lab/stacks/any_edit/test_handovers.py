"""Handovers that succeed, fail, or are killed. The tests build on each other."""

import json
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest
import yaml

from cloudlet.pulumi_run.environment import pulumi_environment
from components.project.layout import current_layout
from tests.support.lab import small_swarm
from tests.support.lab.harness import LOOPBACK, ROOT, Lab, python_on, wait_for
from tests.support.lab.https import make_authority
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

# A hostname replaces the published port to which it leads, so each has its own.
SERVE = "{before}echo {text} >/tmp/index.html; httpd -p 81 -h /tmp; exec httpd -f -p 80 -h /tmp"
STACK = """
services:
  {service}:
    image: busybox:1
    command: sh -c '{command}'
    init: true
    ports: ["8000:80"]
    networks: [{network}]
  helper:
    image: busybox:1
    command: sleep 100000
    stop_grace_period: {grace}
    networks: [{network}]
networks:
  {network}: {{ipam: {{config: [{{subnet: 10.77.1.0/24}}]}}}}
"""
CRASH = "echo broken; exit 3; "
MIGRATION = """  migrate:
    image: busybox:1
    command: sh -c 'echo ran >>/runs/log'
    volumes: ["runs:/runs"]
    deploy: {{restart_policy: {{condition: on-failure}}}}
    networks: [{network}]
volumes: {{runs: {{}}}}
networks:
"""
# A resource that has nothing to do with the stack, and fails when the test says so.
FAILING_PROGRAM = """
from pulumi_command import local
from cloudlet.program import deploy

deploy()
local.Command("unrelated", create="until [ -e fail ]; do sleep 0.1; done; exit 7")
"""


class Site:
    def __init__(self, lab):
        self.lab = lab

    def write(self, service, network, text, before="", grace="1s"):
        file = self.lab.folder / "app.yml"
        command = SERVE.format(text=text, before=before)
        file.write_text(
            STACK.format(service=service, network=network, command=command, grace=grace)
        )
        change_settings(
            self.lab, stacks={"app": {"file": str(file)}}, names={"page": f"app_{service}:81"}
        )

    def page(self):
        command = ["curl", "-sf", "--noproxy", "*", "--max-time", "2", f"http://{LOOPBACK}:8000/"]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()

    def named_page(self):
        host = "page.school.internal"
        look = python_on("phone-1", "look_at_sites.py", "127.0.0.1", host)
        answer = subprocess.run(look, capture_output=True, text=True, check=True)
        return (json.loads(answer.stdout)["pages"][host] or "").strip()

    def objects(self, kind):
        listed = self.lab.on("phone-1", f"docker {kind} ls --format '{{{{.Name}}}}'")
        return sorted(name for name in listed.split() if name.startswith("app_"))

    def held(self):
        label = "--filter label=cloudlet.stopped-for-handover --format '{{.Name}}'"
        return self.lab.on("phone-1", f"docker service ls {label}").split()

    def up_with_downtime(self):
        """Prints how long the port did not answer."""
        done = Event()

        def watch():
            answered = time.monotonic()
            longest = 0.0
            while not done.wait(0.2):
                if self.page():
                    longest = max(longest, time.monotonic() - answered)
                    answered = time.monotonic()
            return max(longest, time.monotonic() - answered)

        with ThreadPoolExecutor() as threads:
            downtime = threads.submit(watch)
            try:
                run = self.lab.up()
            finally:
                done.set()
        print(f"`up` took {run.seconds:.0f} s, with {downtime.result():.1f} s of downtime")
        return run

    def kill_up_when_held(self, service):
        with self.lab.running_up("Updating") as process:
            assert wait_for(lambda: service in self.held(), self.lab.seconds, pause=0.1)
            os.killpg(process.pid, signal.SIGKILL)

    def plain_up(self, folder, program):
        """Starts plain `pulumi up` with the lab's state and file, and a program of the user's."""
        runtime = {"name": "python", "options": {"toolchain": "pip", "virtualenv": sys.prefix}}
        (folder / "Pulumi.yaml").write_text(
            yaml.safe_dump({"name": "cloudlet", "runtime": runtime})
        )
        (folder / "__main__.py").write_text(program)
        (folder / "lab").symlink_to(ROOT / "lab")
        (folder / ".cloudlet").symlink_to(ROOT / ".cloudlet")
        own = self.lab.environment | {"PYTHONPATH": str(ROOT)}
        command = ["pulumi", "up", "--yes", "--skip-preview", "--non-interactive"]
        return subprocess.Popen(
            [*command, "--stack", self.lab.stack, "--config-file", self.lab.config],
            cwd=folder,
            env=pulumi_environment(current_layout(), own),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def assert_runs(self, service, network, text):
        assert self.page() == text
        assert wait_for(lambda: self.named_page() == text, 20), self.named_page()
        assert self.objects("service") == sorted([f"app_{service}", "app_helper"])
        assert self.objects("network") == [f"app_{network}"]
        assert self.held() == []
        self.lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()


@pytest.fixture(scope="module")
def site(tmp_path_factory, removed_at_the_end):
    lab = Lab(tmp_path_factory.mktemp("handovers"), 1)
    lab.kinds = {"phone-1": "sudo,firewall"}
    small_swarm.configure(lab, {"phone-1": "manager"}, domain="school.internal")
    made = Site(lab)
    made.write("old", "back", "first")
    lab.lab_up("--blank")
    make_authority(lab)
    lab.up().ok()
    return made


@pytest.mark.promise("any-edit")
class TestHandovers:
    def test_a_renamed_service_gets_its_port_in_one_up(self, site):
        site.write("web", "back", "second")
        plan = site.lab.operations("preview").ok().output
        assert "app_old stops first, and hands port 8000 to app_web" in " ".join(plan.split())
        site.up_with_downtime().ok()
        site.assert_runs("web", "back", "second")

    def test_a_renamed_network_gets_its_subnet_in_one_up(self, site):
        site.write("web", "inner", "second")
        plan = " ".join(site.lab.operations("preview").ok().output.split())
        assert "app_back is deleted first, and hands its subnet to app_inner" in plan
        site.up_with_downtime().ok()
        site.assert_runs("web", "inner", "second")

    @pytest.mark.parametrize(("service", "network"), [("next", "inner"), ("web", "third")])
    def test_the_old_service_answers_again_after_its_successor_crashes(
        self, site, service, network
    ):
        site.write(service, network, "never", before=CRASH)
        failed = site.up_with_downtime()
        assert failed.status, failed.output
        assert "broken" in failed.output
        assert "the old app_web runs again" in failed.output, failed.output
        assert (site.page(), site.named_page()) == ("second", "second")

        site.write("web", "inner", "second")
        site.lab.up().ok()
        site.assert_runs("web", "inner", "second")

    def test_a_network_that_docker_refuses_is_taken_back(self, site):
        site.write("web", "wrong", "second")
        file = site.lab.folder / "app.yml"
        file.write_text(file.read_text().replace("ipam: {", "ipam: {driver: none-such, "))
        assert site.lab.up().status
        site.write("web", "inner", "second")
        site.lab.up().ok()
        site.assert_runs("web", "inner", "second")


class TestKilledHandovers:
    def test_the_next_up_completes_a_services_handover(self, site):
        site.write("slow", "inner", "third", before="sleep 5; ", grace="6s")
        site.kill_up_when_held("app_web")
        site.lab.up().ok()
        site.assert_runs("slow", "inner", "third")

    def test_the_next_up_completes_a_networks_handover(self, site):
        site.write("slow", "last", "third", before="sleep 5; ", grace="6s")
        site.kill_up_when_held("app_helper")
        site.lab.up().ok()
        site.assert_runs("slow", "last", "third")

    @pytest.mark.parametrize(
        ("service", "network", "held"),
        [("other", "last", "app_slow"), ("slow", "new", "app_helper")],
    )
    def test_taking_the_edit_back_starts_what_was_stopped(self, site, service, network, held):
        site.write(service, network, "third", before="sleep 5; ", grace="6s")
        site.kill_up_when_held(held)
        assert "stopped for a handover" in " ".join(site.lab.operations("status").output.split())
        site.write("slow", "last", "third", before="sleep 5; ", grace="6s")
        site.lab.up().ok()
        site.assert_runs("slow", "last", "third")


class TestRunsThatEndEarly:
    def write(self, site, network):
        site.write("web", network, "fourth")
        file = site.lab.folder / "app.yml"
        migration = MIGRATION.format(network=network)
        file.write_text(file.read_text().replace("\nnetworks:\n", f"\n{migration}"))

    def runs(self, site):
        return site.lab.on("phone-1", "cat /var/lib/docker/volumes/app_runs/_data/log").split()

    def test_services_run_again_after_the_failure_of_an_unrelated_resource(self, site, tmp_path):
        self.write(site, "early")
        site.lab.up().ok()
        self.write(site, "failed")
        with site.plain_up(tmp_path, FAILING_PROGRAM) as process:
            wait_for(lambda: site.held() or process.poll() is not None, 100, pause=0.1)
            (tmp_path / "fail").touch()
            output, _ = process.communicate(timeout=site.lab.seconds)
        print(output)
        assert process.returncode
        assert "the old app_web starts again" in output
        assert site.held() == []
        assert wait_for(lambda: site.page() == "fourth", 20)
        assert "scaled down" not in site.lab.operations("status").output

    def test_a_completed_migration_does_not_run_again_in_a_new_network(self, site):
        site.lab.up().ok()
        assert self.runs(site) == ["ran"]

    def test_services_run_again_after_ctrl_c(self, site):
        self.write(site, "interrupted")
        command = site.lab.pulumi_command("up", "--yes", "--skip-preview")
        with site.lab.start(command, ctrl_c=True) as process:
            assert wait_for(lambda: "app_web" in site.held(), site.lab.seconds, pause=0.1)
            os.killpg(process.pid, signal.SIGINT)
            output, _ = process.communicate(timeout=site.lab.seconds)
        print(output)
        assert "the old app_web starts again" in output
        assert wait_for(lambda: site.page() == "fourth", 20)
        site.lab.up().ok()
        assert (site.held(), self.runs(site)) == ([], ["ran"])
        site.lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()
