"""The shortest way from a line in the lab's file to a page with HTTPS."""

import pytest

from tests.support.lab.harness import wait_for
from tests.support.lab.https import CATALOGUE, make_authority, reaches
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.small_swarm import PAGE_IN_VOLUME

pytestmark = pytest.mark.ci

ASK = """curl -fsS -o /tmp/root.crt http://127.0.0.1/root.crt &&
curl -fsS --cacert /tmp/root.crt --resolve page-dev.local:443:127.0.0.1 https://page-dev.local/"""


def test_a_visitor_who_trusts_the_labs_root_opens_an_application_by_name(lab, own_stack):
    page, greeter = f"{own_stack.name}_page", f"{own_stack.name}-greeter"
    own_stack.write(PAGE_IN_VOLUME)
    change_settings(lab, names={"page": page}, catalogue=str(CATALOGUE), proxyNetwork="perStack")
    lab.lab_up()
    lab.operations("add", "greeter", "--name", greeter).ok()
    lab.pulumi("config", "set", "--path", "cloudlet:names.both.service", page).ok()
    path = 'cloudlet:names.both.paths["/index.html"]'
    lab.pulumi("config", "set", "--path", path, f"{greeter}_web:8080").ok()
    make_authority(lab)
    lab.up().ok()
    assert lab.on("phone-1", ASK) == "hello\n"
    password = lab.operations("secret", "get", f"{greeter}.ADMIN_PASSWORD").ok().output
    greeting = lab.on("phone-1", ASK.replace("page-dev", f"{greeter}-dev"))
    assert greeting == f"https://{greeter}-dev.local {password}"
    both = ASK.replace("page-dev", "both-dev")
    assert [lab.on("phone-1", both + path) for path in ("", "index.html")] == ["hello\n", greeting]
    assert reaches(lab, page, page, 8000)
    assert not reaches(lab, page, f"{greeter}_web", 8080)
    lab.operations("status", "--check").ok()
    lab.on("phone-1", f"docker service rm {page}")
    assert wait_for(lambda: not lab.on("phone-1", f"docker ps -q -f name={page}"), 30)
    closed = lab.operations("status", "--check")
    assert closed.status == 1
    assert f"{page} is missing" in closed.output
    assert "does not answer at https://page-dev.local" in closed.output
    lab.pulumi("refresh", "--yes", "--skip-preview").ok()
