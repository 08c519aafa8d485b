"""People work in Portainer, beside cloudlet."""

import re
import subprocess
import sys
from types import SimpleNamespace
from urllib.error import HTTPError

import pytest

from tests.support.lab import small_swarm
from tests.support.lab.advice import follow
from tests.support.lab.daily_stack import named, problems
from tests.support.lab.harness import ROOT, wait_for
from tests.support.lab.portainer import SECRET, Portainer, log_in, provide_reset_helper
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

PAGE = (ROOT / "docs/guides/lab.md").read_text(encoding="utf-8")
GUIDE = PAGE.partition("\n## Portainer\n")[2].partition("\n## ")[0]
WATCH = """
services:
  managers:
    image: busybox:1
    command: sleep 1h
    init: true
    deploy: {mode: global, placement: {constraints: [node.role == manager]}}
"""
ADOPTED = """
services: {db: {image: 'busybox:1', command: sleep 1h, init: true, volumes: [data:/data]}}
volumes: {data: {}}
"""
# In the lab dev, `down` asks nothing, because it removes only simulated phones.
BEFORE_DOWN = """
from unittest import mock
from cloudlet.cli import prepare, questions
with mock.patch.object(questions.real_phones, "is_disposable", return_value=False):
    questions.before_down(prepare.stack("dev"), yes=True)
"""


@pytest.fixture(scope="class")
def portainer(lab, own_stack):
    """Its volume has the password, so this stack has a name of its own, too."""
    change_settings(
        lab, stacks=lab.value("stacks") | {f"{own_stack.name}_ui": {"file": "stacks/portainer.yml"}}
    )
    own_stack.write(WATCH)
    lab.up().ok()
    return Portainer(lab)


@pytest.fixture(scope="class")
def mine(lab, own_stack, portainer):
    """The name of a stack that somebody has made in Portainer."""
    name = f"{own_stack.name}_mine"
    container = {
        "Image": "busybox:1",
        "Args": ["sh", "-c", "echo row >>/data/rows; sleep 1h"],
        "Init": True,
        "Mounts": [{"Type": "volume", "Source": f"{name}_data", "Target": "/data"}],
    }
    spec = {"Name": f"{name}_db", "Labels": {"com.docker.stack.namespace": name}}
    portainer.docker("/services/create", spec | {"TaskTemplate": {"ContainerSpec": container}})
    assert wait_for(lambda: f"{name}_db" in small_swarm.running(lab), 60)
    yield name
    if name not in lab.value("stacks"):
        lab.on("phone-1", f"docker stack rm {name}")


@pytest.fixture(scope="class")
def edited(lab, mine):
    """One `up` after three edits: a new password, a demotion, and the stack from Portainer."""
    session, new = Portainer(lab), "a phone's $econd job"
    session.change_password(new)
    assert f"make secret SET={SECRET}" in GUIDE
    run(lab, "make", "secret", f"SET={SECRET}", given=new)
    (home,) = small_swarm.running(lab)[f"{mine}_db"]
    lab.on("phone-1", f"docker stack rm {mine}")
    (lab.folder / f"{mine}.yml").write_text(ADOPTED)
    stacks = lab.value("stacks") | {mine: {"file": str(lab.folder / f"{mine}.yml")}}
    phones = lab.value("phones")
    phones["phone-3"]["role"] = "worker"
    change_settings(lab, stacks=stacks, phones=phones)
    return SimpleNamespace(output=lab.up().ok().output, home=home, password=session.password)


def run(lab, *command, given=""):
    done = subprocess.run(
        command,
        cwd=ROOT,
        env=lab.environment | {"STACK": lab.stack, "PULUMI_OPTION_CONFIG_FILE": str(lab.config)},
        input=given,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=lab.seconds,
        check=False,
    )
    assert done.returncode == 0, done.stdout
    return done.stdout


def services(portainer):
    return [it["Spec"]["Name"] for it in portainer.docker("/services")]


def assert_only_the_password_of_the_labs_file_works(lab, old):
    assert "web_on1" in services(Portainer(lab))
    with pytest.raises(HTTPError, match="422"):
        log_in(old)


@pytest.mark.promise("portainer")
class TestPortainerBesideCloudlet:
    def test_it_takes_the_configured_password_and_lists_the_labs_services(self, portainer):
        assert "web_on1" in services(portainer)

    def test_the_commands_name_a_stack_from_portainer_and_its_volume(self, lab, mine, tmp_path):
        assert f"cloudlet did not deploy {mine}_db" in lab.operations("ps").ok().output
        backup = ("backup", "--volumes", mine, "--file", str(tmp_path / "lab.age"))
        for command in (("status",), ("volumes",), backup):
            printed = lab.operations(*command).ok().output
            assert f"cloudlet did not deploy {mine}_db" in printed
            assert f"the volume {mine}_data of {mine}_db is tied to no phone" in printed

    def test_the_advice_ties_that_volume_to_its_phone(self, lab, portainer, mine):
        (phone,) = small_swarm.running(lab)[f"{mine}_db"]
        constraint = f"node.labels.cloudlet.phone == {phone}"

        def pin(spec):
            spec["TaskTemplate"]["Placement"] = {"Constraints": [constraint]}

        by_hand = {constraint: lambda: portainer.change(f"{mine}_db", pin)}
        follow(lab, "volume-unpinned", f"{mine}_data", by_hand=by_hand)

    def test_down_would_name_that_stack_before_it_ends_with_the_swarm(self, lab, mine):
        said = run(lab, sys.executable, "-c", BEFORE_DOWN)
        assert "Save their compose files first" in said
        assert re.findall("^- the s.*", said, re.MULTILINE) == [f"- the stack {mine}: {mine}_db"]


class TestThePortainerGuide:
    def test_a_lost_password_is_reset_and_a_scaled_up_service_is_scaled_back(
        self, lab, own_stack, portainer, mine
    ):
        """One `refresh up` ends the guide's steps, and is the advice of `status`."""
        portainer.change("web_spare", lambda spec: spec["Mode"]["Replicated"].update(Replicas=2))
        advice = named(lab, "service-scaled-up", "web_spare")
        provide_reset_helper()
        *lines, last = re.findall(r"^make .*", GUIDE.partition("If you have lost")[2], re.MULTILINE)
        printed = ""
        for line in lines:
            new = "".join(re.findall(r"password to login: (\S+)", printed))
            own = line.replace("portainer_", f"{own_stack.name}_ui_")
            printed += run(lab, "bash", "-ec", own, given=new if "secret" in line else "")
        assert f"`{last}`" in advice
        follow(lab, "service-scaled-up", "web_spare")
        assert_only_the_password_of_the_labs_file_works(lab, portainer.password)
        assert f"{mine}_db" in small_swarm.running(lab)

    def test_a_password_that_was_changed_in_portainer_outlasts_up(self, lab, edited):
        assert_only_the_password_of_the_labs_file_works(lab, edited.password)

    def test_after_a_demotion_portainer_works_and_status_has_no_problem(
        self, lab, own_stack, edited
    ):
        assert f"restarted {own_stack.name}_ui_agent" in edited.output
        assert problems(lab) == {}
        session = Portainer(lab)
        # Portainer asks the agents in turn.
        for _ in range(20):
            assert "web_on1" in services(session)

    def test_a_stack_from_portainer_becomes_one_of_the_lab_with_its_data(self, lab, mine, edited):
        assert small_swarm.running(lab)[f"{mine}_db"] == [edited.home]
        rows = f"docker exec $(docker ps -q -f name={mine}_db) cat /data/rows"
        assert "row" in lab.on(edited.home, rows)
        assert "did not deploy" not in lab.operations("ps").ok().output
