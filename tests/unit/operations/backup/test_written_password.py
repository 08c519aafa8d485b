"""`up` and `down` move a generated backup password from the phones into the lab's file."""

from dataclasses import dataclass, field
from unittest.mock import Mock

import pytest

from cloudlet.operations import passphrase
from cloudlet.operations.backup import backup_passwords
from cloudlet.operations.configuration import lab_secrets
from cloudlet.operations.errors import OperationError
from components.remote.ssh import UnreachableError
from components.storage.backups import old_passwords
from components.storage.volumes import on_phones
from tests.support.catalogue_samples import FileLab, encrypted

ONE = {"phone-1": {"address": "10.0.0.1", "role": "manager"}}
TWO = ONE | {"phone-2": {"address": "10.0.0.2"}}
GENERATED = {
    "GeneratedPassword": {"password": "generated"},
    "Copies": {"password": "generated", "previous_passwords": ["earlier"]},
}


@dataclass(frozen=True, kw_only=True)
class Laptop(FileLab):
    state: dict = field(default_factory=dict)

    def resources(self):
        return [
            {"type": f"pulumi-python:dynamic/cloudlet:{noun}", "outputs": outputs}
            for noun, outputs in self.state.items()
        ]

    decrypted_resources = resources


@pytest.fixture(autouse=True)
def is_public(monkeypatch):
    monkeypatch.setattr(passphrase, "is_public", answer := Mock(return_value=False))
    return answer


def test_a_lab_of_several_phones_gets_one_password_for_good(tmp_path, capsys):
    laptop = Laptop.at(tmp_path, phones=TWO)
    backup_passwords.write_missing(laptop)
    written = laptop.written
    assert len(lab_secrets.get(laptop, "backupPassword")) >= 32
    assert "Commit this file" in capsys.readouterr().out
    backup_passwords.write_missing(laptop)
    assert laptop.written == written


def test_the_file_gets_the_password_that_the_backups_have(tmp_path):
    laptop = Laptop.at(tmp_path, phones=TWO)
    laptop.state.update(GENERATED)
    backup_passwords.write_missing(laptop)
    assert laptop.written["backupPassword"] == encrypted("generated")


@pytest.mark.parametrize(
    ("settings", "public"),
    [({"phones": ONE}, False), ({"phones": TWO, "backup": False}, False), ({"phones": TWO}, True)],
)
def test_a_file_that_would_not_gain_from_a_password_stays_as_it_is(
    tmp_path, is_public, settings, public
):
    laptop, is_public.return_value = Laptop.at(tmp_path, **settings), public
    backup_passwords.write_missing(laptop)
    assert "backupPassword" not in laptop.written


def test_down_takes_from_the_phones_exactly_what_the_file_has_got(tmp_path, monkeypatch):
    taken = {}

    def run(host, _script, task, settings):
        if host.name == "phone-2":
            raise UnreachableError("phone-2 does not answer.")
        taken[task] = settings["PASSWORDS"]
        return ""

    monkeypatch.setattr(on_phones, "run", run)
    laptop = Laptop.at(tmp_path, phones=TWO)
    laptop.state.update(GENERATED)
    (warning,) = backup_passwords.after_down(backup_passwords.before_down(laptop))
    assert "phone-2 may still have backupPassword" in warning
    assert taken == {"take_back": old_passwords.encode(["generated", "earlier"])}
    assert lab_secrets.get(laptop, "previousSecrets.backupPassword.1") == "earlier"


def test_down_leaves_a_password_that_the_file_has_not_got(tmp_path):
    laptop = Laptop.at(tmp_path, phones=ONE)
    laptop.state.update(GENERATED)
    assert backup_passwords.before_down(laptop) is None


def test_down_keeps_a_password_that_git_has_taken_out_of_the_file(tmp_path):
    laptop = Laptop.at(tmp_path, phones=TWO)
    laptop.state["Copies"] = {"password": "only-in-the-state"}
    backup_passwords.before_down(laptop)
    assert laptop.written.get("backupPassword") == encrypted("only-in-the-state")


def test_a_backup_password_that_is_quickly_guessed_is_refused():
    with pytest.raises(OperationError, match="at least 12 characters"):
        lab_secrets._check_value("backupPassword", "1")
    lab_secrets._check_value("backupPassword", "twelve-chars")
