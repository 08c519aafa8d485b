"""A phone opens only its own backups, and the lab's password opens all.

The providers and the phones' scripts are real. So is restic, if CLOUDLET_RESTIC has its path.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from pydantic import SecretStr

from cloudlet.program.inputs import backup_args
from components.config import BackupConfig
from components.phones import installed
from components.remote.ssh import UnreachableError
from components.storage.backups import backup_keys, lending
from components.storage.backups.password_changes import BackupPasswordsProvider
from components.storage.backups.scheduled_backups import CopiesProvider
from components.storage.volumes import on_phones
from tests.support.backup_phone import EVERY, NAS, PHONES, PLACE, BackupPhone, key_of
from tests.support.file_trees import write

ONE, TWO, THREE = "phone-1", "phone-2", "phone-3"
PHOTOS = "app_photos"
FILES, NEWER = {"photo": b"photo"}, {"photo": b"newer photo"}
FIRST, SECOND = "the-first-password", "the-second-password"
MANUAL = Path(__file__).parents[3] / "docs/guides/backups.md"


class Lab:
    """Two phones without a deployment. phone-1 has the photos."""

    def __init__(self, folder, monkeypatch):
        self.folder, self.phones, self.state, self.off = folder, {}, {}, set()
        self.password, self.is_generated, self.to, self.expected = FIRST, False, (), {}
        monkeypatch.setattr(
            installed, "run", lambda props, *a, **k: self._run(props["phone"]["name"], *a, **k)
        )
        monkeypatch.setattr(on_phones, "run", lambda host, *a, **k: self._run(host.name, *a, **k))
        self.add(ONE)
        self.add(TWO)
        write(self.phones[ONE].data(PHOTOS), FILES)

    def _run(self, name, script, *arguments, settings=None, **_):
        if name in self.off:
            raise UnreachableError(f"{name} does not answer.")
        return self.phones[name].run(None, script, *arguments, settings=settings)

    def add(self, name):
        folder = self.folder / f"{name}.{len([*self.folder.iterdir()])}"
        phone = self.phones[name] = BackupPhone(folder, self.folder / "servers", name)
        (phone.fake.root / PLACE / "password").unlink()
        phone.prepare_setup(os.environ.get("CLOUDLET_RESTIC", ""))

    def switch_off(self, *places):
        self.off = {*places}
        next(iter(self.phones.values())).off(*places)

    def _deploy(self, name, provider, inputs):
        news = json.loads(json.dumps(inputs))
        if name not in self.state:
            self.state[name] = provider.create(news).outs
        elif provider.diff("id", self.state[name], news).changes:
            self.state[name] = provider.update("id", self.state[name], news).outs
        else:
            return []
        return [name]

    def _args(self):
        backup = BackupConfig(
            every=EVERY, keep=2, phones=(), addresses=self.to, password=SecretStr(self.password)
        )
        phones = {it.name: it for it in PHONES if it.name in self.phones}
        return backup_args(SimpleNamespace(backup=backup, phones=phones, secrets={}), {})

    def up(self, outside=()):
        """Returns the resources that have changed."""
        changed, every = [], self._args()
        hosts = {name: phone.host.to_inputs() for name, phone in self.phones.items()}
        for name, args in every.items():
            own = replace(
                args,
                phone=hosts[name],
                declared=[f"{PHOTOS} {PHOTOS} app"],
                expected=self.expected.get(name, ()),
                is_generated=self.is_generated,
            )
            changed += self._deploy(name, CopiesProvider(), vars(own) | {"scripts": "1"})
        inputs = {
            "phones": hosts,
            "places": sorted({place for args in every.values() for place in args.places}),
            "password": self.password,
            "previous_passwords": [],
            "is_generated": self.is_generated,
            "has_keys": True,
            "outside": outside,
        }
        return changed + self._deploy("passwords", BackupPasswordsProvider(), inputs)

    def as_older_release(self):
        """Deploys, and then leaves the phones only the password itself."""
        self.up()
        for name, phone in self.phones.items():
            shutil.rmtree(phone.fake.root / PLACE / "keys")
            phone.fake.write(f"{PLACE}/password", f"{self.password}\n")
            self.state[name]["scripts"] = "older"
        del self.state["passwords"]["has_keys"]

    def hand_out(self, password=""):
        hosts = {name: phone.host for name, phone in self.phones.items()}
        lending.hand_out_keys(hosts, [SecretStr(password or self.password)])

    def move(self, source, target):
        folder = self.phones[source].data(PHOTOS).parent
        shutil.copytree(folder, self.phones[target].data(PHOTOS).parent, dirs_exist_ok=True)
        shutil.rmtree(folder)
        self.phones[source].runs()

    def back_up(self, name, files=FILES):
        """Returns why the backup has failed."""
        phone = self.phones[name]
        write(phone.data(PHOTOS), files)
        phone.runs(PHOTOS)
        phone.round(2 * EVERY)
        (last,) = phone.report().copied
        return last.failed

    def restored(self, name):
        return self.phones[name].files(PHOTOS, passwords=[self.password])

    def knowing(self):
        """The phones whose files have something that yields the present key of the photos."""
        secrets = (self.password, backup_keys.seed(self.password), key_of(PHOTOS, self.password))
        return [
            name
            for name, phone in self.phones.items()
            for files in [[it.read_bytes() for it in phone.fake.root.rglob("*") if it.is_file()]]
            if any(secret.encode() in content for secret in secrets for content in files)
        ]

    def opens(self, name, password):
        """Whether restic opens the photos' backups that this phone stores."""
        address = next(it.address for it in PHONES if it.name == name)
        call = (
            f'restic --no-cache --repo sftp://me@{address}/{PHOTOS} --password-file "$1" list keys'
        )
        (file := self.folder / "password").write_text(password)
        return self.phones[name].fake.sh(call, str(file)).returncode == 0


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return Lab(tmp_path, monkeypatch)


@pytest.fixture
def saved(lab):
    lab.up()
    assert not lab.back_up(ONE)
    return lab


def test_a_phone_cannot_read_what_it_stores_even_after_it_has_restored_it_for_the_owner(saved):
    keeper = saved.phones[TWO]
    assert saved.restored(TWO) == saved.phones[ONE].files(PHOTOS) == FILES
    assert keeper.backups(PHOTOS).unread == [f"{TWO}: {TWO} {backup_keys.NO_KEY}"]
    assert not saved.opens(TWO, keeper.fake.read(f"{PLACE}/keys/_common"))
    assert saved.knowing() == [ONE]
    secrets = (FIRST, backup_keys.seed(FIRST), key_of(PHOTOS, FIRST))
    lines = [line for phone in saved.phones.values() for line in phone.fake.asked()]
    assert not [line for line in lines for secret in secrets if secret in line]
    assert saved.up() == []


def test_the_manuals_command_prints_what_restic_needs(saved):
    (code,) = re.findall(r"python3 -c '(import getpass[^']+)' ", MANUAL.read_text())
    printed = subprocess.run(
        [sys.executable, "-c", code, PHOTOS],
        input=f"{FIRST}\n",
        capture_output=True,
        text=True,
        check=True,
        start_new_session=True,
    )
    assert saved.opens(TWO, printed.stdout)


def test_a_second_computer_restores_a_lost_phones_volume_on_a_phone_of_another_name(saved):
    del saved.phones[ONE]
    saved.state.clear()
    saved.add(THREE)
    saved.up()
    assert saved.restored(THREE) == FILES
    saved.phones[THREE].data(PHOTOS)
    saved.hand_out()
    assert not saved.back_up(THREE, NEWER)
    assert (saved.restored(TWO), saved.knowing()) == (NEWER, [THREE])


def test_the_key_follows_a_moved_volume(saved):
    saved.move(ONE, TWO)
    saved.hand_out()
    assert not saved.back_up(TWO, NEWER)
    assert (saved.restored(ONE), saved.knowing()) == (NEWER, [TWO])


def test_a_password_that_no_up_has_deployed_gives_no_key(saved):
    saved.hand_out(SECOND)
    assert saved.phones[ONE].fake.read(f"{PLACE}/keys/{PHOTOS}").strip() == key_of(PHOTOS, FIRST)


def test_a_standby_goes_on_with_the_backups_without_the_computer(lab):
    lab.add(THREE)
    lab.expected = {ONE: [PHOTOS], TWO: [PHOTOS]}
    lab.up()
    assert not lab.back_up(ONE)
    lab.hand_out()
    lab.move(ONE, TWO)
    assert not lab.back_up(TWO, NEWER)
    assert (lab.restored(THREE), lab.knowing()) == (NEWER, [ONE, TWO])


def test_a_volume_that_is_newer_than_the_last_up_has_backups_until_it_gets_its_key(lab):
    shutil.rmtree(lab.phones[ONE].data(PHOTOS).parent)
    lab.up()
    assert not lab.back_up(ONE)
    assert lab.restored(TWO) == FILES
    drift = CopiesProvider().call("state", lab.state[ONE])
    assert f"the key for the backups of {PHOTOS} is missing" in drift
    CopiesProvider().call("serve", lab.state[ONE])
    assert "the key for" not in CopiesProvider().call("state", lab.state[ONE])
    assert not lab.back_up(ONE, NEWER)
    assert lab.phones[TWO].backups(PHOTOS).unread
    assert len(lab.phones[ONE].backups(PHOTOS).copies) == 2


def test_a_new_password_locks_the_old_one_out_and_its_revert_leaves_neither_exposed(saved):
    for old, new in ((FIRST, SECOND), (SECOND, FIRST)):
        saved.password = new
        saved.up()
        assert not saved.opens(TWO, key_of(PHOTOS, old))
        assert (saved.restored(TWO), saved.knowing(), saved.up()) == (FILES, [ONE], [])


def test_a_phone_carries_its_backups_over_if_the_old_password_is_lost(saved):
    saved.state.clear()
    saved.password = SECOND
    saved.up()
    assert not saved.back_up(ONE, NEWER)
    assert len(saved.phones[TWO].backups(PHOTOS, [SECOND]).copies) == 2


def test_a_new_password_opens_the_backups_after_one_up_even_if_the_old_one_is_lost(saved, capsys):
    saved.state.clear()
    saved.password = SECOND
    saved.up()
    assert "no known password" not in capsys.readouterr().out
    assert (saved.restored(TWO), saved.knowing(), saved.up()) == (FILES, [ONE], [])


def test_up_names_the_backups_that_a_lost_password_and_a_lost_phone_leave_closed(saved, capsys):
    saved.state.clear()
    saved.add(ONE)
    saved.password = SECOND
    saved.up()
    assert f"no known password opens the backups of {PHOTOS} on {TWO}" in capsys.readouterr().out


def test_the_backups_of_an_older_release_open_before_and_after_the_upgrade(lab):
    lab.as_older_release()
    assert not lab.back_up(ONE)
    assert lab.opens(TWO, FIRST)
    assert lab.restored(TWO) == FILES
    lab.up()
    assert (lab.restored(TWO), lab.knowing(), lab.up()) == (FILES, [ONE], [])
    assert not lab.back_up(ONE, NEWER)
    assert len(lab.phones[ONE].backups(PHOTOS).copies) == 2


@pytest.mark.parametrize("has_earlier", [False, True])
def test_a_phone_that_is_off_during_the_upgrade_goes_on_with_its_backups(lab, capsys, has_earlier):
    lab.as_older_release()
    lab.state["passwords"]["previous_passwords"] = [SECOND] * has_earlier
    assert not lab.back_up(ONE)
    lab.switch_off(ONE)
    lab.up()
    assert f"stays on the phones until `make up` has reached {ONE}" in capsys.readouterr().out
    lab.switch_off()
    assert not lab.back_up(ONE, NEWER)
    lab.up()
    assert (lab.restored(TWO), lab.knowing(), lab.up()) == (NEWER, [ONE], [])


def test_a_nas_that_is_off_during_the_upgrade_gets_backups_when_it_returns(lab):
    lab.to = (NAS,)
    lab.as_older_release()
    assert not lab.back_up(ONE)
    lab.switch_off("nas")
    lab.up()
    lab.switch_off()
    assert not lab.back_up(ONE, NEWER)
    assert lab.up() == ["passwords"]
    assert (lab.restored(TWO), lab.knowing(), lab.up()) == (NEWER, [ONE], [])


def test_a_rebuilt_lab_continues_an_older_releases_backups_when_their_stack_returns(lab):
    lab.to = (NAS,)
    lab.as_older_release()
    assert not lab.back_up(ONE)
    lab.state.clear()
    for name in (ONE, TWO):
        lab.add(name)
    lab.up()
    lab.up(outside=[PHOTOS])
    assert lab.restored(ONE) == FILES
    lab.phones[ONE].data(PHOTOS)
    lab.hand_out()
    assert not lab.back_up(ONE, NEWER)


def test_a_generated_password_stays_on_the_phones_only_until_the_labs_file_has_it(lab):
    lab.is_generated = True
    lab.up()
    assert not lab.back_up(ONE)
    assert lab.phones[TWO].files(PHOTOS) == FILES
    lab.is_generated = False
    lab.up()
    assert (lab.restored(TWO), lab.knowing(), lab.up()) == (FILES, [ONE], [])


@pytest.mark.parametrize("is_generated", [False, True])
def test_down_leaves_no_password_that_the_labs_file_has(lab, is_generated):
    lab.is_generated = is_generated
    lab.up()
    keeper = lab.phones[TWO]
    keeper.fake.write(f"var/lib/cloudlet-copies/volumes/{PHOTOS}/config", "")
    keeper.fake.program("deluser", "")
    BackupPasswordsProvider().delete("id", lab.state["passwords"])
    CopiesProvider().delete("id", lab.state[TWO])
    left = keeper.fake.root / "var/lib/cloudlet-copies/passwords"
    assert lending.take_back({TWO: keeper.host}, [SecretStr(SECOND)]) == []
    assert left.exists() is is_generated
    lending.take_back({TWO: keeper.host}, [SecretStr(SECOND), SecretStr(FIRST)])
    assert not left.exists()
    assert TWO not in lab.knowing()
