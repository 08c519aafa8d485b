"""`status` names what is wrong with a service, its copies or its certificate, and its advice
fixes the problem."""

import re
from datetime import UTC, datetime, timedelta
from html import unescape

import pytest
import yaml

from components.names import certificates
from tests.support.lab.advice import fix
from tests.support.lab.daily_stack import end_of_up, named, problems
from tests.support.lab.self_repair import service
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow


def with_deploy(phone, **deploy):
    made = service(phone)
    made["deploy"] |= deploy
    return made


PAGE = with_deploy("phone-1", labels={"cloudlet.page.8000": "Notes"}) | {"ports": ["8000:80"]}
STORE = service("phone-2", volumes=["data:/data"])
ONCE = with_deploy("phone-2", restart_policy={"condition": "none"})


@pytest.fixture(scope="class")
def deploy(lab, own_stack):
    """Deploys the services as the scenario's stack, and returns the name of the first one."""

    def deploy(**services):
        volumes = {"volumes": {"data": {}}} if STORE in services.values() else {}
        own_stack.write(yaml.safe_dump({"services": services, **volumes}))
        lab.up().ok()
        return f"{own_stack.name}_{next(iter(services))}"

    return deploy


def change(lab, name, options):
    lab.on("phone-1", f"docker service update -d --no-resolve-image {options} {name}")


def test_a_removed_service_is_named_in_the_text_on_the_page_and_by_up(lab, deploy):
    name = deploy(pad=service("phone-4"), page=PAGE)
    assert not re.search("warning|error:", end_of_up(lab))
    first = lab.operations("status", "--check").ok().output.splitlines()[0]
    assert first == "The lab dev is healthy: 4 phones, 8 services, 1 page."

    lab.on("phone-1", f"docker service rm {name}")
    message = named(lab, "service-missing", name)
    page = lab.folder / "lab.html"
    lines = lab.operations("status", "--html", str(page)).ok().output.splitlines()
    assert lines[:2] == ["The lab dev has 1 problem:", f"- {message}"]
    assert message in unescape(re.sub("</?code>", "`", page.read_text()))
    assert f"error: {message}" in end_of_up(lab)
    # A refresh takes the service out of the state, which must not hide the problem.
    lab.pulumi("refresh", "--yes", "--skip-preview").ok()
    assert ("service-missing", name) in problems(lab)
    fix(lab, "service-missing", name)


class TestFaultsOfOneStack:
    @pytest.fixture(scope="class")
    @classmethod
    def stack(cls, own_stack, deploy):
        pair = with_deploy("phone-2", replicas=2)
        deploy(pair=pair, single=service("phone-1"), store=STORE, once=ONCE)
        return own_stack.name

    def test_a_failed_copy(self, lab, stack):
        lab.on("phone-2", "chmod a-x /usr/bin/restic")
        repair = {"remove the cause": lambda: lab.on("phone-2", "chmod a+x /usr/bin/restic")}
        fix(lab, "copy-failed", f"{stack}_data", by_hand=repair)

    def test_a_service_that_is_scaled_down(self, lab, stack):
        pair, single = f"{stack}_pair", f"{stack}_single"
        change(lab, pair, "--replicas 1")
        change(lab, single, "--replicas 0")
        named(lab, "service-scaled-down", pair, "from 2 to 1")
        fix(lab, "service-scaled-down", single, "from 1 to 0")

    def test_a_service_without_a_phone_is_named_with_the_schedulers_reason(self, lab, stack):
        name = f"{stack}_store"
        change(lab, name, "--reserve-memory 900G")
        named(lab, "service-lacks-tasks", name, "insufficient resources")
        fix(lab, "service-lacks-tasks", name, "no phone can take a task")

    def test_a_service_that_cannot_start_is_named_with_its_error(self, lab, stack):
        name = f"{stack}_store"
        change(lab, name, "--entrypoint nope")
        named(lab, "service-restarts", name, '"nope": executable file not found')
        assert f"error: {name} keeps restarting" in end_of_up(lab)
        fix(lab, "service-restarts", name)

    def test_a_service_that_swarm_has_given_up(self, lab, stack):
        name = f"{stack}_once"
        lab.on("phone-2", f"docker kill $(docker ps -q -f name={name})")
        fix(lab, "service-lacks-tasks", name, "Swarm does not start it again")


def test_a_compose_file_that_no_up_has_reached_and_then_its_unhealthy_service(lab, own_stack):
    check = {"test": ["CMD", "test", "-e", "/tmp/index.html"], "interval": "2s"}
    services = {"db": service("phone-1", healthcheck=check)}
    own_stack.write(yaml.safe_dump({"services": services}), key="compose")
    fix(lab, "stack-missing", own_stack.name)
    name = f"{own_stack.name}_db"
    lab.operations("exec", name, "rm", "/tmp/index.html").ok()
    fix(lab, "service-unhealthy", name, "on phone-1")


@pytest.mark.parametrize("settings", [{}, {"entryAddress": None}], ids=["direct", "by_a_manager"])
def test_a_page_that_does_not_answer_is_named_although_its_service_runs(lab, deploy, settings):
    """Without entryAddress, this computer is outside the phones' network, so a manager asks."""
    change_settings(lab, **settings)
    name = deploy(page=PAGE)
    assert not problems(lab)
    lab.operations("exec", name, "sh", "-c", "kill $(pidof httpd)").ok()
    named(lab, "page-silent", "Notes", f"make logs SERVICE={name}")
    assert len(problems(lab)) == 1
    fix(lab, "page-silent", "Notes")


def test_a_certificate_that_expires(lab):
    def write(days_ago):
        then = datetime.now(UTC) - timedelta(days=days_ago)
        own = certificates.issue(certificates.new_authority("any", "org", then), ["*.a.org"], then)
        # A value that begins with a dash would be an option.
        text = f"\n{own.chain}{own.key}"
        lab.pulumi("config", "set", "--secret", "cloudlet:certificate", text).ok()

    change_settings(lab, names={"pad": "web_on1:80"}, domain="a.org")
    write(720)
    lab.lab_up()
    lab.up().ok()
    fix(lab, "certificate-expires", "", by_hand={"write a new one": lambda: write(0)})
