"""Extended attributes go wherever a volume's files go, although BusyBox drops them."""

import io
import os
import socket
import struct
import tarfile
from contextlib import chdir

import pytest

from components.remote import shell
from tests.support import captures
from tests.support.fake_phone import SHELLS, FakePhone, calling
from tests.support.needed_programs import needed

VOLUMES = "var/lib/docker/volumes"
OWNER = f"{os.getuid()}:{os.getgid()}"
NOBODY = 0xFFFFFFFF
ENTRIES = ((1, 6, NOBODY), (2, 4, 4321), (4, 0, NOBODY), (16, 4, NOBODY), (32, 0, NOBODY))
ACL = struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in ENTRIES)
ATTRIBUTES = {
    ".": {"user.top": b"1"},
    "deep": {"user.empty": b""},
    "deep/rows": {"user.type": b"text\n\0plain", "system.posix_acl_access": ACL},
    "-odd \\ é\n": {"user.a=b": b"2"},
}
_DOCKER = """
folder=${STATE%/*}/root/var/lib/docker/volumes
for name; do :; done
case $* in
"volume inspect"*) [ -d "$folder/$name" ] && echo "$folder/$name/_data" ;;
"volume create"*) mkdir -p "$folder/$name/_data" ;;
info*) echo "${folder%/*}" ;;
inspect*) echo true ;;
esac
"""


@pytest.fixture(params=SHELLS)
def phone(request, tmp_path):
    made = FakePhone(tmp_path, request.param)
    made.program("docker", _DOCKER)
    for name in ("sync", "flock"):
        made.program(name, "")
    for name in ("getfattr", "setfattr"):
        made.program(name, f'exec {needed(name)} "$@"')
    made.write("run/nothing", "")
    folder = made.root / VOLUMES / "data/_data"
    (folder / "deep").mkdir(parents=True)
    (folder / "link").symlink_to("nowhere")
    for path, attributes in ATTRIBUTES.items():
        (folder / path).touch()
        for name, value in attributes.items():
            os.setxattr(folder / path, name, value)
    return made


def attributes_in(folder):
    assert {it.name for it in folder.iterdir()} == {"deep", "link", "-odd \\ é\n"}
    return {
        path: {name: os.getxattr(folder / path, name) for name in names}
        for path, names in ATTRIBUTES.items()
    }


def fail_to_read(phone, error):
    phone.program("getfattr", f'[ "$1" = --version ] || {{ echo "{error}" >&2; exit 1; }}')


def unpack(phone, tar):
    return phone.takes(tar, "volume.sh", "unpack", "new", "app", OWNER, "755")


def test_a_backup_or_a_move_carries_them(phone):
    captures.send(phone, "data", "new")
    assert attributes_in(phone.root / VOLUMES / "new/cloudlet.new") == ATTRIBUTES


def test_a_changed_file_inherits_no_acl_that_it_did_not_have(phone):
    folder = phone.root / VOLUMES / "data/_data"
    (folder / "deep/plain").touch()
    os.setxattr(folder / "deep", "system.posix_acl_default", ACL)
    captures.send(phone, "data", "new", lambda: (folder / "deep/plain").write_text("changed"))
    copy = phone.root / VOLUMES / "new/cloudlet.new"
    assert captures.described(copy) == captures.described(folder)


def test_a_backup_in_one_tar_carries_them_and_restores_without_its_sockets(phone):
    folder = phone.root / VOLUMES / "data/_data"
    with chdir(folder), socket.socket(socket.AF_UNIX) as server:
        server.bind("deep/app.sock")
    os.setxattr(folder / "deep/app.sock", "system.posix_acl_access", ACL)
    phone.write(f"{VOLUMES}/data/cloudlet.images", "record")
    taken = phone.takes(b"", "volume.sh", "whole", "data")
    done = unpack(phone, taken.stdout)
    assert (taken.returncode, done.returncode) == (0, 0), taken.stderr + done.stderr
    assert attributes_in(phone.root / VOLUMES / "new/cloudlet.new") == ATTRIBUTES
    assert phone.read(f"{VOLUMES}/new/cloudlet.new.images") == "record"


@pytest.mark.parametrize("purpose", ["before-update", "failed-update"])
def test_an_update_and_its_rollback_carry_them(phone, purpose):
    phone.succeeds("volume_update.sh", "keep", "data", "old", "app", purpose)
    phone.succeeds("volume_update.sh", "back", "old", "data", "none")
    assert attributes_in(phone.root / VOLUMES / "data/cloudlet.new") == ATTRIBUTES


def test_attributes_that_cannot_be_read_fail_the_copy(phone):
    fail_to_read(phone, "deep: I/O error")
    assert "deep: I/O error" in phone.fails("volume.sh", "whole", "data")


def test_a_file_system_without_attributes_has_none_to_lose(phone):
    fail_to_read(phone, ".: Not supported")
    phone.succeeds("volume.sh", "whole", "data")


def test_the_getfattr_of_busybox_does_not_end_the_backups(phone):
    phone.program("getfattr", 'echo "getfattr: unrecognized option: $1" >&2; exit 1')
    phone.succeeds("volume.sh", "whole", "data")


def test_a_phone_that_cannot_store_them_refuses_the_files(phone):
    tar = phone.takes(b"", "volume.sh", "whole", "data").stdout
    phone.program("setfattr", 'echo "setfattr: deep: Not supported" >&2; exit 1')
    assert b"extended attributes: setfattr: deep: Not supported" in unpack(phone, tar).stderr
    assert not (phone.root / VOLUMES / "new/cloudlet.new").exists()


@pytest.mark.parametrize("path", ["..", "..\r", "up/", "up/_data", "\\056\\056", "..\\000"])
def test_a_list_that_leads_out_of_the_volume_is_refused(phone, path):
    text, data = f"# file: {path}\nuser.stray=0x31\n".encode(), io.BytesIO()
    link, listed = tarfile.TarInfo("up"), tarfile.TarInfo(".cloudlet.attributes")
    link.type, link.linkname, listed.size = tarfile.SYMTYPE, "..", len(text)
    with tarfile.open(fileobj=data, mode="w") as tar:
        for member in (link, listed):
            member.uid, member.gid = os.getuid(), os.getgid()
            tar.addfile(member, io.BytesIO(text))
    assert b"outside of the volume" in unpack(phone, data.getvalue()).stderr


def test_the_engine_step_installs_the_programs_or_says_what_is_lost(tmp_path):
    phone = FakePhone(tmp_path, "busybox")
    phone.program("getfattr", "exit 127")
    phone.program("apk", '[ "$1" != add ]')
    assert "cannot restore the extended attributes" in phone.succeeds("engine.sh", "cloudlet")
    assert any(call[:2] == ["apk", "add"] and call[-1] == "attr" for call in phone.calls())


def test_data_that_is_set_aside_from_a_store_keeps_its_attributes(phone):
    commands = (
        f"DOCKER=/{VOLUMES} IMAGE=/var/lib/shop.btrfs STACK=shop\n"
        f"set_aside data /{VOLUMES}/data/_data"
    )
    done = phone.sh(phone.text(calling(shell.script("stores.sh"), commands)))
    assert done.returncode == 0, done.stderr
    assert attributes_in(phone.root / VOLUMES / done.stdout.split()[1] / "_data") == ATTRIBUTES
