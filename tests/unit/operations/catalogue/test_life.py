"""Nothing that the owner of an application has set changes or gets lost without a word."""

import shutil

import pytest

from cloudlet.operations.configuration import lab_secrets, stack_secrets
from cloudlet.operations.configuration.remove import remove
from cloudlet.operations.errors import OperationError
from tests.support.catalogue_samples import FileLab, encrypted, everything_in, write_template

COMPOSE = """services:
  web:
    image: notes:1
    env_file: .env
    volumes: [data:/data]
volumes: {data: }
"""
SETTINGS = """
config.domains = [{serviceName = "web"}]
config.env = {DB_PASSWORD = "${password}", PORT = "${randomPort}"}
"""


@pytest.fixture
def lab(tmp_path, monkeypatch):
    monkeypatch.setattr(stack_secrets, "ROOT", tmp_path)
    write_template(tmp_path / "templates", "notes", COMPOSE, SETTINGS)
    made = FileLab.at(tmp_path, catalogue="templates", secrets={"SHARED": encrypted("of-the-lab")})
    made.add("notes")
    return made


@pytest.fixture
def folder(lab):
    return lab.root / "apps" / "notes"


def publish(lab, compose=COMPOSE, settings=SETTINGS, template="notes"):
    write_template(lab.root / "templates", template, compose, settings)


def edit(file, old, new):
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


@pytest.mark.parametrize("name", ["notes.DB_PASSWORD", "SHARED"])
def test_every_replaced_value_can_be_read_back(lab, set_secret, name):
    first = lab_secrets.get(lab, name)
    said = set_secret(name, "second-value")
    assert "a database keeps its first password" in said
    assert f"make secret GET=previousSecrets.{name}.1 " in said
    assert f"GET=previousSecrets.{name}.2 " in set_secret(name, "third-value")
    kept = [lab_secrets.get(lab, f"previousSecrets.{name}.{number}") for number in (1, 2)]
    assert [*kept, lab_secrets.get(lab, name)] == [first, "second-value", "third-value"]
    assert first not in said + lab.file.read_text()
    assert first not in lab.environment("notes").values()


def test_a_new_secret_and_an_unchanged_one_replace_nothing(lab, set_secret):
    assert "database" not in set_secret("notes.NEW", "new") + set_secret("SHARED", "of-the-lab")
    assert "previousSecrets" not in lab.written


def test_a_wifi_password_that_cannot_work_is_not_stored(lab, set_secret):
    with pytest.raises(OperationError, match="wifiPassword: has 3 characters, but WPA needs"):
        set_secret("wifiPassword", "abc\n")
    assert "wifiPassword" not in lab.written
    assert "did you mean wifiPassword?" in set_secret("WIFI_PASSWORD", "long enough")


def test_a_replaced_value_cannot_be_overwritten(lab, set_secret):
    set_secret("SHARED", "second-value")
    with pytest.raises(OperationError, match="only be read"):
        set_secret("previousSecrets.SHARED.1", "other")


@pytest.mark.parametrize("file", [".env", "more.env"])
def test_the_plan_names_a_line_that_loses_against_a_secret(lab, folder, file):
    assert not [line for line in lab.stacks().warnings if "DB_PASSWORD" in line]
    edit(folder / "compose.yaml", ".env", file)
    (folder / file).write_text("DB_PASSWORD=typed-by-hand\n")
    (line,) = [line for line in lab.stacks().warnings if "DB_PASSWORD" in line]
    assert line.startswith(f"apps/notes/{file}: DB_PASSWORD: has no effect")
    assert "make secret SET=notes.DB_PASSWORD" in line
    assert "typed-by-hand" not in line


def test_add_says_whether_the_template_has_changed(lab, folder):
    edit(folder / "compose.yaml", "volumes: [data:/data]", "volumes: [data:/mine]")
    assert "its template has not changed" in lab.add("notes")
    publish(lab, COMPOSE.replace("notes:1", "notes:2"))
    before = everything_in(lab.root)
    printed = lab.add("notes")
    assert "but its template has changed" in printed
    assert "compose.yaml: image: notes:2" in printed
    assert everything_in(lab.root) == before


def test_add_names_corrections_that_a_folder_lacks(lab):
    publish(lab, COMPOSE.replace("web:", "homepage:"), "", template="homepage")
    lab.add("homepage")
    assert "its template has not changed" in lab.add("homepage")
    (lab.root / "apps" / "homepage" / "compose.override.yaml").unlink()
    printed = lab.add("homepage")
    assert "lacks cloudlet's corrections" in printed
    assert "compose.override.yaml: - HOMEPAGE_ALLOWED_HOSTS" in printed


def test_a_folder_without_a_version_is_compared_with_the_template(lab, folder):
    lines = (folder / "compose.yaml").read_text().splitlines(keepends=True)
    (folder / "compose.yaml").write_text("".join([lines[0], *lines[2:]]))
    publish(lab, COMPOSE.replace("notes:1", "notes:2"))
    printed = lab.add("notes")
    assert "you edited it, or its template has changed" in printed
    assert "compose.yaml: image: notes:2" in printed


def test_a_folder_that_was_moved_away_comes_back_new_with_the_old_passwords(lab, folder):
    password = lab.environment("notes")["DB_PASSWORD"]
    publish(lab, COMPOSE.replace("notes:1", "notes:2"))
    shutil.rmtree(folder)
    assert "new secret" not in lab.add("notes")
    assert lab.stacks().specs["notes"].services["web"].image == "notes:2"
    assert lab.environment("notes")["DB_PASSWORD"] == password


def test_a_second_add_makes_no_secret_that_would_replace_a_line_of_the_owner(lab, folder):
    with (folder / ".env").open("a") as file:
        file.write("KEY=mine\nLINK=db://${KEY}\n")
    publish(lab, settings=SETTINGS.replace("PORT =", 'KEY = "${password}", MORE = "${uuid}", P ='))
    before = lab.stacks().specs
    lab.add("notes")
    assert lab.stacks().specs == before
    assert [*lab.written["stackSecrets"]["notes"]] == ["DB_PASSWORD"]


def test_a_lost_secret_is_made_again_with_a_warning(lab):
    lab.unset("cloudlet:stackSecrets")
    assert "made the new secret notes.DB_PASSWORD" in lab.add("notes")
    assert lab.environment("notes")["DB_PASSWORD"]


def test_a_different_template_under_an_old_name_says_that_it_opens_the_old_data(lab, folder):
    remove(lab, "notes", lab.root, print)
    shutil.rmtree(folder)
    publish(lab, settings=SETTINGS.replace("DB_PASSWORD", "KEY"), template="diary")
    printed = lab.add("diary", "notes")
    assert "opens that stack's data in notes_data" in printed
    assert "made the new secret notes.KEY" in printed
    assert "opens that" not in lab.add("diary")


def test_an_application_that_was_removed_by_hand_says_that_its_settings_are_the_templates(lab):
    assert "write them again" not in lab.add("notes")
    lab.unset("cloudlet:stacks")
    lab.unset("cloudlet:names")
    assert "variables" in next(
        it for it in lab.add("notes").split("\n") if "write them again" in it
    )
