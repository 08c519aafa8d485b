"""Each built-in template starts its real program, and a visitor logs in to it by its name."""

import re
import socket

import pytest

from cloudlet.operations.lifecycle.summary import summary
from tests.support.lab import real_programs
from tests.support.lab.harness import wait_for
from tests.support.lab.https import Visitor, container, make_authority, phones_of
from tests.support.lab.recommended import VISITS

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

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


def add_offline(lab, app):
    """Then changes only the images, because the dev lab shares the storage of this registry."""
    with socket.socket() as closed, pytest.MonkeyPatch.context() as patch:
        closed.bind(("127.0.0.1", 0))
        patch.setitem(lab.environment, "https_proxy", f"http://127.0.0.1:{closed.getsockname()[1]}")
        patch.setitem(lab.environment, "no_proxy", "")
        print(lab.operations("add", app).ok().output)
    file = lab.folder / "apps" / app / "compose.yaml"
    images = (real_programs.image_of(it) for it in VISITS[app].programs)
    file.write_text(re.sub(r"image: .*", lambda _: f"image: {next(images)}", file.read_text()))


@pytest.fixture(scope="module")
def visitor(lab, tmp_path_factory):
    programs = {each for visit in VISITS.values() for each in visit.programs}
    real_programs.provide(sorted(programs), tmp_path_factory.mktemp("images"))
    made = Visitor()
    made.arrive()
    yield made
    made.leave()


@pytest.fixture(scope="module")
def printed(lab, visitor):
    """The last lines of `up`."""
    lab.configure(stacks=None, secrets=None, proxyNetwork="perStack")
    for app in VISITS:
        add_offline(lab, app)
    (lab.folder / "apps" / "gitea" / "compose.override.yaml").write_text(ROOT)
    make_authority(lab)
    lab.up().ok()
    visitor.trust(lab.on("phone-1", "curl -fsS http://127.0.0.1/root.crt"))
    lines = "\n".join(summary(lab.outputs(), "dev"))
    print(lines)
    return lines


def address_of(app, printed):
    return re.search(rf"{app} +(https://\S+)", printed)[1]


@pytest.fixture(scope="module")
def logins(lab, visitor, printed):
    """By application, the step that logs in."""
    known = {}

    def await_page(url):
        status = ["--location", "--output /dev/null", "--write-out '%{http_code}'"]
        assert wait_for(lambda: visitor.get(url, " ".join(status)) == "200", 120, pause=2), url

    def login(app):
        visit, address = VISITS[app], address_of(app, printed)
        line = re.search(rf"{app} +(?:user (\S+); )?`make secret GET=(\S+)`", printed)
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


@pytest.mark.parametrize("app", [app for app, visit in VISITS.items() if visit.open_forms])
def test_a_stranger_cannot_make_an_account(visitor, printed, logins, app):
    logins(app)
    for path, field in VISITS[app].open_forms:
        page = visitor.get(address_of(app, printed) + path, "--location")
        assert "<body" in page
        assert not re.search(rf"name=.?{field}\b", page)


def test_each_service_becomes_healthy_at_its_first_start(lab, printed):
    listed = "docker ps --all --format '{{.Names}} {{.Status}}'"
    lines = [line for phone in lab.phones for line in lab.on(phone, listed).splitlines()]
    own = [line for line in lines if line.partition("_")[0] in VISITS]
    assert len(own) == sum(len(visit.programs) for visit in VISITS.values()), own
    assert all(line.endswith("(healthy)") for line in own), own


def test_wordpress_reaches_itself_by_its_name(visitor, logins):
    checked = visitor.steps({**logins("wordpress"), "script": LOOPBACK})["value"]
    assert checked["status"] == "good", checked


def test_a_container_trusts_its_own_name_with_the_labs_root(lab, logins):
    logins("gitea")
    (phone,) = phones_of(lab, "gitea_gitea")
    url = "https://gitea-dev.local/api/healthz"
    call = f"docker exec {container('gitea_gitea')} curl -fsS {url}"
    assert '"pass"' in lab.on(phone, f"{call} --cacert /lab-root.crt")
    assert "certificate" in lab.on(phone, f"! {call} 2>&1")


def test_a_second_up_and_a_refresh_find_nothing_to_change(lab, printed):
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
