"""`add` and `up` give a name its login and its password, and `secret` reads and changes it."""

import io
import json
import sys
from types import SimpleNamespace

import pytest

from cloudlet.operations import plain_file
from cloudlet.operations.configuration import lab_secrets, name_logins
from cloudlet.operations.errors import OperationError
from tests.support.catalogue_samples import FileLab, encrypted

GATE = {
    "traefik.http.routers.n.middlewares": "authelia@docker",
    "traefik.http.services.n.loadbalancer.server.port": "3000",
}


def notes(root, settings=None, **services):
    (root / "notes").mkdir()
    (root / "notes" / "compose.yaml").write_text(json.dumps({"services": services}))
    return FileLab.at(root, **settings or {})


def test_add_gives_each_protected_service_a_name_with_a_login(tmp_path):
    web = {"image": "web", "labels": GATE}
    stack = notes(tmp_path, web=web, admin=web, db={"image": "db"})
    printed = stack.add_path("notes")
    names = stack.written["names"]
    assert sorted(it["service"] for it in names.values()) == ["notes_admin:3000", "notes_web:3000"]
    passwords = {lab_secrets.get(stack, f"namePasswords.{name}") for name in names}
    assert [it["login"] for it in names.values()] == [True, True]
    assert [len(it) for it in passwords if it not in printed] == [24, 24]
    assert "names.notes gets login: true" in printed
    assert "warning" not in printed
    before = stack.file.read_text()
    stack.add_path("notes")
    assert stack.file.read_text() == before


@pytest.mark.parametrize(
    ("written", "login"),
    [("notes_web:3000", True), ({"service": "notes_web:3000", "login": False}, False)],
)
def test_add_switches_the_login_of_a_name_on_unless_the_owner_has_decided(tmp_path, written, login):
    stack = notes(tmp_path, {"names": {"diary": written}}, web={"image": "web", "labels": GATE})
    stack.add_path("notes")
    assert stack.written["names"] == {"diary": {"service": "notes_web:3000", "login": login}}


def test_add_says_why_it_cannot_give_a_login_beside_the_old_proxy(tmp_path):
    proxy = {"image": "traefik:v3", "ports": ["80:80"]}
    stack = notes(tmp_path, web={"image": "web", "labels": GATE}, proxy=proxy)
    assert "login: true does not work yet (stacks.notes: services.proxy" in stack.add_path("notes")
    assert "names" not in stack.written


@pytest.fixture
def stack(tmp_path, monkeypatch):
    monkeypatch.setattr(name_logins, "ROOT", tmp_path)
    names = {name: {"service": "a_web:80", "login": True} for name in ("wiki", "shop")}
    passwords = {"shop": encrypted("mine")}
    return FileLab.at(tmp_path, names=names | {"open": "b_web:80"}, namePasswords=passwords)


def test_up_makes_only_the_missing_passwords(stack, capsys):
    assert plain_file.may_lack_name_passwords(stack.file)
    with pytest.raises(OperationError, match=r"`make up` creates it"):
        lab_secrets.get(stack, "namePasswords.wiki")
    name_logins.ensure_passwords(stack)
    assert stack.written["namePasswords"].keys() == {"wiki", "shop"}
    assert lab_secrets.get(stack, "namePasswords.shop") == "mine"
    assert lab_secrets.get(stack, "namePasswords.wiki") not in capsys.readouterr().out
    assert not plain_file.may_lack_name_passwords(stack.file)


def test_secret_changes_a_password_and_refuses_one_that_cannot_work(stack, monkeypatch):
    def store(name, value):
        pipe = SimpleNamespace(isatty=lambda: False, buffer=io.BytesIO(value.encode()))
        monkeypatch.setattr(sys, "stdin", pipe)
        return lab_secrets.store(stack, f"namePasswords.{name}")

    assert store("shop", "new $ {one}\n").startswith("changed namePasswords.shop")
    with pytest.raises(OperationError, match="longer than 72 bytes"):
        store("shop", "x" * 73)
    with pytest.raises(OperationError, match=r"did you mean namePasswords.shop\?"):
        store("shopp", "other")
    with pytest.raises(OperationError, match="no name Shop"):
        store("Shop", "other")
    assert stack.lab().names.passwords["shop"].get_secret_value() == "new $ {one}"
