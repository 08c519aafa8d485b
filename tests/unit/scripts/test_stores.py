"""Data leaves a protected stack's store whole, and only if the phone's disk has room for it."""

import os

import pytest

from components.remote import shell
from components.storage.volumes import on_phones
from tests.support.fake_phone import SHELLS, FakePhone, calling
from tests.support.volume_phone import HOST, with_volumes

VOLUMES = "var/lib/docker/volumes"
FREE_KB = 1024
_STAT = f"""
[ "$1" != -f ] || exec echo {FREE_KB}
PATH=${{PATH#*:}} exec stat "$@"
"""
_DOCKER = f'for name; do :; done; mkdir -p "${{STATE%/*}}/root/{VOLUMES}/$name/_data"'


def set_aside(phone):
    commands = (
        f"DOCKER=/{VOLUMES} IMAGE=/var/lib/shop.btrfs STACK=shop\n"
        "set_aside data /var/lib/store/data/_data"
    )
    return phone.sh(phone.text(calling(shell.script("stores.sh"), commands)))


@pytest.mark.parametrize("interpreter", SHELLS)
@pytest.mark.parametrize(("kilobytes", "copies"), [(FREE_KB // 2, 1), (FREE_KB * 2, 0)])
def test_a_sparse_file_is_set_aside_only_if_its_data_fits(tmp_path, interpreter, kilobytes, copies):
    phone = FakePhone(tmp_path, interpreter)
    for name, text in {"stat": _STAT, "docker": _DOCKER, "sync": ""}.items():
        phone.program(name, text)
    phone.write("var/lib/store/data/_data/disk.img", "")
    with (phone.root / "var/lib/store/data/_data/disk.img").open("wb") as sparse:
        sparse.write(os.urandom(kilobytes * 1024))
        sparse.truncate(100 * FREE_KB * 1024)
    (phone.root / VOLUMES).mkdir(parents=True, exist_ok=True)
    done = set_aside(phone)
    assert (done.returncode == 0) == bool(copies), done.stderr
    assert len(list(phone.root.glob(f"{VOLUMES}/*/_data/disk.img"))) == copies


def test_data_that_down_left_in_a_store_keeps_its_origin_and_set_aside_files(phone, monkeypatch):
    with_volumes(phone, monkeypatch).write(f"{VOLUMES}/metadata.db", "")
    files = {"_data/rows": "100", "cloudlet.origin": "5-9", "cloudlet.set-aside/1-2/photo": "old"}
    for name, text in files.items():
        phone.write(f"var/lib/store/data/{name}", text)
    name = set_aside(phone).stdout.split()[1]
    on_phones.revive(HOST, name, "data", "shop")
    assert {it: phone.read(f"{VOLUMES}/data/{it}") for it in files} == files
