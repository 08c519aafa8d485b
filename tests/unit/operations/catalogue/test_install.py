"""`add NAME` turns a template into a stack that runs by its name."""

import base64
import hmac
import json
import os
import random

import pytest

from cloudlet.operations.catalogue.install import is_name
from cloudlet.operations.configuration import image_tags, lab_secrets
from cloudlet.operations.configuration.add import add
from cloudlet.operations.configuration.remove import remove
from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle.summary import summary
from cloudlet.program import applications
from components.compose.model import ImageVolumes
from components.storage.folders.last_deployment import LastDeployment
from tests.support.catalogue_samples import FileLab, everything_in, write_template

COMPOSE = """
services:
  web:
    image: notes:1  # a comment stays
    env_file: .env
    environment: {LINK: "http://${DOMAIN}/a", DIRECT: "http://${DOMAIN}:8080"}
    ports: [22222:22]
    volumes: [../files/etc/notes.conf:/etc/notes.conf:ro]
  db:
    image: postgres:17
    environment: [POSTGRES_PASSWORD]
    volumes: [data:/data]
volumes: {data: }
"""
SETTINGS = """
[variables]
main_domain = "${domain}"
db = "${password:32}"
[[config.domains]]
serviceName = "web"
port = 8080
host = "${main_domain}"
[config.env]
DOMAIN = "${main_domain}"
POSTGRES_PASSWORD = "${db}"
DATABASE = "postgres://notes:${db}@db/notes"
ADMIN_USER = "ada"
ADMIN_PASSWORD = "${password}"
[[config.mounts]]
filePath = "/etc/notes.conf"
content = "url=http://${main_domain} db=${db} key=${hash:20} shell=${HOME} $x"
"""
ADMIN = {"adminPassword": "ADMIN_PASSWORD"}
PLAIN = "services: {web: {image: web, env_file: .env}}"


@pytest.fixture
def lab(tmp_path):
    write_template(tmp_path / "templates", "notes", COMPOSE, SETTINGS, **ADMIN)
    return FileLab.at(tmp_path, catalogue="templates")


def added(lab, settings, compose=PLAIN):
    write_template(lab.root / "templates", "app", compose, settings)
    return lab.add("app")


def test_a_template_becomes_a_folder_a_stack_and_a_name(lab):
    assert "starts it at https://notes-school.local" in lab.add("notes")
    assert lab.written["stacks"] == {"notes": {"compose": "apps/notes", "sandbox": True}}
    assert lab.written["names"] == {"notes": "notes_web:8080"}
    folder = lab.root / "apps" / "notes"
    assert (folder / "LICENSE").read_text() == "Do as you like.\n"
    assert "# a comment stays" in (folder / "compose.yaml").read_text()
    ports = lab.stacks().specs["notes"].services["web"].ports
    assert [(port.published, port.target) for port in ports] == [(22222, 22)]


def test_generated_values_reach_variables_and_files_but_lie_nowhere_plain(lab):
    printed = lab.add("notes")
    db, key = (lab_secrets.get(lab, f"notes.{name}") for name in ("POSTGRES_PASSWORD", "FILE"))
    assert (len(db), len(key)) == (32, 20)
    assert lab.environment("notes", "db") == {"POSTGRES_PASSWORD": db}
    assert lab.environment("notes")["DATABASE"] == f"postgres://notes:{db}@db/notes"
    (config,) = lab.stacks().specs["notes"].configs.values()
    address = "https://notes-school.local"
    assert config.data.decode() == f"url={address} db={db} key={key} shell=${{HOME}} $x"
    plain = b"".join(filter(None, everything_in(lab.root).values())).decode() + printed
    assert not any(secret in plain for secret in lab.lab().secret_values)


def test_the_applications_address_has_https_and_follows_the_labs_domain(lab):
    lab.add("notes")
    lab.set_all({"cloudlet:domain": "school.internal"})
    environment = lab.environment("notes")
    assert environment["LINK"] == "https://notes.school.internal/a"
    assert environment["DIRECT"] == "https://notes.school.internal"


def test_a_service_can_read_its_files_whatever_the_umask_is(lab):
    before = os.umask(0o077)
    try:
        lab.add("notes")
    finally:
        os.umask(before)
    file = lab.root / "apps" / "notes" / "files" / "etc" / "notes.conf"
    assert [each.stat().st_mode & 0o777 for each in (file, file.parent)] == [0o644, 0o755]


def test_up_says_how_to_log_in(lab):
    lab.add("notes")
    added(lab, "", "services: {web: {image: web, ports: ['8000:80', '5433:5432']}}")
    (lab.root / "apps" / "app" / "compose.override.yaml").unlink()
    lines = summary({"applications": applications.describe(lab.lab(), lab.stacks())}, "school")
    assert lines == [
        "",
        "Where to look",
        "  app  10.0.0.1:5433, http://10.0.0.1:8000",
        "",
        "How to log in",
        "  app    cloudlet knows no login; if it still needs an admin, open it before somebody "
        "else does",
        "  notes  user ada; `make secret GET=notes.ADMIN_PASSWORD STACK=school` prints the "
        "password",
    ]


def test_a_second_application_has_other_passwords(lab):
    write_template(lab.root / "templates", "notes", COMPOSE.replace("22222:22", ""), SETTINGS)
    lab.add("notes")
    lab.add("notes", "diary")
    assert lab.environment("notes", "db") != lab.environment("diary", "db")


def test_a_removal_names_the_volume_of_an_images_folder(lab, monkeypatch):
    lab.add("notes")
    last = LastDeployment(services={"notes_db": ImageVolumes(paths=("/store",))})
    monkeypatch.setattr("cloudlet.operations.last_deployed.of_stack", lambda *_: last)
    lines = []
    remove(lab, "notes", lab.root, lines.append)
    assert "stay on the phones: notes_data, notes_of-db-store." in "\n".join(lines)


def test_passwords_and_edits_survive_a_second_add_and_a_removal(lab):
    lab.add("notes")
    with (lab.root / "apps" / "notes" / ".env").open("a") as file:
        file.write("MINE=1\n")
    before, lines = lab.stacks().specs, []
    lab.add("notes")
    remove(lab, "notes", lab.root, lines.append)
    said = "\n".join(lines)
    assert "These volumes stay on the phones: notes_data." in said
    assert "`make delete-volume VOLUME=notes_data" in said
    assert "cloudlet:removedStacks.notes has its settings and names" in said
    assert not {"stacks", "names"} & lab.written.keys()
    lab.add("notes")
    assert lab.stacks().specs == before


def test_a_templates_folder_keeps_its_sandbox_when_it_is_added_as_a_folder(lab):
    added(lab, "")
    remove(lab, "app", lab.root, print)
    add(lab, [lab.root / "apps" / "app"], "", lab.root, print)
    assert lab.written["stacks"]["app"]["sandbox"] is True


def test_each_host_gets_a_name_and_each_path_its_service(lab):
    settings = """
    variables = {main = "${domain}"}
    config.env = ["API=ws://api-${main}/x", "SITE=${main}"]
    config.domains = [
      {serviceName = "api", port = 2, host = "${main}", path = "/api"},
      {serviceName = "api", port = 3, host = "${main}", path = "/.well-known/"},
      {serviceName = "api", port = 4, host = "${main}", path = "/a b"},
      {serviceName = "web", port = 1, host = "${main}"},
      {serviceName = "api", port = 2, host = "api-${main}"},
    ]"""
    printed = added(lab, settings, "services: {web: {image: a, env_file: .env}, api: {image: b}}")
    assert lab.written["names"] == {
        "app": {
            "service": "app_web:1",
            "login": True,
            "paths": {"/api": "app_api:2", "/.well-known": "app_api:3"},
        },
        "app-api": {"service": "app_api:2", "login": True},
    }
    assert lab.environment("app") == {
        "API": "wss://app-api-school.local/x",
        "SITE": "app-school.local",
        "HOSTNAME": "0.0.0.0",
    }
    assert "sends the path /a b to app_api:4" in printed


def test_a_name_leads_to_a_service_that_swarm_renames(lab):
    added(lab, 'config.domains = [{serviceName = "my.web"}]', "services: {my.web: {image: a}}")
    assert lab.written["names"] == {"app": {"service": "app_my-web:80", "login": True}}


def test_a_secret_never_replaces_a_variable_that_only_has_its_name(lab):
    added(lab, 'variables = {key = "${password}"}\nconfig.env = {KEY = "base:${key}"}')
    assert lab.environment("app") == {"KEY": "base:" + lab_secrets.get(lab, "app.KEY_2")}


def test_a_token_is_signed_with_its_secret(lab):
    added(
        lab,
        """
        [variables]
        token = "${jwt:key:claims}"
        key = "${base64:48}"
        claims = '{"role": "anon", "exp": ${timestamps:2030-01-01T00:00:00Z}}'
        [config]
        env = ["TOKEN=${token}", "KEY=${key}"]
        """,
    )
    values = lab.environment("app")
    assert len(base64.b64decode(values["KEY"])) == 48
    signed, _, signature = values["TOKEN"].rpartition(".")
    wanted = hmac.digest(values["KEY"].encode(), signed.encode(), "sha256")
    assert base64.urlsafe_b64decode(signature + "==") == wanted
    claims = json.loads(base64.urlsafe_b64decode(signed.split(".")[1] + "=="))
    assert (claims["role"], claims["exp"]) == ("anon", 1893456000)


def test_any_text_reaches_the_container_unchanged(lab):
    chance = random.Random(44)
    letters = "$\"'\\n=: é\n"
    values = {f"V{n}": f"a{''.join(chance.choices(letters, k=8))}z" for n in range(200)}
    added(lab, "[config.env]\n" + "".join(f"{k} = {json.dumps(v)}\n" for k, v in values.items()))
    assert lab.environment("app") == values


def test_an_image_for_none_of_the_phones_fails_and_one_for_some_warns(lab, platforms):
    lab.processors["phone-1"] = "armv7l"
    with pytest.raises(OperationError, match=r"notes:1 exists for .* not for phone-1 \(armv7l\)"):
        lab.add("notes")
    assert not (lab.root / "apps").exists()
    lab.set_all({"cloudlet:phones.phone-2.address": "10.0.0.2"})
    lab.processors["phone-2"] = "aarch64"
    assert "keep it off such phones" in lab.add("notes")
    lab.processors.clear()
    platforms.remove("linux/arm64")
    assert "not for most phones" in added(lab, "")


def test_a_registry_that_does_not_answer_stops_nothing(lab, monkeypatch):
    def silent(image, *_):
        raise OperationError(f"image {image}: does not answer")

    monkeypatch.setattr(image_tags, "resolve", silent)
    assert "cannot check now whether the phones can run image notes:1" in lab.add("notes")


@pytest.mark.parametrize("error", [OperationError("disk full"), KeyboardInterrupt()])
def test_a_failure_after_the_first_secret_leaves_nothing(lab, monkeypatch, error):
    def fail(*_):
        assert "stackSecrets" in lab.written
        raise error

    with lab.changing():
        pass  # The lock's file stays.
    before = everything_in(lab.root)
    monkeypatch.setattr(FileLab, "set_all", fail)
    with pytest.raises(type(error)):
        lab.add("notes")
    assert everything_in(lab.root) == before


def test_a_folder_or_a_name_of_the_user_is_never_replaced(lab):
    added(lab, "")
    lab.set_all({"cloudlet:names.diary": "app_web:80"})
    (lab.root / "apps" / "notes").mkdir()
    before = everything_in(lab.root)
    for name, reason in (("", "apps/notes exists"), ("diary", "already has the name diary")):
        with pytest.raises(OperationError, match=reason):
            lab.add("notes", name)
    assert everything_in(lab.root) == before


def test_a_folder_wins_over_a_template_with_its_name(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "notes").mkdir()
    (tmp_path / "notes" / "compose.yaml").touch()
    words = ("notes", "apps/x", "x.yml", ".", "~", "miniflux", "bolt.diy")
    assert [word for word in words if is_name(word)] == ["miniflux", "bolt.diy"]
