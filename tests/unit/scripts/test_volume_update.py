"""The copy of an update is complete or hidden, and the rollback needs no room on the disk."""

import pytest

from tests.support.fake_phone import SHELLS, FakePhone

SCRIPT = "volume_update.sh"
VOLUMES = "var/lib/docker/volumes"
_DOCKER = """
folder=${STATE%/*}/root/var/lib/docker/volumes
for name; do :; done
case $* in
"volume inspect"*) [ -d "$folder/$name" ] && echo "$folder/$name/_data" ;;
"volume create"*) mkdir -p "$folder/$name/_data" ;;
"volume rm"*) rm -r "$folder/$name" ;;
info*) echo "${folder%/*}" ;;
inspect*) cat "$STATE/running" 2>/dev/null || echo true ;;
ps*) cat "$STATE/users" 2>/dev/null || true ;;
esac
"""


@pytest.fixture(params=SHELLS)
def phone(request, tmp_path):
    made = FakePhone(tmp_path, request.param)
    made.program("docker", _DOCKER)
    made.program("sync", "")
    made.program("flock", "")
    made.write("run/nothing", "")
    made.write(f"{VOLUMES}/data/_data/deep/rows", "seven")
    (made.root / VOLUMES / "data/_data/link").symlink_to("nowhere")
    return made


def inode(phone, folder):
    return (phone.root / VOLUMES / folder / "deep/rows").stat().st_ino


def test_the_copy_shares_no_file_with_the_volume_but_the_way_back_does(phone):
    assert phone.run(SCRIPT, "keep", "data", "old", "app", "why").returncode == 0
    assert inode(phone, "old/_data") != inode(phone, "data/_data")
    assert {it.name for it in (phone.root / VOLUMES / "old").iterdir()} == {
        "_data",
        "cloudlet.purpose",
    }
    assert phone.run(SCRIPT, "keep", "data", "new", "app", "why", "link").returncode == 0
    assert inode(phone, "new/_data") == inode(phone, "data/_data")
    assert phone.run("volume_replace.sh", "stage", "old", "data", "link").returncode == 0
    assert inode(phone, "data/cloudlet.new") == inode(phone, "old/_data")
    assert str((phone.root / VOLUMES / "data/cloudlet.new/link").readlink()) == "nowhere"


def test_a_copy_that_fails_stays_hidden_and_frees_its_disk(phone):
    phone.program("cp", 'mkdir "$3"; echo "No space left on device" >&2; exit 1')
    done = phone.run(SCRIPT, "keep", "data", "old", "app", "why")
    assert done.returncode == 1
    assert "No space left on device" in done.stderr
    left = {it.name for it in (phone.root / VOLUMES / "old").iterdir()}
    assert left == {"_data", "cloudlet.waits", "cloudlet.purpose"}


def test_only_the_complete_copies_of_updates_are_listed_with_their_purpose(phone):
    assert phone.succeeds(SCRIPT, "kept") == ""
    phone.write(f"{VOLUMES}/data.moved-1/_data/rows", "set aside by a move")
    phone.succeeds(SCRIPT, "keep", "data", "data.moved-2", "app", "before-update")
    phone.succeeds(SCRIPT, "keep", "data", "data.moved-3", "app", "failed-update", "link")
    phone.program("cp", "exit 1")
    assert phone.run(SCRIPT, "keep", "data", "data.moved-4", "app", "before-update").returncode
    assert phone.succeeds(SCRIPT, "kept").splitlines() == [
        "data.moved-2 before-update app",
        "data.moved-3 failed-update app",
    ]


@pytest.mark.parametrize(
    "words",
    [(SCRIPT, "keep", "data", "old", "app", "why"), ("volume_replace.sh", "stage", "data", "data")],
)
def test_a_volume_in_use_is_neither_copied_nor_replaced(phone, words):
    (phone.state / "users").write_text("app_web.1\n")
    done = phone.run(*words)
    assert done.returncode == 1
    assert "data is still in use by app_web.1" in done.stderr


def test_a_container_that_has_ended_on_a_full_disk_does_not_block_the_rollback(phone):
    (phone.state / "users").write_text("app_web.1\n")
    (phone.state / "running").write_text("false\n")
    phone.succeeds(SCRIPT, "keep", "data", "old", "app", "why")
    assert (phone.root / VOLUMES / "old/_data").is_dir()


def test_the_room_for_a_copy_counts_the_holes_of_a_sparse_file(phone):
    """BusyBox's cp and tar write the holes."""
    folder = phone.root / VOLUMES / "data/_data"
    with (folder / "disk.img").open("wb") as sparse:
        sparse.truncate(5 * 1024**3)
    (folder / "second name").hardlink_to(folder / "disk.img")
    kilobytes = int(phone.succeeds("volume_replace.sh", "room", "data").split()[0])
    assert 5 * 1024**2 <= kilobytes < 5 * 1024**2 + 100
