"""A template works behind the lab's proxy, or `add` says what is in the way."""

import platform
from dataclasses import replace

import pytest
import yaml

from cloudlet.operations.catalogue.install import is_name
from cloudlet.operations.configuration import lab_secrets
from cloudlet.program import applications
from components.project.layout import current_layout
from tests.support.catalogue_samples import FileLab, write_template

NAMED = 'config.domains = [{serviceName = "web", host = "${main}"}]\nvariables.main = "${domain}"\n'
LOGIN = 'variables.admin_password = "${password}"\n'
IN_FILE = 'config.mounts = [{filePath = "etc/users", content = "ada:${admin_password}"}]\n'


@pytest.fixture
def lab(tmp_path):
    return FileLab.at(tmp_path, catalogue="templates")


def web(keys=""):
    return f"services: {{web: {{image: web, {keys}}}}}\n"


def added(lab, compose, settings="", template="app"):
    write_template(lab.root / "templates", template, compose, settings)
    return lab.add(template)


def login(lab, stack="app"):
    found = applications.describe(lab.lab(), lab.stacks())[stack]
    return found["user"], found["secret"]


@pytest.mark.parametrize(
    "rest", ["", 'config.env = {ADMIN_PASSWORD = "${admin_password}"}', IN_FILE]
)
def test_a_password_that_no_service_gets_is_no_login_and_gets_a_warning(lab, rest):
    assert "no service gets the secret app.ADMIN_PASSWORD" in added(lab, web(), LOGIN + rest)
    assert login(lab) == ("", "")


@pytest.mark.parametrize(
    "compose",
    [
        web("volumes: ['../files/etc/users:/users']"),
        web("volumes: ['../files/etc/users:/users:rw']"),
        web("volumes: ['../files/etc:/etc/app']"),
        web("command: 'serve --login=${ADMIN_PASSWORD}'"),
        web("environment: {USERS: 'ada:${ADMIN_PASSWORD}'}"),
        web("secrets: [users]") + "secrets: {users: {file: ../files/etc/users}}",
    ],
)
def test_a_password_is_a_login_however_it_reaches_a_service(lab, compose):
    assert "no service gets" not in added(lab, compose, LOGIN + IN_FILE)
    assert login(lab) == ("", "app.ADMIN_PASSWORD")


@pytest.mark.parametrize(("keys", "warns"), [("", True), ("env_file: .env", False)])
def test_a_host_that_stays_in_the_env_file_gets_a_warning(lab, keys, warns):
    printed = added(lab, web(keys), NAMED + 'config.env = {ALLOWED = "${main}", PLAIN = "1"}')
    assert ("no service gets ALLOWED of .env" in printed) == warns


def test_linkding_gets_its_first_user(lab):
    settings = 'config.env = {LD_SUPERUSER_NAME = "", LD_SUPERUSER_PASSWORD = "${password}", '
    settings += 'LD_DB_PASSWORD = "${password}"}\n'
    compose, named = (each.replace("web", "linkding") for each in (web(), NAMED))
    assert "warning" not in added(lab, compose, settings + named, "linkding")
    values = lab.environment("linkding", "linkding")
    assert login(lab, "linkding") == ("cloudlet", "linkding.LD_SUPERUSER_PASSWORD")
    assert values["LD_SUPERUSER_PASSWORD"] == lab_secrets.get(lab, login(lab, "linkding")[1])
    assert values["LD_CSRF_TRUSTED_ORIGINS"] == "https://linkding-school.local"


def test_nextcloud_knows_its_address_and_trusts_the_proxy(lab):
    compose = web("environment: [A=1]").replace("web", "nextcloud")
    added(lab, compose, NAMED.replace("web", "nextcloud"), "nextcloud-aio")
    assert lab.environment("nextcloud-aio", "nextcloud").items() >= {
        ("A", "1"),
        ("OVERWRITEPROTOCOL", "https"),
        ("OVERWRITECLIURL", "https://nextcloud-aio-school.local"),
        ("TRUSTED_PROXIES", "10.20.0.0/16"),
    }


def test_a_correction_leaves_what_a_newer_template_sets_itself(lab):
    compose = web("environment: [TRUSTED_PROXIES=*]").replace("web", "nextcloud")
    added(lab, compose, NAMED.replace("web", "nextcloud"), "nextcloud-aio")
    assert lab.environment("nextcloud-aio", "nextcloud")["TRUSTED_PROXIES"] == "*"


@pytest.mark.parametrize(
    ("written", "wanted"),
    [
        ("172.0.0.0/8", "172.0.0.0/8,10.99.0.0/16"),
        ("10.0.0.0/16 ::1", "10.0.0.0/16 ::1 10.99.0.0/16"),
        ("172.16.0.0/12,10.0.0.0/8", "172.16.0.0/12,10.0.0.0/8"),
        ("private_ranges", "private_ranges"),
        ("", ""),
    ],
)
def test_a_variable_with_trusted_proxies_gets_the_labs_pool(lab, written, wanted):
    lab.set_all({"cloudlet:swarm.addressPool": "10.99.0.0/16"})
    settings = f'{NAMED}config.env = {{APP_TRUSTED_PROXIES = "{written}"}}'
    assert "warning" not in added(lab, web("env_file: .env"), settings)
    assert lab.environment("app")["APP_TRUSTED_PROXIES"] == wanted


def test_a_file_with_trusted_proxies_gets_the_labs_pool(lab):
    text = "http:\\n  trusted_proxies:\\n    - 10.0.0.0/16 # Swarm\\n    - ::1\\n  port: 1\\n"
    settings = f'{NAMED}config.mounts = [{{filePath = "a.yaml", content = "{text}"}}]'
    assert "warning" not in added(lab, web("volumes: ['../files/a.yaml:/a.yaml']"), settings)
    (config,) = lab.stacks().specs["app"].configs.values()
    trusted = ["10.20.0.0/16", "10.0.0.0/16", "::1"]
    assert yaml.safe_load(config.data) == {"http": {"trusted_proxies": trusted, "port": 1}}


def test_trusted_proxies_in_the_compose_file_get_a_warning(lab):
    printed = added(lab, web("environment: {TRUSTED_PROXIES: localhost}"), NAMED)
    assert "TRUSTED_PROXIES of web does not trust the lab's proxy; add 10.20.0.0/16" in printed


@pytest.mark.parametrize(
    ("image", "more", "warns"),
    [
        ("postgres:18-alpine", "", True),
        ("docker.io/library/postgres", "", True),
        ("postgres:alpine", "", True),
        ("postgres:17.6", "", False),
        ("postgres:9", "", False),
        ("postgres:18", ", environment: [PGDATA=/var/lib/postgresql/data]", False),
        ("somebody/postgres:latest", "", False),
    ],
)
def test_a_new_postgres_at_the_old_path_gets_a_warning(lab, image, more, warns):
    keys = f"image: '{image}', volumes: ['data:/var/lib/postgresql/data/']{more}"
    printed = added(lab, f"services: {{db: {{{keys}}}}}\nvolumes: {{data: }}")
    assert ("mount the volume at /var/lib/postgresql" in printed) == warns


def test_add_names_the_templates_instructions(lab):
    assert "instructions" not in added(lab, web())
    (lab.root / "templates" / "blueprints" / "app" / "instructions.md").write_text("Read me")
    assert "Read apps/second/instructions.md" in lab.add("app", "second")


def test_simulated_phones_count_with_this_computers_processor(tmp_path, platforms, monkeypatch):
    monkeypatch.setattr(platform, "machine", lambda: "x86_64")
    platforms.remove("linux/arm64")
    key = current_layout().generated / "labs" / "school" / "id"
    lab = FileLab.at(tmp_path, catalogue="templates", ssh={"user": "a", "privateKeyFile": str(key)})
    assert "not for most phones" in added(lab, web())
    assert "warning" not in replace(lab, name="dev").add("app", "second")


def test_add_takes_a_name_with_spaces_as_search_does(lab):
    write_template(lab.root / "templates", "uptime-kuma", web())
    assert is_name("Uptime Kuma")
    assert "has the stack uptime-kuma" in lab.add("Uptime Kuma")


@pytest.mark.parametrize(
    ("mounts", "count"),
    [
        ("music:/a:ro", 1),
        ("music:/music:ro", 1),
        ("/srv/music:/music:ro", 1),
        ("music:/media", 1),
        ("music:/a:ro, music:/b", 0),
        ("music:/app/media", 0),
    ],
)
def test_add_says_how_files_get_into_a_library_or_a_volume_that_no_service_writes(
    lab, mounts, count
):
    said = added(lab, web(f"volumes: [{mounts}]") + "volumes: {music: {}}")
    assert said.count("`make cp FROM=<folder> TO=app_") == count
