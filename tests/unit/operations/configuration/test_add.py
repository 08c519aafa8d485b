"""``add`` writes into the lab's file only what a preview takes."""

import sys

import pytest

from cloudlet.operations.configuration import lab_secrets, stack_secrets
from cloudlet.operations.configuration.add import add
from cloudlet.operations.configuration.remove import remove
from cloudlet.operations.errors import OperationError
from components.compose import ComposeError
from components.images.builds import builder
from tests.support.catalogue_samples import FileLab, encrypted

SHOP = """
services: {web: {image: web, ports: ['80:80'], secrets: [db], environment: {A: '${SHOP:-none}'}}}
secrets: {db: {environment: DB}}
"""
SECRETS = {"SHOP": "of-the-shop", "DB": "of-its-database", "MINE": "for-the-notes"}


@pytest.fixture
def lab(tmp_path, monkeypatch):
    monkeypatch.setattr(stack_secrets, "ROOT", tmp_path)
    (tmp_path / "shop.yml").write_text(SHOP)
    secrets = {name: encrypted(value) for name, value in SECRETS.items()}
    return FileLab.at(tmp_path, stacks={"shop": {"file": "shop.yml"}}, secrets=secrets)


def run(lab, web, name="", path="My Notes", more=""):
    (folder := lab.root / "My Notes").mkdir(exist_ok=True)
    (folder / "Dockerfile").write_text("FROM busybox:1\n")
    (folder / "compose.yaml").write_text(f"services: {{web: {{{web}}}}}\n{more}")
    lines = []
    add(lab, [lab.root / path], name, lab.root, lines.append)
    return "\n".join(lines)


def test_a_folder_becomes_a_stack_and_its_translations_are_printed(lab):
    printed = run(lab, "image: web, volumes: [./data:/d]")
    assert lab.written["stacks"]["my-notes"] == {"compose": "My Notes", "labSecrets": False}
    assert "./data is my-notes_dir-data" in printed


@pytest.mark.parametrize(
    ("mount", "volume"), [("/srv/films:/media", "root-srv-films"), ("tunes:/in:ro", "tunes")]
)
def test_a_folder_with_a_library_gets_the_command_that_fills_it(lab, mount, volume):
    printed = run(lab, f"image: web, volumes: [{mount}]", more="volumes: {tunes: {}}")
    assert printed.count(f"`make cp FROM=<folder> TO=my-notes_{volume}:/`") == 1


@pytest.mark.parametrize(
    ("typo", "warning"),
    [
        ("depends_on: [dbb]", "cloudlet does not wait for dbb"),
        ("environment: ['TZ = UTC']", "write NAME=value without spaces"),
        ("environment: ['MODE:prod']", "in a list, write NAME=value"),
    ],
)
def test_a_likely_typo_gets_one_warning(lab, typo, warning):
    assert run(lab, f"image: web, {typo}").count(warning) == 1


def test_an_application_that_builds_gets_a_registry(lab):
    run(lab, "build: .")
    assert lab.written["registry"] == {"phone": "phone-1"}


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (["build: ., ports: ['80:80']"], "both publish port 80"),
        (["build: nowhere"], "services.web.build"),
        (["image: web", "shop"], "already has a different stack shop"),
        (["image: web", "a.b"], "cannot be a stack's name"),
        (["image: web", "", "."], "neither a file nor a folder with compose.yaml"),
    ],
)
def test_nothing_is_written_after_a_mistake(arguments, reason, lab):
    before = lab.file.read_text()
    with pytest.raises(OperationError, match=reason):
        run(lab, *arguments)
    assert lab.file.read_text() == before


def test_a_folder_gets_a_secret_that_was_set_for_it_but_none_of_a_different_stack(lab):
    printed = run(lab, "image: web, environment: {A: '${MINE:?}', B: '${SHOP:-unseen}', DB: }")
    assert lab.environment("my-notes") == {"A": "for-the-notes", "B": "unseen"}
    assert "does not get secrets.SHOP" in printed
    assert "SET=my-notes.SHOP" in printed


def test_a_missing_secret_can_be_set_before_the_stack_is_added(lab, set_secret):
    web = "image: web, environment: {A: '${KEY:?}'}"
    with pytest.raises(OperationError, match=r"make secret SET=my-notes\.KEY"):
        run(lab, web)
    assert "no stack my-notes yet" in set_secret("my-notes.KEY", "a-key-of-its-own")
    run(lab, web)
    assert lab.environment("my-notes") == {"A": "a-key-of-its-own"}
    assert lab_secrets.get(lab, "my-notes.KEY") == "a-key-of-its-own"
    assert "a-key-of-its-own" in lab.lab().secret_values
    assert "not for my-notes" in set_secret("LATER", "for-the-others")
    assert "(did you mean LATER?) (not for my-notes" in set_secret("LATERR", "for-the-others")


def test_an_own_secret_replaces_the_line_of_an_env_file(lab, set_secret):
    (lab.root / "db.env").write_text("KEY=sample\n")
    run(lab, "image: web, env_file: ../db.env")
    set_secret("my-notes.KEY", "a-key-of-its-own")
    assert lab.environment("my-notes") == {"KEY": "a-key-of-its-own"}


def test_a_stack_keeps_its_values_when_it_gets_its_first_own_secret(lab, set_secret):
    before = lab.stacks().specs
    assert "shop now sees DB, SHOP" in set_secret("shop.NEW", "something-new")
    assert lab.stacks().specs == before


def test_adding_a_stack_again_keeps_the_secrets_that_it_sees(lab):
    run(lab, "image: web")
    lab.unset('cloudlet:stacks["my-notes"].labSecrets')
    run(lab, "image: web, environment: [SHOP]")
    assert lab.environment("my-notes") == {"SHOP": "of-the-shop"}


@pytest.mark.parametrize("name", ["shop_db", "shop_db-0123abcd"])
def test_a_stack_with_its_own_secrets_cannot_name_a_swarm_secret_of_another(lab, name):
    secrets = f"secrets: {{theirs: {{external: true, name: {name}}}}}"
    with pytest.raises(OperationError, match="belongs to the stack shop"):
        run(lab, "image: web, secrets: [theirs]", more=secrets)
    run(lab, "image: web, secrets: [by_hand]", more="secrets: {by_hand: {external: true}}")
    file = lab.root / "My Notes" / "compose.yaml"
    file.write_text(f"services: {{web: {{image: web, secrets: [theirs]}}}}\n{secrets}")
    with pytest.raises(ComposeError, match="belongs to the stack shop"):
        lab.stacks()


def test_a_script_adds_its_folder_with_dockers_socket_but_a_person_is_asked(lab, monkeypatch):
    web = "image: web, volumes: ['/var/run/docker.sock:/s']"
    assert "warning: my-notes_web gets Docker's socket" in run(lab, web)
    monkeypatch.setattr(sys.stdin, "isatty", lambda: True)
    monkeypatch.setattr("builtins.input", lambda _: "no")
    with pytest.raises(OperationError, match="nothing was done"):
        run(lab, web, "second")
    assert "second" not in lab.written["stacks"]


def test_remove_leaves_the_names_of_a_stack_that_begins_alike(lab):
    run(lab, "image: web", "shop_old")
    lab.set_all({"cloudlet:names.a": "shop_web:80", "cloudlet:names.b": "shop_old_web:80"})
    lab.set_all({"cloudlet:names.c.service": "https://shop_web:443"})
    (lab.root / "shop.yml").unlink()
    lines = []
    remove(lab, "shop", lab.root, lines.append)
    assert lab.written["names"] == {"b": "shop_old_web:80"}
    assert [*lab.written["stacks"]] == ["shop_old"]
    assert "make volumes" in lines[1]
    with pytest.raises(OperationError, match="did you mean shop_old"):
        remove(lab, "shopold", lab.root, lines.append)


def test_remove_keeps_a_stack_whose_builds_another_one_runs(lab):
    run(lab, "image: web", "staging")
    lab.set_all({"cloudlet:stacks.shop.buildsFrom": "staging"})
    before = lab.written
    with pytest.raises(OperationError, match=r"remove stacks\.shop\.buildsFrom"):
        remove(lab, "staging", lab.root, print)
    assert lab.written == before
    remove(lab, "shop", lab.root, print)
    remove(lab, "staging", lab.root, print)
    assert not lab.written.get("stacks")


@pytest.mark.parametrize("prefix", ["", "secrets."])
@pytest.mark.parametrize(
    ("value", "reason"), [("elevenchars\n", "at least 12"), ("ü" * 37, "74 bytes.*at most 72")]
)
def test_a_password_that_portainer_refuses_is_not_stored(lab, set_secret, prefix, value, reason):
    name = f"{prefix}PORTAINER_ADMIN_PASSWORD"
    set_secret(name, "x" * 72 + "\n")
    before = lab.file.read_bytes()
    with pytest.raises(OperationError, match=f"{name} has .*{reason}"):
        set_secret(name, value)
    assert lab.file.read_bytes() == before


def test_a_known_setting_gets_no_hint_at_a_similar_one(lab, set_secret):
    remark = "(cloudlet logs in with it, and does not change the password on a phone)"
    assert set_secret("password", "1234") == f"added password to {lab.file.name} {remark}"


@pytest.mark.parametrize(
    ("name", "remark"),
    [
        ("shopp.KEY", "no stack shopp yet; did you mean shop.KEY?"),
        ("phonePassword.pi", "did you mean phonePasswords.pi?"),
    ],
)
def test_a_secret_for_a_misspelt_stack_gets_a_remark(set_secret, name, remark):
    assert remark in set_secret(name, "something-new")


def test_no_hint_leads_from_a_stacks_secret_to_the_phones_password(set_secret):
    assert "did you mean" not in set_secret("DB_PASSWORD", "something-new")
    set_secret("password", "1234")
    assert "mean password" not in set_secret("PASSWORD", "something-new")
    assert "did you mean dnsToken?" in set_secret("DNS_TOKEN", "something-new")


def test_a_misspelt_stack_or_secret_gets_one_hint(set_secret):
    set_secret("shop.DB_PASSWORD", "something-new")
    for typo in ("shopp.DB_PASSWORD", "shop.DB_PASWORD"):
        assert set_secret(typo, "something-new").count("did you mean shop.DB_PASSWORD?") == 1


def test_a_password_for_an_unknown_phone_gets_a_remark(lab, set_secret):
    phone = next(iter(lab.written["phones"]))
    assert "no phone" not in set_secret(f"phonePasswords.{phone}", "1234")
    told = set_secret(f"phonePasswords.{phone}x", "1234")
    assert f"no phone {phone}x yet" in told
    assert told.count(f"did you mean phonePasswords.{phone}?") == 1


def test_a_value_after_an_equals_sign_is_refused_and_not_repeated(set_secret):
    with pytest.raises(OperationError, match="write only the name") as refusal:
        set_secret("TOKEN=hunter22", "")
    assert "hunter22" not in str(refusal.value)


def test_a_name_in_lab_secrets_that_the_lab_lacks_is_a_warning(tmp_path):
    (tmp_path / "shop.yml").write_text(SHOP)
    stacks = {"shop": {"file": "shop.yml", "labSecrets": ["DB", "SHPO"]}}
    lab = FileLab.at(tmp_path, stacks=stacks, secrets={"DB": encrypted("of-its-database")})
    assert [line for line in lab.lab().warnings if "labSecrets" in line] == [
        "stacks.shop.labSecrets: the lab has no secret SHPO; correct the name, or remove it"
    ]


def test_a_stack_that_does_not_see_a_secret_of_the_lab_names_lab_secrets(lab):
    lab.set_all({'cloudlet:stacks["shop"].labSecrets': "false"})
    with pytest.raises(ComposeError, match=r"SET=shop\.DB.*under stacks\.shop\.labSecrets"):
        lab.stacks()


@pytest.mark.parametrize(("replicas", "warnings"), [(1, 0), (2, 1)])
def test_replicas_on_one_database_are_named_before_up_holds_them_back(lab, replicas, warnings):
    web = f"image: 'postgres:17', volumes: ['db:/var/lib/postgresql/data'], scale: {replicas}"
    printed = run(lab, web, more="volumes: {db: {}}")
    assert printed.count("destroys a database") == printed.count("holds my-notes back") == warnings


@pytest.mark.parametrize(("web", "warnings"), [("build: .", 1), ("image: web", 0)])
def test_a_missing_builder_is_named_at_once(lab, monkeypatch, web, warnings):
    monkeypatch.setattr(builder, "why_missing", lambda: "it has no builder")
    assert run(lab, web).count("must build my-notes, but it has no builder") == warnings
