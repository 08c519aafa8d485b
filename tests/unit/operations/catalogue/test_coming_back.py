"""`remove`, then `add`, restores what was there."""

import shutil

import pytest

from cloudlet.operations.configuration.remove import remove
from cloudlet.operations.errors import OperationError
from tests.support.catalogue_samples import FileLab, encrypted, write_template

COMPOSE = """services:
  web:
    image: notes:1
    env_file: .env
    environment: {DB_PASSWORD: "${DB_PASSWORD:-default}", PORT: "${PORT:-80}"}
    volumes: [data:/data]
volumes: {data: }
"""
SETTINGS = """
config.domains = [{serviceName = "web"}]
config.env = {KEY = "${password}"}
"""
ENTRY = {
    "compose": "apps/notes",
    "sandbox": True,
    "allow": ["NET_ADMIN", "/proc"],
    "labSecrets": [],
    "limits": {"memory": "512m", "pids": 50, "cpus": "0.5"},
    "variables": {"DB_PASSWORD": encrypted("the-owners\n"), "PORT": "8080", "ON": "true", "NO": ""},
}
NAMES = {"diary": {"service": "notes_web:80", "paths": {"/api": "notes_web:81"}}}


@pytest.fixture
def lab(tmp_path):
    write_template(tmp_path / "templates", "notes", COMPOSE, SETTINGS)
    made = FileLab.at(tmp_path, catalogue="templates")
    made.add("notes")
    return made


@pytest.fixture
def folder(lab):
    return lab.root / "apps" / "notes"


def changed(lab, **settings):
    return FileLab.at(lab.root, **(lab.written | settings))


def removed(lab, name="notes"):
    remove(lab, name, lab.root, print)
    assert name not in lab.written.get("stacks", {})


def again(lab, how):
    return lab.add(how) if how == "notes" else lab.add_path(how)


@pytest.mark.parametrize("how", ["notes", "apps/notes", "apps/notes/compose.yaml"])
def test_settings_and_names_come_back_and_secrets_stay_encrypted(lab, how):
    changed(lab, stacks={"notes": ENTRY}, names=NAMES)
    before, specs = lab.written, lab.stacks().specs
    removed(lab)
    assert "the-owners" not in lab.file.read_text()
    assert "the name diary" in again(lab, how)
    assert lab.environment("notes")["DB_PASSWORD"] == "the-owners\n"
    assert lab.stacks().specs == specs
    before["stacks"]["notes"]["labSecrets"] = False
    assert lab.written == before


def test_a_secret_variable_of_the_users_own_folder_comes_back(lab):
    (lab.root / "mine").mkdir()
    (lab.root / "mine" / "compose.yaml").write_text(COMPOSE.replace("env_file: .env", ""))
    lab.add_path("mine", "shop")
    lab.set_secret("cloudlet:stacks.shop.variables.DB_PASSWORD", "the-owners")
    before = lab.written
    removed(lab, "shop")
    lab.add_path("mine")
    assert lab.environment("shop")["DB_PASSWORD"] == "the-owners"
    assert lab.written == before


def test_a_stack_file_stays_a_stack_file(lab):
    (lab.root / "shop.yml").write_text("services: {web: {image: web}}")
    before = changed(lab, stacks={**lab.written["stacks"], "shop": {"file": "shop.yml"}}).written
    removed(lab, "shop")
    lab.add_path("shop.yml")
    assert lab.written == before


@pytest.mark.parametrize("by_hand", [False, True])
@pytest.mark.parametrize("crlf", [False, True])
@pytest.mark.parametrize("how", ["notes", "apps/notes"])
def test_a_templates_folder_gets_its_name_and_sandbox(lab, folder, how, crlf, by_hand):
    before, specs = lab.written, lab.stacks().specs
    for file in folder.iterdir() if crlf else ():
        file.write_bytes(file.read_bytes().replace(b"\n", b"\r\n"))
    if by_hand:
        lab.unset("cloudlet:stacks")
        lab.unset("cloudlet:names")
    else:
        removed(lab)
    again(lab, how)
    assert lab.written == before
    assert lab.stacks().specs == specs


def test_a_templates_folder_comes_back_without_its_catalogue(lab):
    before = lab.written
    removed(lab)
    shutil.rmtree(lab.root / "templates")
    lab.add_path("apps/notes")
    assert lab.written == before


def test_a_different_template_gets_neither_the_privileges_nor_the_names(lab, folder):
    changed(lab, stacks={"notes": ENTRY}, names=NAMES)
    removed(lab)
    shutil.rmtree(folder)
    write_template(lab.root / "templates", "other", COMPOSE, SETTINGS)
    lab.add("other", "notes")
    assert "allow" not in lab.written["stacks"]["notes"]
    assert lab.written["names"] == {"notes": {"service": "notes_web:80", "login": True}}
    assert lab.environment("notes")["DB_PASSWORD"] == "the-owners\n"


def test_a_folder_that_is_written_again_keeps_its_names_and_asks_again(lab, folder):
    changed(lab, stacks={"notes": ENTRY}, names=NAMES)
    removed(lab)
    shutil.rmtree(folder)
    lab.add("notes")
    assert "allow" not in lab.written["stacks"]["notes"]
    assert lab.written["names"] == NAMES


def test_a_name_that_a_different_stack_has_taken_is_not_replaced(lab):
    removed(lab)
    lab.add("notes", "second")
    before = changed(lab, names={"notes": "second_web:80"}).written
    with pytest.raises(OperationError, match=r"has the name notes.*removedStacks\.notes"):
        lab.add("notes")
    assert lab.written == before


@pytest.mark.parametrize("name", ["notes", "diary"], ids=["also a template", "no template"])
def test_the_name_of_an_own_folder_leads_to_its_path(lab, folder, name):
    removed(lab)
    shutil.rmtree(folder)
    folder.with_name(name).mkdir()
    (folder.with_name(name) / "compose.yaml").write_text(COMPOSE)
    with pytest.raises(OperationError, match=f"to add that folder, run .*apps/{name}"):
        lab.add(name)


def test_settings_with_a_mistake_say_how_to_start_without_them(lab):
    changed(lab, stacks={"notes": {**ENTRY, "limits": {"memory": "much"}}})
    removed(lab)
    with pytest.raises(
        OperationError, match=r"(?s)limits\.memory.*not a size.*remove removedStacks\.notes"
    ):
        lab.add("notes")
    lab.unset("cloudlet:removedStacks")
    lab.add("notes")


@pytest.mark.parametrize("text", ["no JSON", "[]", '{"stack": 1}'])
def test_a_damaged_record_is_named(lab, text):
    removed(lab)
    lab.set_secret("cloudlet:removedStacks.notes", text)
    with pytest.raises(OperationError, match=r"removedStacks\.notes"):
        lab.add("notes")
