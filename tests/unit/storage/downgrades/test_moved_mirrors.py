"""A move keeps what a mirror has set aside, and what a restore has brought."""

import shutil

import pytest

from cloudlet.operations.volumes import set_aside_files
from components.storage.volumes import on_phones, replacing
from tests.support.compose_app import chosen
from tests.support.mirrored_app import files_in, on_phone

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("phone", ["busybox"], indirect=True)]
VOLUME = "app_dir-d"


@pytest.fixture
def site(phone, tmp_path, monkeypatch):
    with on_phone(phone, tmp_path, monkeypatch) as app:
        app.describe(chosen("mirror", "./d"))
        app.write({"d/index": b"one"})
        app.up()
        shutil.copytree(app.volume(), tmp_path / "backup")
        app.write({"d/index": b"a mistake"})
        app.up()
        yield app


def move(site):
    """The steps of a move, with one phone in both roles."""
    host = site.wired.host
    old = on_phones.retire(host, VOLUME, "app")
    target = replacing.VolumeReplacement(volume=VOLUME, stack="app", host=host)
    replacing.replace([target], lambda: replacing.stage_copy(host, old, VOLUME), print)


def test_set_aside_files_can_be_put_back_and_deleted_after_a_move(site):
    hosts = {site.wired.host.name: site.wired.host}
    (before,) = set_aside_files.find(hosts)
    move(site)
    site.follow(before.note(), "restore")
    assert files_in(site.volume()) == {"index": b"one"}
    set_aside_files.delete(set_aside_files.named(hosts, before.name, ""), hosts, print, yes=True)
    assert not set_aside_files.find(hosts)


def test_up_keeps_what_a_restore_brought_before_a_move(site, tmp_path):
    site.restore(tmp_path / "backup")
    move(site)
    site.up()
    assert files_in(site.volume()) == {"index": b"one"}
