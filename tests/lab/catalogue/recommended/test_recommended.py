"""Real programs start after `add` and `up`, and a visitor logs in to each one by its name.

CLOUDLET_TEMPLATES names a copy of Dokploy's templates. Without it, the tests use their own.
"""

import os
import re
import shutil
from pathlib import Path

import pytest

from cloudlet.operations.catalogue.search import RECOMMENDED
from cloudlet.operations.lifecycle.summary import summary
from tests.lab.support import real_programs
from tests.lab.support.harness import wait_for
from tests.lab.support.https import CATALOGUE, Visitor, container, make_authority, phones_of
from tests.lab.support.recommended import EMAIL, PASSWORD, VISITS

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

TEMPLATES = Path(os.environ.get("CLOUDLET_TEMPLATES") or CATALOGUE)
OF_EVERY_LAB = {"postgres": "postgres:14-alpine"}
ROOT = """
services:
  gitea:
    configs: [{source: lab-root, target: /lab-root.crt}]
configs:
  lab-root: {environment: CLOUDLET_ROOT_CERTIFICATE}
"""
# WordPress's own check whether it can start its scheduled jobs.
LOOPBACK = """(async () => {
  const nonce = await (await fetch("/wp-admin/admin-ajax.php?action=rest-nonce")).text();
  const path = "/?rest_route=/wp-site-health/v1/tests/loopback-requests";
  return (await fetch(path, {headers: {"X-WP-Nonce": nonce}})).json();
})()"""


def with_our_images(app, catalogue):
    """Copies the template, and changes only its images."""
    template = Path("blueprints", RECOMMENDED[app])
    file = shutil.copytree(TEMPLATES / template, catalogue / template) / "docker-compose.yml"
    images = (OF_EVERY_LAB.get(it) or real_programs.image_of(it) for it in VISITS[app].programs)
    file.write_text(re.sub(r"image: .*", lambda _: f"image: {next(images)}", file.read_text()))


@pytest.fixture(scope="module")
def visitor(lab, tmp_path_factory):
    programs = {each for visit in VISITS.values() for each in visit.programs} - OF_EVERY_LAB.keys()
    real_programs.provide(sorted(programs), tmp_path_factory.mktemp("images"))
    made = Visitor()
    made.arrive()
    yield made
    made.leave()


@pytest.fixture(scope="module")
def printed(lab, visitor):
    """The last lines of `up`."""
    catalogue = lab.folder / "templates"
    lab.configure(stacks=None, secrets=None, proxyNetwork="perStack", catalogue=str(catalogue))
    for app in VISITS:
        with_our_images(app, catalogue)
        print(lab.operations("add", app).ok().output)
    (lab.folder / "apps" / "gitea" / "compose.override.yaml").write_text(ROOT)
    make_authority(lab)
    lab.up().ok()
    visitor.trust(lab.on("phone-1", "curl -fsS http://127.0.0.1/root.crt"))
    lines = "\n".join(summary(lab.outputs(), "dev"))
    print(lines)
    return lines


@pytest.fixture(scope="module")
def logins(lab, visitor, printed):
    """By application, the step that logs in. The first call makes the account that it needs."""
    known = {}

    def await_page(url):
        status = ["--location", "--output /dev/null", "--write-out '%{http_code}'"]
        assert wait_for(lambda: visitor.get(url, " ".join(status)) == "200", 120, pause=2), url

    def login(app):
        visit, address = VISITS[app], re.search(rf"{app} +(https://\S+)", printed)[1]
        if visit.setup:
            assert re.search(rf"{app} +cloudlet knows no login", printed)
            await_page(address + visit.setup)
            visitor.steps({"url": address + visit.setup, "fields": visit.account})
            user, password = EMAIL, PASSWORD
        else:
            line = re.search(rf"{app} +(?:user (\w+); )?`make secret GET=(\S+)`", printed)
            user, password = line[1], lab.operations("secret", "get", line[2]).ok().output.strip()
        await_page(address + visit.login)
        fields = {visit.password: password, **({visit.user: user} if visit.user else {})}
        return {"url": address + visit.login, "fields": fields}

    return lambda app: known.get(app) or known.setdefault(app, login(app))


@pytest.mark.parametrize("app", VISITS)
def test_a_visitor_gets_in_with_the_right_password_only(visitor, logins, app):
    visit, right = VISITS[app], logins(app)
    wrong = {**right, "fields": {**right["fields"], visit.password: "a-wrong-password"}}
    script = f"fetch('{visit.private}').then(answer => answer.text())"
    assert visit.inside not in visitor.steps({**wrong, "script": script})["value"]
    page = visitor.steps({**right, "script": script})
    assert visit.inside in page["value"], page["text"]


def test_wordpress_reaches_itself_by_its_name(visitor, logins):
    checked = visitor.steps({**logins("wordpress"), "script": LOOPBACK})["value"]
    assert checked["status"] == "good", checked


def test_a_container_trusts_its_own_name_with_the_labs_root(lab, logins):
    logins("gitea")
    (phone,) = phones_of(lab, "gitea_gitea")
    url = "https://gitea-dev.local/api/healthz"
    call = f"docker exec {container('gitea_gitea')} /usr/bin/wget -O- {url}"
    assert '"pass"' in lab.on(phone, f"{call} --ca-certificate=/lab-root.crt")
    assert "not trusted" in lab.on(phone, f"! {call} 2>&1")


def test_a_second_up_and_a_refresh_find_nothing_to_change(lab, printed):
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
