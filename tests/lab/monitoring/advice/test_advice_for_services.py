"""The advice of `status` for a service, its copies or its certificate ends the problem."""

from datetime import UTC, datetime, timedelta

import pytest
import yaml

from components.names import certificates
from tests.lab.support import self_repair, small_swarm
from tests.lab.support.advice import follow
from tests.lab.support.daily_stack import becomes_well
from tests.lab.support.harness import wait_for
from tests.lab.support.phones import switch

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

ROLES = {"phone-1": "manager", "phone-2": "worker"}
CHECK = {"test": ["CMD", "test", "-e", "/tmp/index.html"], "interval": "2s"}
SERVICES = {
    "page": self_repair.service("phone-1", ports=["8000:80"]),
    "store": self_repair.service("phone-2", volumes=["data:/data"]),
    "once": self_repair.service("phone-2"),
}
SERVICES["page"]["deploy"]["labels"] = {"cloudlet.page.8000": "Notes"}
SERVICES["once"]["deploy"]["restart_policy"] = {"condition": "none"}


def configure(lab, *more_stacks, **settings):
    stacks = {
        "web": {"file": str(lab.folder / "web.yml")},
        "app": {"compose": str(lab.folder / "app" / "compose.yml")},
        **{name: {"file": str(lab.folder / "more.yml")} for name in more_stacks},
    }
    small_swarm.configure(lab, ROLES, stacks=stacks, backup={"every": "1m"}, **settings)
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()


@pytest.fixture(scope="module")
def deployed(lab):
    (lab.folder / "app").mkdir()
    for file, services in {
        "web.yml": SERVICES,
        "more.yml": {"pad": self_repair.service("phone-1")},
        "app/compose.yml": {"db": self_repair.service("phone-1", healthcheck=CHECK)},
    }.items():
        volumes = {"volumes": {"data": {}}} if "store" in services else {}
        (lab.folder / file).write_text(yaml.safe_dump({"services": services, **volumes}))
    configure(lab)
    follow(lab, "not-up", "")
    return lab


@pytest.fixture
def web(deployed):
    yield deployed
    becomes_well(deployed)


def change(lab, service, options):
    lab.on("phone-1", f"docker service update -d --no-resolve-image {options} web_{service}")


def test_a_removed_service(web):
    web.on("phone-1", "docker service rm web_page")
    follow(web, "service-missing", "web_page")


def test_a_service_that_is_scaled_down(web):
    change(web, "page", "--replicas 0")
    follow(web, "service-scaled-down", "web_page")


def test_a_service_that_keeps_restarting(web):
    change(web, "store", "--entrypoint nope")
    follow(web, "service-restarts", "web_store")


def test_a_service_without_a_phone(web):
    change(web, "store", "--reserve-memory 900G")
    follow(web, "service-lacks-tasks", "web_store", "no phone can take a task")


def test_a_service_that_swarm_has_given_up(web):
    web.on("phone-2", "docker kill $(docker ps -q -f name=web_once)")
    follow(web, "service-lacks-tasks", "web_once", "Swarm does not start it again")


def test_an_unhealthy_service_of_a_compose_file(web):
    web.operations("exec", "app_db", "rm", "/tmp/index.html").ok()
    follow(web, "service-unhealthy", "app_db", "on phone-1")


def test_a_page_that_does_not_answer(web):
    web.operations("exec", "web_page", "sh", "-c", "kill $(pidof httpd)").ok()
    follow(web, "page-silent", "Notes")


def test_a_failed_copy(web):
    web.on("phone-2", "chmod a-x /usr/bin/restic")
    mend = {"remove the cause": lambda: web.on("phone-2", "chmod a+x /usr/bin/restic")}
    follow(web, "copy-failed", "web_data", by_hand=mend)


def test_a_late_copy(web):
    made = "grep -s 'made=.' /var/lib/cloudlet/copies/status/web_data || true"
    assert wait_for(lambda: web.on("phone-2", made), 120, pause=2)
    switch(web, "phone-2", "stop", "cloudlet-copies")
    follow(web, "copy-late", "web_data")
    # The reboot has ended the task that Swarm does not start again.
    follow(web, "service-lacks-tasks", "web_once")


def test_a_stack_that_no_up_has_reached(web):
    configure(web, "more")
    follow(web, "stack-missing", "more")


def test_a_certificate_that_expires(web):
    def write(days_ago):
        then = datetime.now(UTC) - timedelta(days=days_ago)
        own = certificates.issue(certificates.new_authority("any", "org", then), ["*.a.org"], then)
        # A value that begins with a dash would be an option.
        text = f"\n{own.chain}{own.key}"
        web.pulumi("config", "set", "--secret", "cloudlet:certificate", text).ok()

    configure(web, "more", names={"pad": "more_pad:80"}, domain="a.org")
    write(720)
    web.lab_up()
    web.up().ok()
    follow(web, "certificate-expires", "", by_hand={"write a new one": lambda: write(0)})
