"""Laptop and phone are lost. The backup file and its passphrases bring Miniflux back."""

import shutil

import pytest

from tests.support.lab import real_programs
from tests.support.lab.harness import BACKUP_PASSPHRASE
from tests.support.lab.https import CATALOGUE, container
from tests.support.lab.installing import KEY, laptop, wheel

pytestmark = [pytest.mark.slow, pytest.mark.phones(1), pytest.mark.promise("lost-laptop")]

PHONE = "phone-1"
ROWS = "select title from categories union all select password from users order by 1"


def sql(lab, query):
    psql = f'psql -U miniflux -Atc "{query}"'
    return lab.on(PHONE, f"docker exec {container('miniflux_db')} {psql}").splitlines()


def test_a_new_laptop_and_a_blank_phone_get_every_row(lab, tmp_path, monkeypatch):
    monkeypatch.setenv("CLOUDLET_BACKUP_PASSPHRASE", BACKUP_PASSPHRASE)
    monkeypatch.delenv("CLOUDLET_SELECTION_FILE", raising=False)
    real_programs.provide(["miniflux"], tmp_path)
    package = wheel(tmp_path)
    old, new = laptop(tmp_path / "old", package), laptop(tmp_path / "new", package)
    ssh = lab.value("ssh") | {"privateKeyFile": KEY}
    lab.configure(stacks=None, secrets=None, ssh=ssh, catalogue=str(CATALOGUE))
    old.cloudlet("init").ok()
    shutil.copy(lab.config, old.folder / "Pulumi.home.yaml")
    for command in (["use", "home"], ["add", "miniflux", "--yes"], ["up"]):
        old.cloudlet(*command).ok()
    sql(lab, "insert into categories (user_id, title) select 1, generate_series(1, 500)")
    rows = sql(lab, ROWS)
    assert len(rows) > 500
    print(old.cloudlet("backup", "--file", str(new.folder / "home.age")).ok().output)

    shutil.rmtree(old.home)
    lab.lab("replace", PHONE).ok()

    for command in (["restore", "home.age", "--yes"], ["up"], ["status", "--check"]):
        print(new.cloudlet(*command).ok().output)
    assert sql(lab, ROWS) == rows
