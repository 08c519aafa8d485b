"""An Output hides its own value from the state and from a plan, and nothing else."""

from pathlib import Path
from unittest import mock

import pulumi
import pytest
from google.protobuf.json_format import MessageToDict
from pulumi.output import UNKNOWN
from pulumi.runtime import rpc
from pulumi.runtime.mocks import MockMonitor

from cloudlet.operations.plan import events
from components import Phone, Stack, Swarm
from components.stacks.placeholders import Placeholders
from components.stacks.rollouts.rollout import RolloutProvider
from tests.support.recorder import ANSWERS, run

SHOP = """
services:
  db:
    image: postgres:14
    command: [serve, "--key=${KEY}"]
    environment: {KEY: "${KEY}", MODE: fast}
    labels: {Env: "${KEY}", team: blue}
    logging: {driver: local, options: {tag: "${KEY}"}}
    secrets: [key]
    volumes: ["data:/data"]
    deploy: {resources: {limits: {memory: 48M}}}
secrets: {key: {environment: KEY}}
volumes: {data}
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def sent(text, value, kind="variables", *, preview=False):
    """Each resource's inputs as the engine gets them. Mocks blur what is secret or unknown."""

    def program():
        swarm = Swarm("swarm", managers=[Phone("one", address="10.0.0.1")])
        Stack("s", swarm=swarm, file="s.yml", **{kind: {"KEY": pulumi.Output.from_input(value)}})

    Path("s.yml").write_text(text)
    spy = {"autospec": True, "side_effect": MockMonitor.RegisterResource}
    with mock.patch.object(MockMonitor, "RegisterResource", **spy) as register:
        run(program, preview=preview)
    return {it.args[1].name: it.args[1].object for it in register.call_args_list}


def rollout(*arguments, **options):
    """The rollout's inputs as its provider gets them."""
    inputs = rpc.deserialize_properties(sent(*arguments, **options)["s-db-rollout"], True)
    return {key: rpc.unwrap_rpc_secret(it) for key, it in inputs.items()}


@pytest.mark.parametrize("kind", ["variables", "secrets"])
def test_only_the_texts_with_an_output_are_encrypted(kind):
    public = {at: events._plain(MessageToDict(it)) for at, it in sent(SHOP, "sesame", kind).items()}
    assert "sesame" not in str(public)
    labels = public["s-db-rollout"]["spec"]["TaskTemplate"]["ContainerSpec"]["Labels"]
    assert (labels["Env"], labels["team"]) == ("[secret]", "blue")


def test_an_image_with_an_output_is_looked_up_as_a_secret():
    made = sent(SHOP.replace(":14", ":${KEY}"), "sesame")
    assert events._plain(MessageToDict(made["s-db-image"]))["image"] == "[secret]"


def test_a_plain_output_becomes_a_secret_even_in_a_text_that_nothing_else_marks():
    def program():
        own = Placeholders()
        text = own.add("KEY", pulumi.Output.from_input("sesame"))
        pulumi.CustomResource("a:b:C", "c", own.fill_each({"used": text, "other": "a"}, text))

    assert run(program)[0].one("c").secret == {"used"}


def test_braces_are_escaped_only_where_swarm_expands_them():
    container = rollout(SHOP, "{{")["spec"]["TaskTemplate"]["ContainerSpec"]
    assert container["Labels"]["Env"] == "{{"
    assert "KEY={{" not in container["Env"]


@pytest.mark.parametrize(
    ("value", "shown"),
    [("sesame", None), ("sesame2", "[new secret]"), (UNKNOWN, "[known after up]")],
)
def test_a_preview_has_each_other_change_and_its_warnings(value, shown, monkeypatch, capsys):
    provider = RolloutProvider()
    olds = provider.check({}, rollout(SHOP, "sesame")).inputs
    monkeypatch.setitem(ANSWERS, "Image", {"reference": UNKNOWN})
    edited = SHOP.replace(":14", ":13").replace("48M", "64M").replace("fast", "slow")
    edited = edited.replace("{data}", "{data: {name: new}}")
    news = rollout(edited, value, preview=True)
    checked = provider.check(olds, news).inputs
    assert checked["spec"] == news["spec"], "a saved plan would refuse a stand-in"
    assert provider.diff("s_db", olds, checked).changes
    said = capsys.readouterr().out
    for words in ("postgres:14 → postgres:13", "48M → 64M", "fast → slow", "its data in s_data"):
        assert words in said
    assert f"environment.KEY [secret] → {shown}" in said if shown else "KEY" not in said
    assert "sesame" not in said
