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


KINDS = """
services:
  pinned: {image: a, volumes: ["pinned:/data"]}
  roaming:
    image: a
    volumes: ["roaming:/data"]
    deploy:
      labels: {cloudlet.leaves-volume: "true"}
      placement: {constraints: [node.role == worker]}
  slots: {image: a, volumes: ["slots:/data"], deploy: {replicas: 2}}
  everywhere: {image: a, volumes: ["each:/data"], deploy: {mode: global}}
volumes: {pinned: {}, roaming: {}, each: {}, slots: {name: "slot-{{.Task.Slot}}"}}
"""


def test_a_phone_gets_a_key_in_advance_only_if_the_volume_can_come_to_it_by_itself():
    assert [plain(one.inputs["expected"]) for one in deployed(lab, KINDS).of("Copies")] == [
        ["app_each@one", "slot-1", "slot-2"],
        ["app_each@two", "app_roaming", "slot-1", "slot-2"],
    ]


@pytest.mark.parametrize("written", [{}, {"backupPassword": "a-written-password"}], ids=str)
def test_the_phones_keep_only_a_generated_password_and_are_lent_a_written_one(written):
    made = deployed(lab, **written)
    assert {plain(one.inputs["is_generated"]) for one in made.of("Copies")} == {not written}
    assert plain(made.of("Volumes")[0].inputs.get("passwords", [])) == [*written.values()]
