"""The shortest way from a line in the lab's file to a page with HTTPS."""

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.harness import wait_for
from tests.lab.support.https import CATALOGUE, make_authority, reaches
from tests.lab.support.small_swarm import PAGE_IN_VOLUME

pytestmark = [pytest.mark.ci, pytest.mark.phones(1)]

ASK = """curl -fsS -o /tmp/root.crt http://127.0.0.1/root.crt &&
curl -fsS --cacert /tmp/root.crt --resolve page-dev.local:443:127.0.0.1 https://page-dev.local/"""


def test_a_visitor_who_trusts_the_labs_root_opens_an_application_by_name(lab):
    (lab.folder / "page.yml").write_text(PAGE_IN_VOLUME)
    stacks = {"site": {"file": str(lab.folder / "page.yml")}}
    settings = {
        "names": {"page": "site_page"},
        "catalogue": str(CATALOGUE),
        "proxyNetwork": "perStack",
    }
    small_swarm.configure(lab, {"phone-1": "manager"}, stacks=stacks, **settings)
    lab.lab_up()
    lab.operations("add", "greeter").ok()
    lab.pulumi("config", "set", "--path", "cloudlet:names.both.service", "site_page").ok()
    path = 'cloudlet:names.both.paths["/index.html"]'
    lab.pulumi("config", "set", "--path", path, "greeter_web:8080").ok()
    make_authority(lab)
    lab.up().ok()
    assert lab.on("phone-1", ASK) == "hello\n"
    password = lab.operations("secret", "get", "greeter.ADMIN_PASSWORD").ok().output
    greeting = lab.on("phone-1", ASK.replace("page-dev", "greeter-dev"))
    assert greeting == f"https://greeter-dev.local {password}"
    both = ASK.replace("page-dev", "both-dev")
    assert [lab.on("phone-1", both + path) for path in ("", "index.html")] == ["hello\n", greeting]
    assert reaches(lab, "site_page", "site_page", 8000)
    assert not reaches(lab, "site_page", "greeter_web", 8080)
    lab.operations("status", "--check").ok()
    lab.on("phone-1", "docker service rm site_page")
    assert wait_for(lambda: not lab.on("phone-1", "docker ps -q -f name=site_page"), 30)
    closed = lab.operations("status", "--check")
    assert closed.status == 1
    assert "site_page is missing" in closed.output
    assert "does not answer at https://page-dev.local" in closed.output
