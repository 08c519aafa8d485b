"""The parts of a comparison with a commit; tests/lab/lifecycle/plans runs the whole."""

import json

import pytest
import yaml

from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
from cloudlet.operations.plan import comparison, placeholders, preview, without_state
from cloudlet.operations.plan.events import UNKNOWN
from cloudlet.operations.plan.git_copy import Repository
from cloudlet.operations.plan.model import ItemKind, ValueChange
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.program.sandbox import SandboxFolder
from cloudlet.pulumi_run.events import parse
from components import compose, config
from components.project import run_options
from tests.support.config_samples import changed, handed
from tests.support.lab.git_commits import commit
from tests.unit.operations.plan.test_service_changes import inputs, service_of, step


def creation(lines):
    rollout = inputs(lines)
    task = rollout["spec"]["TaskTemplate"]
    rollout["image_name"] = task["ContainerSpec"]["Image"].partition("@")[0]
    task["ContainerSpec"]["Image"] = task["Networks"][0]["Target"] = UNKNOWN
    stack = step("cloudlet:index:Stack", "shop", "create", {}, {})
    kind = "pulumi-python:dynamic/cloudlet:Rollout", "shop-web-rollout", "create"
    made = step(*kind, {}, rollout, stack["resourcePreEvent"]["metadata"]["urn"])
    return comparison.Creation(
        [parse(stack), parse(made)], {made["resourcePreEvent"]["metadata"]["urn"]: rollout}
    )


@pytest.mark.parametrize("line", ["image: web:@", "networks: [@]", "environment: {TOKEN: @}"])
def test_a_commit_gives_the_same_plan_as_its_state(line):
    old, new = (line.replace("@", it) for it in ("one", "two"))
    edited, same = (
        preview.from_events("school", [*comparison.events(creation(old), creation(it))])
        for it in (new, old)
    )
    assert edited.of_kind(ItemKind.SERVICE) == [service_of(old, new)]
    assert (same.items, same.steps) == ((), 0)


@pytest.mark.parametrize(("value", "services"), [("two", ["front", "web"]), ("one", [])])
def test_a_commit_shows_the_restart_after_a_dependencys_change(value, services):
    def with_front(lines):
        made = creation(lines)
        front = {**creation("").inputs.popitem()[1], "service": "shop_front"}
        front["restarts_with"] = {"shop_web": UNKNOWN}
        kind = "pulumi-python:dynamic/cloudlet:Rollout", "shop-front-rollout", "create"
        event = parse(step(*kind, {}, front, made.events[0].urn))
        return comparison.Creation([*made.events, event], {**made.inputs, event.urn: front})

    sides = (with_front(f"environment: {{A: {text}}}") for text in ("one", value))
    plan = preview.from_events("school", [*comparison.events(*sides)])
    assert [item.name for item in plan.of_kind(ItemKind.SERVICE) if item.effects] == services


@pytest.mark.integration
def test_both_copies_have_the_ignored_files_and_their_own_version_of_the_rest(tmp_path):
    (top := tmp_path / "top").mkdir()
    for name in (".gitignore", ".env", "edited", "removed"):
        (top / name).write_text(".env")
    commit(top)
    (top / "removed").rename(top / "added")
    (top / "edited").write_text("new")
    repository = Repository.around(top)
    repository.copy(base := tmp_path / "base", repository.commit("HEAD"))
    repository.copy(head := tmp_path / "head", None)
    assert {it.name for it in base.iterdir()} == {".gitignore", ".env", "edited", "removed"}
    assert {it.name for it in head.iterdir()} == {".gitignore", ".env", "edited", "added"}
    assert [(it / "edited").read_text() for it in (base, head)] == [".env", "new"]
    with pytest.raises(OperationError, match="shallow clone"):
        repository.commit("HEAD^")


@pytest.mark.integration
def test_a_lab_with_a_key_service_gets_placeholders_and_keeps_its_other_values():
    text = placeholders.for_secrets(
        "secretsprovider: awskms://a\nconfig: {a: {secure: x}, b: yes, cloudlet:authority: y}"
    )
    written = yaml.load(text, yaml.BaseLoader)
    assert passphrase.is_correct(placeholders.PHRASE, written.pop("encryptionsalt"))
    assert written["config"].pop("a")["secure"].startswith("v1:")
    assert written == {"config": {"b": "yes"}}


def test_a_placeholder_passes_the_check_of_a_secrets_format():
    text = "services: {a: {image: a}}\nsecrets: {k: {environment: K, x-cloudlet-begins-with: [ey]}}"
    value = placeholders._placeholder("x")
    spec = compose.load(text, source="a.yml", stack="a", variables={"K": value}, read=str)
    assert spec.secrets["k"].data == value.encode()


def test_what_only_one_side_has_is_added_or_removed():
    empty, shop = comparison.Creation(), creation("")
    for sides, action in (((empty, shop), "add"), ((shop, empty), "remove")):
        items = comparison.plan("school", *sides).items
        assert [(it.name, it.action) for it in items] == [("shop", action), ("web", action)]


@pytest.fixture
def against_head(tmp_path, monkeypatch):
    """Compares a new version of the lab's file with its commit. A function replaces Pulumi."""
    (top := tmp_path / "top").mkdir()
    file = top / "Pulumi.school.yaml"
    monkeypatch.setattr(without_state, "ROOT", top)
    monkeypatch.setattr("cloudlet.operations.pulumi_cli.ROOT", top)
    monkeypatch.setattr(passphrase, "is_lacking", lambda _: True)

    def run(old, new, preview_of):
        monkeypatch.setattr(without_state, "_creation", lambda it, *_, **__: preview_of(it.file))
        file.write_text(old)
        commit(top)
        file.write_text(new)
        return without_state.run(PulumiStack(name="school"), "HEAD")

    return run


@pytest.mark.integration
def test_the_commit_is_the_old_side_and_both_see_the_folders_around_them(against_head, tmp_path):
    def preview_of(file):
        return creation((file.parent / "../outside").read_text() + file.read_text())

    (tmp_path / "outside").write_text("image: web:")
    plan, status = against_head("1", "2", preview_of)
    assert (plan.items[1].changes, status) == ((ValueChange("image", "web:1", "web:2"),), 0)


@pytest.mark.integration
def test_builds_are_named_after_the_base_commit_and_the_working_tree(against_head, tmp_path):
    def preview_of(file):
        made = creation("")
        (urn,) = made.inputs
        made.inputs[urn]["built"] = True
        del made.inputs[urn]["image_name"]
        build = {"digest": file.read_text(), "users": ["shop_web"]}
        return comparison.Creation(made.events, {**made.inputs, ":BuiltImage::b": build})

    plan, _ = against_head("1", "2", preview_of)
    name = f"commit {Repository(tmp_path / 'top').commit('HEAD', is_whole=True)[:8]}"
    assert plan.items[1].changes == (ValueChange("image", name, f"{name} + edits"),)


@pytest.mark.integration
def test_a_changed_network_is_named_as_it_is_with_a_state(against_head):
    def preview_of(file):
        made = creation("")
        own = {"name": "shop_default", "labels": UNKNOWN, "ipamConfigs": UNKNOWN}
        kind = "docker:index/network:Network", file.read_text(), "create"
        network = parse(step(*kind, {}, own, made.events[0].urn))
        kind = "pulumi-python:dynamic/cloudlet:Compatibility", "shop-compatibility", "create"
        check = parse(step(*kind, {}, {"stack": "shop"}, made.events[0].urn))
        inputs = {network.urn: own, check.urn: check.inputs}
        return comparison.Creation([*made.events, check, network], {**made.inputs, **inputs})

    plan, status = against_head("shop-default", "shop-default-0123abcd", preview_of)
    assert (plan.notes[0][:41], status) == ("the network shop_default is created again", 0)


def test_a_sandbox_reads_its_own_ignored_folder_but_no_other(tmp_path, monkeypatch):
    root = tmp_path / "copy"
    (app := root / tmp_path.relative_to("/") / "app").mkdir(parents=True)
    (app / "data").symlink_to(tmp_path / "app/data")
    (app / "other").symlink_to(tmp_path / "other")
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"copy_root": str(root)}))
    folder = SandboxFolder(app, app, stack="app", variables={})
    folder.absolute("data")
    with pytest.raises(compose.ComposeError, match="leads out of"):
        folder.absolute("other")


def test_each_rotation_gives_a_different_placeholder():
    assert len({placeholders._placeholder(f"v1:same-nonce:{it}") for it in range(10_000)}) == 10_000


@pytest.mark.parametrize(
    "key",
    ["wifi/ssid", "wifiPassword", "ssh/user", "phones/phone-2/address", "phones/phone-2/hostKey"],
)
def test_a_placeholder_is_valid_for_an_encrypted_setting(tmp_path, key):
    value = placeholders._placeholder("x", key.rpartition("/")[2])
    values = handed(changed({key: value, "stacks": {}}))
    config.load(values, root=tmp_path, encrypted={*values})


def test_scaling_shows_no_setting_that_cloudlet_derives_from_the_count():
    old, new = (f"deploy: {{replicas: {it}}}" for it in (2, 3))
    plan = comparison.plan("school", creation(old), creation(new))
    assert plan.of_kind(ItemKind.SERVICE) == [service_of(old, new)]


@pytest.mark.integration
def test_both_copies_have_their_own_version_of_a_submodule(tmp_path):
    (shop := tmp_path / "top/apps/shop").mkdir(parents=True)
    (shop / ".gitignore").write_text(".env")
    (shop / ".env").touch()
    for version in ("old", "new"):
        (shop / "page").write_text(version)
        commit(shop)
        commit(tmp_path / "top")
    repository = Repository.around(tmp_path / "top")
    repository.copy(base := tmp_path / "base", repository.commit("HEAD^"))
    repository.copy(head := tmp_path / "head", None)
    assert [(side / "apps/shop/page").read_text() for side in (base, head)] == ["old", "new"]
    assert all((side / "apps/shop/.env").exists() for side in (base, head))
