"""A template starts behind the proxy's login, unless cloudlet has set its admin's password."""

import pytest

from cloudlet.operations.configuration import lab_secrets
from cloudlet.operations.configuration.add import add
from cloudlet.operations.configuration.remove import remove
from cloudlet.program import applications
from tests.support.catalogue_samples import FileLab, write_template

NAMED = 'config.domains = [{serviceName = "web", port = 80}]\n'
GENERATED = 'config.env = {ADMIN_PASSWORD = "${password}", DB_PASSWORD = "${password}"}'
WEB = "services: {web: {image: web, env_file: .env}}"
PORTS = """
x-database: &database {image: db, ports: [5432]}
services:
  web: {image: web, ports: ["8080:80", "8443:8443", "443:443/udp", "${MORE:-81}:${MORE:-81}"]}
  db: {<<: *database}
  mail: {image: mail, ports: [{target: 8025, published: 8025}, "9000-9001:9000-9001"]}
  dns: {image: dns, ports: ["5300:53/udp", "5380:5380"]}
"""


@pytest.fixture
def lab(tmp_path):
    return FileLab.at(tmp_path, catalogue="templates")


def added(lab, settings=NAMED, compose=WEB, **about):
    write_template(lab.root / "templates", "app", compose, settings, **about)
    return lab.add("app")


def published(lab):
    services = lab.stacks().specs["app"].services.values()
    return {port.target for service in services for port in service.ports}


@pytest.mark.parametrize(
    ("settings", "about"),
    [
        ("", {}),
        (GENERATED, {}),
        (GENERATED, {"adminPassword": "MISSING"}),
        (GENERATED, {"adminPassword": ["ADMIN_PASSWORD"]}),
        ('config.env = {ADMIN_PASSWORD = ""}', {"adminPassword": "ADMIN_PASSWORD"}),
    ],
)
def test_an_application_gets_the_login_whatever_its_variables_are_called(lab, settings, about):
    added(lab, NAMED + settings, **about)
    assert lab.written["names"] == {"app": {"service": "app_web:80", "login": True}}


def test_add_says_how_to_log_in_and_how_to_remove_the_login(lab):
    printed = added(lab)
    assert "app: user admin; `make secret GET=namePasswords.app" in printed
    assert "write login: false under names.app" in printed
    assert lab_secrets.get(lab, "namePasswords.app") not in printed
    assert applications.describe(lab.lab(), lab.stacks()) == {}


def test_a_declared_admins_password_replaces_the_login_and_keeps_the_ports(lab):
    printed = added(lab, NAMED + GENERATED, PORTS, adminPassword="ADMIN_PASSWORD")
    assert lab.written["names"] == {"app": "app_web:80"}
    assert {5432, 8443} < published(lab)
    assert "namePasswords" not in printed


@pytest.mark.parametrize("settings", [NAMED, ""], ids=["with a name", "without"])
def test_no_port_bypasses_the_login_and_add_names_the_closed_ones(lab, settings):
    printed = added(lab, settings, PORTS)
    assert published(lab) == {53}
    assert "5432 of db; 8025, 9000-9001:9000-9001 of mail; 5380:5380 of dns" in printed
    assert "apps/app/compose.override.yaml" in printed
    assert "warning" not in printed


@pytest.mark.parametrize("about", [{}, {"adminPassword": "ADMIN_PASSWORD"}])
def test_add_names_the_port_that_a_hostname_closes(lab, about):
    closed = "web does not publish 8080:80, because the hostname app takes its place"
    assert closed in added(lab, NAMED + GENERATED, PORTS, **about)
    assert "keepPort: true under names.app" in lab.add_path("apps/app")
    lab.unset("cloudlet:names")
    lab.set_all({"cloudlet:names.app.service": "app_web:80", "cloudlet:names.app.keepPort": "true"})
    assert "does not publish" not in lab.add_path("apps/app")


@pytest.mark.parametrize("more", [(), ("apps/app/mine.yaml",)])
def test_the_ports_stay_closed_if_add_gets_the_compose_file_for_the_folder(lab, more):
    added(lab, compose=PORTS)
    remove(lab, "app", lab.root, print)
    (lab.root / "apps/app/mine.yaml").write_text("services: {db: {hostname: mine}}")
    paths = [lab.root / path for path in ("apps/app/compose.yaml", *more)]
    for _ in range(2):
        add(lab, paths, "other", lab.root, print)
        services = lab.stacks().specs["other"].services
        assert services["db"].ports == services["mail"].ports == ()


def test_the_owner_opens_a_port_in_the_file_that_add_names(lab):
    added(lab, compose=PORTS)
    file = lab.root / "apps" / "app" / "compose.override.yaml"
    file.write_text(file.read_text().replace("!override []", "!override ['2525:25']", 1))
    assert published(lab) == {53}
    for printed in (lab.add("app"), lab.add_path("apps/app")):
        assert "closes 2525/tcp of db" in printed
        assert "keepPort: [2525]" in printed
    lab.set_all({"cloudlet:names.app.keepPort[0]": "2525"})
    assert published(lab) == {25, 53}


def test_a_templates_ports_stay_closed_after_its_login_is_removed(lab):
    added(lab, compose=PORTS)
    lab.set_all({"cloudlet:names.app.login": "false"})
    assert published(lab) == {53}


def test_a_second_add_keeps_the_owners_decision_and_the_password(lab):
    added(lab)
    lab.set_all({"cloudlet:names.app.login": "false"})
    before = lab.written
    lab.add("app")
    remove(lab, "app", lab.root, print)
    lab.add("app")
    assert lab.written == before


def test_a_templates_folder_gets_the_login_in_a_lab_that_lacks_its_admins_password(lab):
    added(lab, NAMED + GENERATED, adminPassword="ADMIN_PASSWORD")
    other = FileLab.at(lab.root, catalogue="templates")
    (lab.root / "apps" / "app" / ".env").write_text("")
    assert "GET=namePasswords.app" in other.add_path("apps/app")
    assert other.written["names"]["app"]["login"] is True
