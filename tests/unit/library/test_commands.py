"""Commands find an own program's lab in Pulumi's state, and speak in the program's terms."""

import json
import os
import re
from pathlib import Path
from unittest.mock import Mock

import pulumi
import pytest

from cloudlet import Phone, Stack, Swarm
from cloudlet.cli import main, own_program, prepare
from cloudlet.operations import labs, program_lab
from cloudlet.operations.errors import OperationError
from cloudlet.operations.monitoring import service_problems
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.volumes import running_images
from components import dynamic
from components.project import dial_file, selection
from components.remote import scripts
from components.remote.ssh import PhoneError
from components.run import begin_run
from components.stacks.rollouts import rollout_plan
from components.state import state_edits
from components.state.phones import DeployedCondition
from components.storage.downgrades import version_messages
from tests.support import library_example
from tests.support.recorder import HOST_KEY, run

STACK = PulumiStack(name="prod")


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(labs, "ROOT", tmp_path)
    kept = {key: it for key, it in os.environ.items() if not key.startswith(("PULUMI", "STACK"))}
    monkeypatch.setattr(os, "environ", kept | {"HOME": str(tmp_path)})
    library_example.write(tmp_path)
    Path("Pulumi.yaml").write_text("name: shop\nruntime: python\n")
    Path("Pulumi.prod.yaml").write_text("config:\n  shop:devices: {}\n")
    dial_file.update(tmp_path)


def program(*, with_worker=True, **more):
    one = Phone("one", address="10.0.0.1", routing="host", key_file="key", data_path_port=7789)
    two = Phone("two", address="10.0.0.2", ssh_port=2222, user="me", data_path_port=7789)
    swarm = Swarm("swarm", managers=[one], workers=[two] * with_worker, **more)
    values = {"DB_PASSWORD": pulumi.Output.secret("s3cret"), "SIZE": 3, "SALT": "s3cret-too"}
    Stack("web", stack_name="shop", swarm=swarm, file="shop.yml", variables=values)


@pytest.fixture
def saved(monkeypatch):
    """The resources of the state after an `up` of the program."""
    outputs = {}
    monkeypatch.setattr(
        Stack,
        "register_outputs",
        lambda _, it: outputs.update(source=it["source"] | {"paths": "encrypted"}),
    )
    made, _ = run(lambda: program(labels={"two": {"disk": "big"}}))
    found = [
        {
            "urn": f"urn::{it.name}",
            "parent": f"urn::{it.name.partition('-')[0]}",
            "id": f"{it.name}-id",
            "type": it.type,
            "inputs": it.inputs,
            "outputs": outputs if it.name == "web" else it.inputs | made.outputs(it),
        }
        for it in made.made
    ]
    found.append({"urn": "urn::", "type": "pulumi:pulumi:Stack", "outputs": {"phones": 2}})
    monkeypatch.setattr(PulumiStack, "read_state", lambda _: {"deployment": {"resources": found}})
    return found


def test_the_state_has_the_phones_and_the_stacks_whatever_the_program_exports(saved, tmp_path):
    lab = labs.open_without_secrets(STACK)
    settings, two = lab.configured, lab.host("two")
    assert [(it.name, it.key_file) for it in lab.managers] == [("one", str(tmp_path / "key"))]
    assert (two.host, two.port, two.user, two.host_key) == ("10.0.0.2", 2222, "me", HOST_KEY)
    assert (settings.routing, settings.swarm.data_path_port) == ("host", 7789)
    assert settings.phones["two"].labels == {"disk": "big"}
    assert lab.swarm_id == lab.recorded.outputs["swarmId"] == "swarm-init-id"
    assert state_edits.host_keys(STACK.read_state()) == {"one": HOST_KEY, "two": HOST_KEY}
    shop = settings.all_stacks["shop"]
    assert shop.files == (tmp_path / "shop.yml",)
    assert "s3cret" not in repr(shop)


def test_a_secret_address_is_decrypted(saved, monkeypatch):
    (inputs,) = [it["inputs"] for it in saved if it["urn"] == "urn::swarm-two"]
    mark = {"4dabf18193072939515e22adb298388d": "1b47061264138c4ac30d75fd1eb44270"}
    inputs["address"] = mark | {"plaintext": '"10.0.0.9"'}
    text = json.dumps(saved)
    inputs["address"] = mark | {"ciphertext": "x"}
    monkeypatch.setattr(PulumiStack, "decrypted_resources", lambda _: json.loads(text))
    assert labs.configured(STACK).phones["two"].address == "10.0.0.9"


def test_a_lost_state_is_explained_unless_a_backup_has_the_phones(saved):
    backup = {"deployment": {"resources": [*saved]}}
    saved.clear()
    with pytest.raises(OperationError, match="pulumi login"):
        labs.open_lab(STACK)
    assert labs.of_lost_program(STACK, backup).hosts.keys() == {"one", "two"}


@pytest.mark.parametrize("name", own_program.INSTEAD)
def test_a_command_that_edits_the_file_says_what_to_change(name, capsys):
    words = {"secret": ["set", "KEY"], "lock": []}.get(name, ["shop"])
    assert main([name, *words]) == 1
    assert own_program.INSTEAD[name] in capsys.readouterr().err


def test_the_only_pulumi_stack_is_the_default_and_dev_is_no_simulated_lab():
    assert selection.default_lab() == "prod"
    assert not selection.is_simulated("dev")


def test_commands_use_the_backend_that_pulumi_would_use():
    def backend():
        return own_program.backend_variables().get("PULUMI_BACKEND_URL")

    assert backend() is None
    Path(".pulumi").mkdir()
    Path(".pulumi/credentials.json").write_text('{"current": "file://~"}')
    assert backend() == "file://~"
    Path("Pulumi.yaml").write_text("name: shop\nbackend: {url: 's3://team'}")
    assert backend() == "s3://team"
    (own := Path(".cloudlet/state/.pulumi/stacks/shop")).mkdir(parents=True)
    (own / "prod.json").write_text('{"checkpoint": {"latest": {"resources": [{"urn": ""}]}}}')
    assert backend() is None


@pytest.mark.parametrize(
    ("service", "remedy"),
    [
        ("{build: .}", "pass registry= to the Stack"),
        ("{image: a, command: '${KEY:?}'}", 'Stack(secrets={"KEY": …})'),
    ],
)
def test_a_mistake_in_a_file_names_an_argument(service, remedy):
    Path("shop.yml").write_text(f"services: {{web: {service}}}")
    with pytest.raises(pulumi.RunError, match=re.escape(remedy)) as caught:
        run(program)
    assert not re.search("cloudlet:|lab's file|secret set", str(caught.value))


def test_move_and_restore_see_an_edit_that_up_has_refused(saved, monkeypatch):
    def preview(_, variable):
        os.environ[variable] = "declared"
        run(lambda: program(with_worker=False, labels={"one": {"disk": "new"}}), preview=True)
        return Path("declared").read_text()

    monkeypatch.setattr(PulumiStack, "preview_into", preview)
    lab = labs.as_declared(labs.open_lab(STACK))
    assert [*lab.hosts] == ["one"]
    assert lab.configured.phones["one"].labels == {"disk": "new"}
    assert [it.label for it in lab.declared_groups] == ["shop_data"]


def test_backup_keys_advise_no_setting_that_a_program_lacks(saved, monkeypatch, capsys):
    monkeypatch.setattr(prepare, "stack", lambda _: STACK)
    assert main(["backup", "--keys"]) == 1
    assert "an SFTP server; only deploy() supports one" in capsys.readouterr().err


@pytest.fixture(params=["own program", "beside a lab"])
def in_code(request, saved):
    """A command has read the state of a program that declares the stack shop."""
    begin_run()
    if request.param == "beside a lab":
        Path("Pulumi.prod.yaml").write_text("config:\n  cloudlet:ssh: {}\n")
        labs._with_recorded(program_lab.settings("prod", saved, Path()), saved)


def assert_advises_no_update(message):
    assert re.search("write .* into the", message)
    assert not re.search("cloudlet update|--images", message)


def test_status_advises_no_update_for_an_image_that_was_set_by_hand(in_code):
    service = Mock(stack="shop")
    running = Mock(of=lambda _: [Mock(image="db:2")])
    recorded = Mock(versions={service.name: Mock(reference=lambda: "db:1")})
    assert_advises_no_update(service_problems._changed_image(service, running, recorded))


def test_restore_advises_no_update_for_newer_data(in_code, monkeypatch):
    monkeypatch.setattr(running_images, "_deployed", Mock())
    monkeypatch.setattr(running_images, "describe_held_service", str)
    monkeypatch.setattr(running_images.replacing, "staged_images", lambda *_: "")
    monkeypatch.setattr(running_images.image_records, "older_than", lambda *_: [Mock()])
    with pytest.raises(OperationError) as caught:
        running_images.admit_staged(lab_homes=Mock(), replacements=[Mock(stack="shop")], yes=True)
    assert_advises_no_update(str(caught.value))


def test_a_refused_downgrade_without_a_backup_advises_no_update(in_code):
    later = [Mock(origin=version_messages.ImageOrigin.UNKNOWN, update=0)]
    found = Mock(spec=version_messages.Downgrade, peer="", has_later_update=False, later=later)
    assert_advises_no_update("\n".join(version_messages._next_steps("shop", [found], [])))


def test_the_preview_of_a_new_image_names_the_backup(saved):
    rollouts = [it["inputs"] for it in saved if it["type"].endswith(":Rollout")]
    older = {"parts": {"image": "older"}}
    (line,) = [line for it in rollouts for line in rollout_plan.data_messages(older, it)]
    assert "`up` pauses the stack and backs up shop_data" in line


def test_a_key_in_a_scripts_error_becomes_the_argument():
    failed = Mock(status=1, stderr="no ip_vs; write cloudlet:routing: host")
    with pytest.raises(PhoneError, match=re.escape('write Phone(routing="host")')):
        scripts.checked(Mock(), failed)


def test_a_quoted_log_keeps_its_words(capsys):
    dynamic.echo(line := "web printed: cannot open the lab's file ssh.admins")
    assert capsys.readouterr().out == f"{line}\n"


def test_a_phone_that_an_older_release_has_set_up_may_charge_fully():
    kind = DeployedCondition.TYPES[0]
    saved = [
        {"type": kind, "inputs": {"programs": {"battery.ceiling": 80}}},
        {"type": kind, "inputs": {}},
    ]
    assert program_lab._battery(saved).ceiling == 100
