"""A changed backupPassword never locks an owner out of the backups.

The providers, the commands that edit the lab's file and the phones' scripts are real.
"""

import io
import itertools
import json
import shutil
import sys
from dataclasses import dataclass, field, replace
from unittest.mock import Mock

import pytest

from cloudlet import lifecycle
from cloudlet.cli import prepare, questions
from cloudlet.cli.commands import down
from cloudlet.operations.backup import backup_passwords, backup_status
from cloudlet.operations.configuration import lab_secrets
from cloudlet.operations.lifecycle import protection, real_phones, take_over, unfinished_down
from cloudlet.program.inputs import backup_args
from components.phones import installed
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.storage.backups.password_changes import BackupPasswordsProvider
from components.storage.backups.scheduled_backups import CopiesProvider
from tests.support.backup_phone import NAS, PLACE, BackupPhone, key_of
from tests.support.catalogue_samples import FileLab, encrypted
from tests.support.file_trees import write

PHOTOS, REMOVED = "app_photos", "gone_data"
FILES = {"photo": b"photo"}
BUCKET = "s3:http://key@bucket/attic"


@dataclass(frozen=True, kw_only=True)
class Laptop(FileLab):
    """``state`` has the outputs of each resource, by its type."""

    state: dict = field(default_factory=dict)

    def resources(self):
        return [
            {"type": f"pulumi-python:dynamic/cloudlet:{noun}", "outputs": outputs}
            for noun, outputs in self.state.items()
        ]

    decrypted_resources = resources


class Owner:
    """Has one phone, whose two volumes have a backup with the password `first`."""

    def __init__(self, folder, monkeypatch, place=NAS):
        self.folder, self.monkeypatch, self.numbers = folder, monkeypatch, itertools.count()
        monkeypatch.setattr(installed, "run", self._run)
        self.laptop = Laptop.at(folder, backup={"to": [place]}, backupPassword=encrypted("first"))
        self.loses_phone()
        for volume in (PHOTOS, REMOVED):
            write(self.phone.data(volume), FILES)
        self.up()
        self.phone.runs(PHOTOS, REMOVED)
        self.phone.round()

    def _run(self, _props, script, *arguments, settings=None, **_options):
        if not self.is_on:
            raise UnreachableError("phone-1 does not answer.")
        done = self.phone.fake.run(script, *arguments, settings=settings)
        if done.returncode:
            raise PhoneError(done.stderr)
        return done.stdout

    def loses_phone(self):
        self.phone = BackupPhone(
            self.folder / f"phone{next(self.numbers)}", self.folder / "servers"
        )
        self.is_on = True
        (self.phone.fake.root / PLACE / "password").unlink()
        self.phone.prepare_setup()

    def sets(self, password, name="backupPassword"):
        self.monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(password.encode())))
        return lab_secrets.store(self.laptop, name)

    def sets_with_pulumi(self, password):
        with self.laptop.changing():
            self.laptop.set_secret("cloudlet:backupPassword", password)

    def _inputs(self):
        args, host = backup_args(self.laptop.lab(), {})["phone-1"], self.phone.host.to_inputs()
        args = replace(args, declared=[f"{PHOTOS} {PHOTOS}"])
        shared = {key: vars(args)[key] for key in ("places", "password", "previous_passwords")}
        return {
            "Copies": (CopiesProvider(), vars(args) | {"phone": host, "scripts": "1"}),
            "BackupPasswords": (
                BackupPasswordsProvider(),
                shared | {"phones": {"phone-1": host}, "has_keys": True},
            ),
        }

    def plain_up(self, until=""):
        """Returns the types that have changed. The run is killed before the type ``until``."""
        changed, state = [], self.laptop.state
        for noun, (provider, inputs) in self._inputs().items():
            if noun == until:
                break
            news = json.loads(json.dumps(inputs))
            if noun not in state:
                state[noun] = provider.create(news).outs
            elif provider.diff("id", state[noun], news).changes:
                state[noun] = provider.update("id", state[noun], news).outs
            else:
                continue
            changed.append(noun)
        return changed

    def up(self):
        changed = self.plain_up()
        backup_passwords.after_up(self.laptop)
        return changed

    def status(self):
        return [
            problem.message for problem in backup_status.with_old_password(self.laptop.resources())
        ]

    def passwords(self, volume):
        """The password from which each key of the volume's repository derives."""
        sources = {
            key_of(volume, password): password
            for password in ("first", "the-second-password", "the-third-password")
        }
        keys = [key.read_text().strip() for key in self.phone.servers.glob(f"*/{volume}/keys/*")]
        return sorted(sources.get(key, f"the key {key}") for key in keys)

    def adds_key(self, volume, password):
        key = {f"keys/{'f' * 64}": f"{key_of(volume, password)}\n".encode()}
        write(self.phone.servers / "nas" / volume, key)

    def files(self, volume):
        backup = self.laptop.lab().backup
        lent = [one.get_secret_value() for one in (backup.password, *backup.previous_passwords)]
        return self.phone.files(volume, passwords=lent)

    def assert_recovers(self, password):
        self.phone.off()
        self.up()
        assert self.files(PHOTOS) == FILES
        assert self.passwords(PHOTOS) == [password]
        # Only the first phone knows that the removed stack was this lab's.
        if self.phone.fake.root.is_relative_to(self.folder / "phone0"):
            assert self.passwords(REMOVED) == [password]
        assert self.files(REMOVED) == FILES
        assert (self.status(), self.up()) == ([], [])


@pytest.fixture
def owner(tmp_path, monkeypatch):
    return Owner(tmp_path, monkeypatch)


@pytest.mark.parametrize("place", [NAS, BUCKET])
def test_up_changes_the_password_of_every_repository(place, tmp_path, monkeypatch):
    owner = Owner(tmp_path, monkeypatch, place)
    owner.sets("the-second-password")
    owner.assert_recovers("the-second-password")


@pytest.mark.parametrize(
    ("sets", "up", "lost"),
    [
        ("sets", "plain_up", "phone state"),
        ("sets_with_pulumi", "up", "phone state"),
        ("sets_with_pulumi", "plain_up", "phone"),
        ("sets_with_pulumi", "plain_up", "state"),
    ],
)
def test_the_backups_open_after_two_changes_while_the_nas_was_off(owner, sets, up, lost):
    owner.phone.off("nas")
    for password in ("the-second-password", "the-third-password"):
        getattr(owner, sets)(password)
        getattr(owner, up)()
    (problem,) = owner.status()
    assert "the backups on nas may still have an earlier backupPassword (it does not" in problem
    if "phone" in lost:
        owner.loses_phone()
    if "state" in lost:
        owner.laptop.state.clear()
    owner.assert_recovers("the-third-password")


@pytest.mark.parametrize(
    ("message", "reason"),
    [
        ("connect to host nas port 22: No route to host", "(it does not answer)"),
        # musl's words, and thus Alpine's.
        ("connect to host nas port 22: Host is unreachable", "(it does not answer)"),
        ("connect to host nas port 22: Network unreachable", "(it does not answer)"),
        ("Could not resolve hostname nas: Name does not resolve", "does not resolve Connection"),
    ],
)
def test_up_goes_on_whatever_ssh_says_about_a_nas_that_is_off(owner, message, reason):
    (owner.phone.servers / "nas.off").write_text(f"{message}\n")
    owner.sets("the-second-password")
    owner.up()
    (problem,) = owner.status()
    assert reason in problem


def test_the_phone_may_be_lost_before_any_up(owner):
    owner.sets_with_pulumi("the-second-password")
    owner.is_on = False
    owner.plain_up()
    assert "no phone answers" in owner.status()[0]
    owner.loses_phone()
    owner.assert_recovers("the-second-password")


def test_a_password_that_only_a_killed_run_has_deployed_is_kept(owner):
    owner.sets_with_pulumi("the-second-password")
    owner.plain_up(until="BackupPasswords")
    write(owner.phone.data(PHOTOS), FILES)
    owner.phone.round(seconds=86400)
    assert owner.passwords(PHOTOS) == ["the-second-password"]
    owner.sets_with_pulumi("the-third-password")
    owner.loses_phone()
    owner.assert_recovers("the-third-password")


def test_git_revert_brings_the_old_password_back(owner):
    committed = owner.laptop.file.read_text()
    owner.sets("the-second-password")
    owner.up()
    owner.laptop.file.write_text(committed)
    owner.loses_phone()
    owner.assert_recovers("first")


def test_the_file_gets_the_password_before_a_command_discards_the_state(owner, capsys):
    backup_passwords.keep_deployed(owner.laptop)
    assert "previousSecrets" not in owner.laptop.written
    owner.sets_with_pulumi("the-second-password")
    backup_passwords.keep_deployed(owner.laptop)
    assert "added previousSecrets.backupPassword.1" in capsys.readouterr().out
    owner.laptop.state.clear()
    owner.loses_phone()
    owner.assert_recovers("the-second-password")


def test_down_writes_the_password_into_the_file_before_it_removes_anything(owner, monkeypatch):
    def destroy(*_, **__):
        owner.laptop.state.clear()
        owner.loses_phone()
        return 0

    monkeypatch.setattr(prepare, "stack", lambda *_, **__: owner.laptop)
    monkeypatch.setattr(protection, "refuse_removal", lambda _: None)
    monkeypatch.setattr(questions, "before_down", lambda *_, **__: None)
    monkeypatch.setattr(unfinished_down, "begin", lambda _: None)
    monkeypatch.setattr(real_phones, "is_disposable", lambda _: True)
    monkeypatch.setattr(lifecycle, "has_state", lambda _: True)
    monkeypatch.setattr(lifecycle, "down", destroy)
    owner.sets_with_pulumi("the-second-password")
    assert down.run.callback(yes=True, verbose=False, stack="school") == 0
    owner.assert_recovers("the-second-password")


def test_a_destination_that_was_not_listed_during_the_change_opens_after_down(owner):
    with owner.laptop.changing():
        owner.laptop.set_all({"cloudlet:backup.to[0]": "sftp://me@attic/copies"})
    owner.sets_with_pulumi("the-second-password")
    owner.up()
    assert (owner.status(), owner.passwords(PHOTOS)) == ([], ["first"])
    backup_passwords.keep_deployed(owner.laptop)
    assert lab_secrets.get(owner.laptop, "previousSecrets.backupPassword.1") == "first"


def test_a_file_that_only_pulumi_can_read_gets_the_password_too(owner):
    owner.sets_with_pulumi("the-second-password")
    owner.laptop.file.write_text(f"{owner.laptop.file.read_text()}environment: [school]\n")
    backup_passwords.keep_deployed(owner.laptop)
    assert lab_secrets.get(owner.laptop, "previousSecrets.backupPassword.1") == "first"


def changed_by_an_older_release(owner):
    owner.sets_with_pulumi("the-second-password")
    shutil.rmtree(owner.phone.fake.root / PLACE / "keys")
    for key in owner.phone.servers.glob("*/*/keys/*"):
        key.write_text("first\n")
    owner.phone.fake.write(f"{PLACE}/password.old", "first\n")
    owner.phone.fake.write(f"{PLACE}/password", "second\n")
    state = owner.laptop.state
    del state["BackupPasswords"], state["Copies"]["previous_passwords"]
    state["Copies"] |= {"password": "the-second-password", "scripts": "older"}


def test_an_upgrade_saves_the_password_that_only_the_phone_has(owner):
    changed_by_an_older_release(owner)
    owner.phone.off("nas")
    owner.up()
    owner.loses_phone()
    owner.laptop.state.clear()
    owner.assert_recovers("the-second-password")


def test_the_owner_can_enter_a_password_that_nothing_has_kept(owner):
    changed_by_an_older_release(owner)
    owner.loses_phone()
    owner.up()
    assert "the password is wrong" in owner.phone.backups(PHOTOS, ["the-second-password"]).unread[0]
    owner.sets("a wrong guess", "previousSecrets.backupPassword")
    owner.up()
    warnings = [*backup_status.with_unknown_password(owner.laptop.resources())]
    assert f"no known password opens the backups of {PHOTOS} on nas" in warnings[0]
    assert (owner.status(), owner.up()) == ([], [])
    owner.sets("first", "previousSecrets.backupPassword")
    owner.assert_recovers("the-second-password")
    assert PHOTOS not in " ".join(backup_status.with_unknown_password(owner.laptop.resources()))


def test_a_locked_repository_is_named_and_restored_with_its_old_password(owner):
    lock = owner.phone.servers / "nas" / PHOTOS / "lock"
    lock.touch()
    owner.sets("the-second-password")
    owner.loses_phone()
    owner.up()
    (problem,) = owner.status()
    assert f"the backups of {PHOTOS} on nas may still have" in problem
    assert owner.passwords(PHOTOS) == ["first"]
    assert owner.phone.fake.succeeds("read_copies.sh", "check", PHOTOS).split()[0] == "1"
    lock.unlink()
    owner.assert_recovers("the-second-password")


def test_a_power_cut_during_the_change_leaves_no_old_key(owner):
    owner.sets("the-second-password")
    owner.adds_key(PHOTOS, "the-second-password")
    owner.up()
    assert owner.passwords(PHOTOS) == ["the-second-password", "the-second-password"]


def test_a_password_that_has_two_keys_is_revoked_completely(owner):
    owner.adds_key(PHOTOS, "first")
    owner.sets("the-second-password")
    owner.up()
    assert owner.passwords(PHOTOS) == ["the-second-password", "the-second-password"]


def test_another_labs_backups_in_the_same_folder_keep_their_password(owner):
    nas = owner.phone.servers / "nas"
    shutil.copytree(nas / PHOTOS, nas / "their_data", ignore=lambda *_: ["keys"])
    owner.adds_key("their_data", "first")
    owner.sets("the-second-password")
    owner.up()
    assert (owner.passwords(PHOTOS), owner.passwords("their_data")) == (
        ["the-second-password"],
        ["first"],
    )
    (warning,) = backup_status.with_unknown_password(owner.laptop.resources())
    assert "the backups of their_data on nas keep their password" in warning
    assert (owner.status(), owner.up()) == ([], [])


@pytest.mark.parametrize("has_old_key", [False, True])
def test_backups_of_an_unknown_volume_are_named_only_if_they_keep_an_old_key(owner, has_old_key):
    owner.sets("the-second-password")
    owner.up()
    if has_old_key:
        owner.adds_key(REMOVED, "first")
    (owner.phone.servers / "nas" / "no_repository").mkdir()
    before = owner.passwords(REMOVED)
    owner.loses_phone()
    owner.laptop.state.clear()
    owner.up()
    warnings = [*backup_status.with_unknown_password(owner.laptop.resources())]
    assert [REMOVED in warning for warning in warnings] == [True] * has_old_key
    assert (owner.passwords(REMOVED), owner.status(), owner.up()) == (before, [], [])


def test_a_removed_stacks_backups_get_each_new_password_after_take_overs(owner, monkeypatch):
    def empty(_laptop, _state):
        owner.laptop.state.clear()

    monkeypatch.setattr(take_over, "_check_phones", lambda _: None)
    monkeypatch.setattr(take_over.moved, "find", lambda _: None)
    monkeypatch.setattr(take_over.carry_over, "collect", lambda *_: Mock(describe=list))
    monkeypatch.setattr(take_over, "current_layout", lambda: Mock(generated=owner.folder))
    monkeypatch.setattr(Laptop, "replace_state", empty)
    monkeypatch.setattr(
        Laptop, "read_state", lambda it: {"deployment": {"resources": it.resources()}}
    )
    owner.laptop.state["Volumes"] = {"homes": {REMOVED: ["phone-1"]}}
    for password in ("the-second-password", "the-third-password"):
        owner.sets(password)
        owner.loses_phone()
        hosts = {"phone-1": owner.phone.host}
        lab = Mock(stack=owner.laptop, configured=owner.laptop.lab(), hosts=hosts)
        take_over.forget_state(lab, print, yes=True)
        owner.up()
        assert owner.passwords(REMOVED) == [password]
        assert not [*backup_status.with_unknown_password(owner.laptop.resources())]


def test_a_folder_that_cannot_be_listed_does_not_count_as_done(owner):
    (owner.phone.servers / "nas" / "unreadable").touch()
    owner.sets("the-second-password")
    owner.up()
    assert "Permission denied" in owner.status()[0]


def test_a_refresh_finds_a_phone_that_has_lost_an_earlier_password(owner):
    owner.sets("two\nlines with ' and $")
    owner.up()
    owner.sets("the-third-password")
    owner.up()
    provider, state = BackupPasswordsProvider(), owner.laptop.state
    assert "drift" not in provider.read("id", state["BackupPasswords"]).outs
    (owner.phone.fake.root / PLACE / "password.old.2").unlink()
    state["BackupPasswords"] = provider.read("id", state["BackupPasswords"]).outs
    assert owner.up() == ["BackupPasswords"]
    assert "drift" not in provider.read("id", state["BackupPasswords"]).outs


def test_a_phone_that_was_off_gets_the_earlier_password_at_the_next_up(monkeypatch):
    off, kept = {"phone-2"}, []

    def run(props, _script, action, *_, **__):
        if (name := props["phone"]["name"]) in off:
            raise UnreachableError(f"{name} does not answer.")
        kept.extend([name] * (action == "keep"))
        return ""

    monkeypatch.setattr(installed, "run", run)
    phones = {
        name: Host(name=name, host="127.0.0.1", port=22, user="u", key_file="k").to_inputs()
        for name in ("phone-1", "phone-2")
    }
    news = {
        "phones": phones,
        "places": [],
        "password": "the-second-password",
        "previous_passwords": ["first"],
    }
    provider = BackupPasswordsProvider()
    state = provider.create(news).outs
    assert (kept, provider.diff("id", state, news).changes) == (["phone-1"], True)
    off.clear()
    state = provider.update("id", state, news).outs
    assert ("phone-2" in kept, provider.diff("id", state, news).changes) == (True, False)


def test_a_generated_password_that_cannot_be_left_stops_the_removal(owner):
    """The next step would delete the only copy of the password."""
    props = owner.laptop.state["BackupPasswords"] | {"is_generated": True}
    owner.phone.fake.write("var/lib/cloudlet-copies/volumes/their_data/config", "")
    owner.phone.fake.write("var/lib/cloudlet-copies/passwords.new/in the way", "")
    with pytest.raises(PhoneError, match="cannot write"):
        BackupPasswordsProvider().delete("id", props)
    owner.is_on = False
    BackupPasswordsProvider().delete("id", props)
