"""A Stack records the paths that it was loaded from, and a backup saves those."""

import json
import os
from pathlib import Path

import pulumi
import pytest

from cloudlet import Phone, Stack, Swarm
from cloudlet.cli import questions
from cloudlet.operations import labs, program_lab
from cloudlet.operations.backup import project_files
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project import run_options
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.last_deployment import NOTHING
from components.storage.folders.stack_paths import StackPaths
from components.storage.folders.stack_source import StackSource
from tests.support.file_trees import write
from tests.support.recorder import run

SECRET = {"4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270"}
SECRETS = {"PIN": "48151", "SWITCH": "false", "COMPOSE_WORD": "plum-jam", "VAULT": "vault-zq81"}
COMPOSE = b"""
services:
  web:
    image: web
    command: run $PIN $SWITCH $COMPOSE_WORD
    env_file: ["${STAGE}.env", "$VAULT"]
    volumes: ["./conf/${STAGE}:/c:ro", "/c/cache"]
"""
NEEDED = {
    "apps/shop/compose.yaml": COMPOSE,
    "apps/shop/prod.env": b"A=1",
    "apps/shop/vault-zq81": b"B=1",
    "apps/shop/conf/prod/web.conf": b"listen",
}
UNUSED = {"apps/shop/test.env": b"A=2", "apps/shop/conf/prod/cache/page": b"hidden by a mount"}
STACK = PulumiStack(name="prod")


def program():
    swarm = Swarm("swarm", managers=[Phone("one", address="10.0.0.1", routing="host")])
    Stack("shop", swarm=swarm, compose="apps/shop", variables={"STAGE": "prod"}, secrets=SECRETS)


async def as_stored(value):
    if isinstance(value, dict):
        return {key: await as_stored(item) for key, item in value.items()}
    if not isinstance(value, pulumi.Output):
        return value
    known = await value.future()
    return SECRET | {"plaintext": json.dumps(known)} if await value.is_secret() else known


@pytest.fixture
def saved(tmp_path, monkeypatch):
    """The resources of the decrypted state after an `up` of the program."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(labs, "ROOT", tmp_path)
    monkeypatch.setattr(os, "environ", {**os.environ})
    write(tmp_path, NEEDED | UNUSED | {"Pulumi.yaml": b"name: shop"})
    outputs = {}

    def register(component, values):
        stored = pulumi.Output.from_input(as_stored(values))
        stored.apply(lambda known: outputs.update({component._name: known}))

    monkeypatch.setattr(pulumi.ComponentResource, "register_outputs", register)
    recorder, _ = run(program)
    resources = [
        {
            "urn": f"urn::{made.name}",
            "parent": f"urn::{made.name.partition('-')[0]}",
            "id": made.name,
            "type": made.type,
            "inputs": made.inputs,
            "outputs": outputs.get(made.name) or made.inputs | recorder.outputs(made),
        }
        for made in recorder.made
    ]
    state = {"deployment": {"resources": resources}}
    monkeypatch.setattr(PulumiStack, "read_state", lambda _: state)
    return resources


def source_in(saved):
    return next(it["outputs"]["source"] for it in saved if it["urn"] == "urn::shop")


def back_up(saved):
    recorded = program_lab.stack_paths(saved)
    return project_files.collect(labs.configured(STACK), Path.cwd(), NOTHING, recorded)


def test_a_backup_has_the_files_behind_variables_and_names_their_neighbours(saved):
    backup = back_up(saved)
    assert {name: backup.files[name].content for name in NEEDED} == NEEDED
    assert not UNUSED.keys() & backup.files.keys()
    assert backup.left_out == ("apps/shop/test.env, which the lab's program may read",)


def test_a_backup_has_a_folders_new_file_and_names_a_missing_one(saved):
    Path("apps/shop/conf/prod/new.conf").touch()
    Path("apps/shop/prod.env").unlink()
    backup = back_up(saved)
    assert "apps/shop/conf/prod/new.conf" in backup.files
    assert "apps/shop/prod.env, which is missing on this computer" in backup.left_out


def test_no_secret_enters_the_source_except_as_an_encrypted_path(saved):
    source = source_in(saved)
    encrypted = source.pop("paths")
    assert SECRET.items() <= encrypted.items()
    assert source == {"files": ["apps/shop/compose.yaml"], "compose": True}
    assert SECRETS["PIN"] not in encrypted["plaintext"]
    assert SECRETS["COMPOSE_WORD"] not in encrypted["plaintext"]


def test_the_state_of_an_older_release_gives_its_files_and_a_warning(saved):
    source = source_in(saved)
    del source["paths"]
    source |= {"variables": {"STAGE": "prod", "VAULT": "vault-zq81"}, "secrets": ["PIN"]}
    backup = back_up(saved)
    assert NEEDED.keys() <= backup.files.keys()
    assert "files of shop whose paths have a variable" in backup.left_out[0]


def test_the_routing_is_known_without_the_phones_commands(saved):
    saved[:] = [it for it in saved if it["type"] != "command:remote:Command"]
    assert labs.configured(STACK).routing == "host"


def test_up_renews_a_stack_in_code_and_refuses_a_typo(saved):
    questions.renew(STACK, "shop,shop_web")
    assert os.environ[run_options.RENEW] == "shop shop_web"
    with pytest.raises(OperationError, match="shop_wbe"):
        questions.renew(STACK, "shop_wbe")


def test_up_prunes_a_stack_in_code_without_a_receipt_and_refuses_a_typo(saved):
    questions.prune(STACK, "shop_dir-conf-prod.release")
    assert os.environ[run_options.PRUNE] == "shop_dir-conf-prod.release"
    with pytest.raises(OperationError, match="shop_dir-cnof"):
        questions.prune(STACK, "shop_dir-cnof")


def paths_in_clone(clone, files):
    """Returns the paths of an application beside the folder of its Pulumi project."""
    compose = b"""
    services: {web: {image: web, volumes: ["./conf:/c:ro", "data:/d"]}}
    volumes: {data: {x-cloudlet-import: ./old}}
    """
    write(clone, {"infra/Pulumi.yaml": b"", "shop/compose.yaml": compose} | files)
    root = clone / "infra"
    source = StackSource(
        name="shop",
        files=[root / "../shop/compose.yaml"],
        as_compose=True,
        variables={},
        origins={},
        folder=AppFolder(root / "../shop", root),
        root=root,
    )
    return StackPaths.of(source, source.load(builds=False))


def test_a_second_computer_without_the_imported_data_records_the_same_paths(tmp_path):
    in_git = {"shop/conf/web.conf": b"listen"}
    first = paths_in_clone(tmp_path / "first", in_git | {"shop/old/rows": b"1"})
    assert paths_in_clone(tmp_path / "second", in_git) == first
    assert {mounted.path for mounted in first.mounted} == {"../shop/conf", "../shop/old"}
