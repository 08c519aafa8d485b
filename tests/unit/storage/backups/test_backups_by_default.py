"""Volumes are backed up unless the lab or the program declines it."""

import json
from pathlib import Path

import pulumi
import pytest

from cloudlet.program import deploy
from components import Phone, Stack, Swarm
from components.run import begin_run
from tests.support.recorder import run

WITH_DATA = "services: {db: {image: db, volumes: ['data:/d']}}\nvolumes: {data}"
WITHOUT_DATA = "services: {web: {image: web}}"
ADDRESSES = {"one": "10.0.0.1", "two": "10.0.0.2"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    pulumi.runtime.set_all_config({}, [])


def lab(names, **settings):
    phones = {name: {"address": ADDRESSES[name]} for name in names}
    phones["one"]["role"] = "manager"
    settings |= {
        "phones": phones,
        "ssh": {"user": "user", "privateKeyFile": "key"},
        "stacks": {"app": {"file": "app.yml"}},
    }
    config = {
        f"cloudlet:{key}": value if isinstance(value, str) else json.dumps(value)
        for key, value in settings.items()
    }
    pulumi.runtime.set_all_config(config, [*config])
    deploy()


def own_program(names, **settings):
    first, *others = (
        Phone(name, address=pulumi.Output.from_input(ADDRESSES[name])) for name in names
    )
    Stack("app", swarm=Swarm("swarm", managers=[first], workers=others, **settings), file="app.yml")


def deployed(form, text=WITH_DATA, names=("one", "two"), **settings):
    begin_run()
    Path("app.yml").write_text(text)
    return run(lambda: form(names, **settings))[0]


def plain(value):
    return value["value"] if isinstance(value, dict) and "value" in value else value


@pytest.mark.parametrize("form", [lab, own_program])
def test_two_phones_back_each_other_up_with_a_generated_password(form):
    made = deployed(form)
    for copies, other in zip(made.of("Copies"), ("two", "one"), strict=True):
        first, *_ = plain(copies.inputs["places"])
        assert first == f"{other} sftp://cloudlet-copies@{ADDRESSES[other]}:22/volumes"
        assert plain(copies.inputs["password"]) == "a-generated-password"
    assert made.of("Volumes")[0].inputs["copies"]


@pytest.mark.parametrize("form", [lab, own_program])
@pytest.mark.parametrize("case", [{"backup": False}, {"text": WITHOUT_DATA}], ids=str)
def test_nothing_is_installed_if_backups_are_declined_or_needless(form, case):
    made = deployed(form, **case)
    assert made.of("Copies") == made.of("GeneratedPassword") == made.of("BackupPasswords") == []


@pytest.mark.parametrize(
    ("form", "settings"), [(lab, {}), (own_program, {}), (lab, {"backup": {"to": ["one"]}})]
)
def test_one_phone_backs_up_to_its_own_disk(form, settings):
    made = deployed(form, names=["one"], **settings)
    (copies,) = made.of("Copies")
    assert plain(copies.inputs["places"]) == ["one sftp://cloudlet-copies@10.0.0.1:22/volumes"]
    assert plain(copies.inputs["copies"]) == 1
    assert made.of("Volumes")[0].inputs["copies"]


def test_a_written_password_is_used_instead_of_a_generated_one():
    made = deployed(lab, backupPassword="a-second-drawer")
    assert {plain(it.inputs["password"]) for it in made.of("Copies")} == {"a-second-drawer"}
    assert made.of("GeneratedPassword") == []
