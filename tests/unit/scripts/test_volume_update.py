"""An update copies only what has changed, hides a partial copy, and needs no room to roll back."""

import os
import random
import shutil

import pytest

from tests.support.captures import change_something, described
from tests.support.fake_phone import SHELLS, FakePhone
from tests.support.needed_programs import needed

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
"inspect --format {{.Id}}"*) echo "c1 data" ;;
"inspect --format {{.State.Paused}}"*) [ -e "$STATE/paused" ] && echo true ;;
pause*) touch "$STATE/paused" && echo late >"$folder/data/_data/late" ;;
unpause*) rm "$STATE/paused" && echo after >"$folder/data/_data/after" ;;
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


def folder(phone, volume="data"):
    return phone.root / VOLUMES / volume / "_data"


def inodes(phone, volume="data"):
    return {it.lstat().st_ino for it in folder(phone, volume).rglob("*")}


def back_up(phone, name, meanwhile=lambda: None, purpose="before-update"):
    phone.succeeds(SCRIPT, "prepare", "data", name, "app", purpose)
    meanwhile()
    phone.succeeds(SCRIPT, "keep", "data", name, "app", purpose)


def roll_back(phone, name, present):
    printed = phone.succeeds(SCRIPT, "back", name, "data", present)
    phone.succeeds("volume_replace.sh", "commit", "data", "app", "0", present)
    return printed.split()


def fill_disk(phone):
    real = needed("busybox")
    phone.program("stat", f"case $* in *'%a * %S'*) echo 0 ;; *) exec {real} stat \"$@\" ;; esac")


def fail_to_unpack(phone):
    phone.program(
        "tar", 'case $1 in --version) echo GNU ;; -C) echo "No space left"; exit 2 ;; esac'
    )


def without_top(description):
    """A replacement gives the volume's own folder a new time."""
    return description[0] | {".": None}, description[1]


@pytest.mark.parametrize("seed", range(int(os.environ.get("CLOUDLET_CAPTURES", "2"))))
def test_each_copy_keeps_the_files_of_its_time_whatever_the_versions_do(phone, seed):
    chance, expected = random.Random(seed), {}

    def change(count=8):
        for _ in range(count):
            change_something(chance, folder(phone))

    change(50)
    for name in ("data.moved-1", "data.moved-2"):
        back_up(phone, name, change)
        expected[name] = described(folder(phone))
        change()
    back_up(phone, "data.moved-3", change, "undone-update")
    expected["data.moved-3"] = described(folder(phone))
    # A killed run repeats the step.
    for _ in range(2):
        assert roll_back(phone, "data.moved-2", "data.moved-3") == []
        assert without_top(described(folder(phone))) == without_top(expected["data.moved-2"])
    change(30)
    assert {name: described(folder(phone, name)) for name in expected} == expected
    assert not any(inodes(phone) & inodes(phone, name) for name in expected)


def test_a_further_update_and_its_rollback_copy_only_the_changed_files(phone):
    phone.write(f"{VOLUMES}/data/_data/photo", "x" * 1_000_000)
    assert int(phone.succeeds(SCRIPT, "needs", "data")) > 900
    back_up(phone, "data.moved-1")
    assert int(phone.succeeds(SCRIPT, "needs", "data")) < 100
    back_up(phone, "data.moved-2")
    live = (folder(phone) / "photo").stat().st_ino
    (folder(phone) / "deep/rows").write_text("migrated")
    phone.succeeds(SCRIPT, "keep", "data", "data.moved-3", "app", "failed-update")
    roll_back(phone, "data.moved-2", "data.moved-3")
    photos = {it.stat().st_ino for it in (phone.root / VOLUMES).glob("*/_data/photo")}
    assert (len(photos), (folder(phone) / "photo").stat().st_ino) == (2, live)
    assert (folder(phone) / "deep/rows").read_text() == "seven"


def test_a_rollback_on_a_full_disk_leaves_no_copy_that_a_service_would_change(phone):
    for name in ("data.moved-1", "data.moved-2"):
        back_up(phone, name)
    (folder(phone) / "deep/rows").write_text("migrated")
    fill_disk(phone)
    phone.succeeds(SCRIPT, "keep", "data", "data.moved-3", "app", "failed-update")
    assert roll_back(phone, "data.moved-2", "data.moved-3") == ["data.moved-1", "linked"]
    assert (folder(phone) / "deep/rows").read_text() == "seven"
    assert (folder(phone, "data.moved-3") / "deep/rows").read_text() == "migrated"
    assert not inodes(phone) & inodes(phone, "data.moved-3")


def test_no_later_backup_shares_a_file_with_the_writes_of_an_undone_update(phone):
    back_up(phone, "data.moved-1")
    back_up(phone, "data.moved-2", purpose="undone-update")
    back_up(phone, "data.moved-3")
    assert not inodes(phone, "data.moved-2") & inodes(phone, "data.moved-3")


def test_a_copy_that_becomes_the_volume_by_a_rename_shares_no_file_any_more(phone):
    for name in ("data.moved-1", "data.moved-2"):
        back_up(phone, name)
    phone.succeeds("volume_home.sh", "revive", "data.moved-2", "data", "app")
    assert described(folder(phone)) == described(folder(phone, "data.moved-1"))
    assert not inodes(phone) & inodes(phone, "data.moved-1")


def test_a_backup_that_somebody_has_edited_does_not_spoil_the_next_one(phone):
    back_up(phone, "data.moved-1")
    (folder(phone, "data.moved-1") / "deep/rows").write_text("eight")
    back_up(phone, "data.moved-2")
    assert described(folder(phone, "data.moved-2")) == described(folder(phone))


def test_a_copy_that_fails_stays_hidden_and_frees_its_disk(phone):
    fail_to_unpack(phone)
    assert "No space left" in phone.fails(SCRIPT, "keep", "data", "old", "app", "before-update")
    left = {it.name for it in (phone.root / VOLUMES / "old").iterdir()}
    assert left == {"_data", "cloudlet.waits", "cloudlet.purpose"}


def test_only_the_complete_copies_of_updates_are_listed_with_their_purpose(phone):
    assert phone.succeeds(SCRIPT, "kept") == ""
    phone.write(f"{VOLUMES}/data.moved-1/_data/rows", "set aside by a move")
    phone.succeeds(SCRIPT, "keep", "data", "data.moved-2", "app", "before-update")
    phone.succeeds(SCRIPT, "keep", "data", "data.moved-3", "app", "failed-update")
    phone.succeeds(SCRIPT, "prepare", "data", "data.moved-5", "app", "before-update")
    fail_to_unpack(phone)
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


def test_the_holes_of_a_sparse_file_need_no_room(phone):
    with (folder(phone) / "disk.img").open("wb") as sparse:
        sparse.truncate(80 * 1024**3)
    assert int(phone.succeeds(SCRIPT, "needs", "data")) < 100
    assert int(phone.succeeds("volume_replace.sh", "room", "data").split()[0]) < 100
    back_up(phone, "data.moved-1")
    assert (folder(phone, "data.moved-1") / "disk.img").stat().st_blocks == 0


def test_a_volume_in_use_is_copied_as_it_is_during_one_pause(phone):
    (phone.state / "users").write_text("c1\n")
    phone.succeeds(SCRIPT, "prepare", "data", "data.moved-1", "app", "before-update")
    phone.succeeds(SCRIPT, "keep_paused", "app", "data", "data.moved-1")
    names = {it.name for it in folder(phone, "data.moved-1").iterdir()}
    assert (names, (folder(phone) / "after").exists()) == ({"deep", "link", "late"}, True)
    assert phone.succeeds(SCRIPT, "kept").split() == ["data.moved-1", "before-update", "app"]


def test_a_copy_that_fails_during_the_pause_leaves_no_container_paused(phone):
    (phone.state / "users").write_text("c1\n")
    fail_to_unpack(phone)
    assert phone.run(SCRIPT, "keep_paused", "app", "data", "data.moved-1").returncode
    assert ((folder(phone) / "after").exists(), phone.succeeds(SCRIPT, "kept")) == (True, "")


@pytest.mark.parametrize("is_file", [False, True], ids=["folder", "file"])
def test_a_bind_mount_gets_its_old_files_back_and_its_newer_ones_are_kept(phone, is_file):
    top, chance = phone.root / "srv/my data", random.Random(1)
    phone.write("srv/my data/rows", "old")
    (top / "more").mkdir()
    for _ in range(0 if is_file else 20):
        change_something(chance, top / "more")
    before, path = described(top), top / "rows" if is_file else top
    assert phone.succeeds(SCRIPT, "link", "bind", FOLDER=str(path)).strip() == str(path)
    assert (
        phone.succeeds(SCRIPT, "links").split(),
        int(phone.succeeds(SCRIPT, "needs", "bind")) > 0,
    ) == (["bind"], True)
    for task in ("prepare", "keep"):
        phone.succeeds(SCRIPT, task, "bind", "bind.moved-1", "app", "before-update")
    for _ in range(0 if is_file else 20):
        change_something(chance, top / "more")
    phone.write("srv/my data/rows", "migrated")
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "undone-update")
    for _ in range(2):
        phone.succeeds(SCRIPT, "overwrite", "bind.moved-1", "bind", "bind.moved-2")
    assert (top / "rows").read_text() == "old"
    assert is_file or described(top) == before
    assert (
        folder(phone, "bind.moved-2") / ("file" if is_file else "rows")
    ).read_text() == "migrated"
    files = {it.lstat().st_ino for it in top.rglob("*")}
    assert files.isdisjoint(inodes(phone, "bind.moved-1") | inodes(phone, "bind.moved-2"))
    assert [it.name for it in top.parent.iterdir()] == ["my data"]


def test_a_bind_mount_of_a_missing_path_has_no_data(phone):
    assert not phone.succeeds(SCRIPT, "link", "bind", FOLDER="/nowhere")


@pytest.fixture
def mount(phone, monkeypatch):
    """Gives the phone this table of mounts, each as its type and its place."""
    text, table = phone.text, phone.root / "mounts"
    monkeypatch.setattr(phone, "text", lambda it: text(it).replace("/proc/mounts", str(table)))

    def write(*mounts):
        lines = (f"none {phone.root}/{place} {kind} rw 0 0\n" for kind, place in mounts)
        table.write_text("".join(["none / ext4 rw 0 0\n", *lines]))

    return write


@pytest.mark.parametrize(
    ("path", "obstacle"),
    [
        ("var", "Docker's own files"),
        ("shortcut", "Docker's own files"),
        ("home/ada", "home folder"),
        ("home", "home folder"),
        ("srv", "further disk"),
        ("nas/films", "network storage"),
        ("home/ada/notes", ""),
        ("srv/my disk", ""),
        ("srv/my", ""),
    ],
)
def test_a_folder_with_more_than_an_applications_files_gets_no_copy(phone, mount, path, obstacle):
    for folder in ("home/ada/notes", "nas/films", "srv/my disk", "srv/my"):
        phone.write(f"{folder}/file", "")
    phone.write("home/ada/.ssh/authorized_keys", "")
    phone.write("etc/passwd", f"ada:x:1:1::{phone.root}/home/ada:/bin/sh\n")
    (phone.root / "shortcut").symlink_to("var/lib")
    mount(("ext4", r"srv/my\040disk"), ("nfs4", "nas"))
    said = phone.succeeds(SCRIPT, "link", "bind", FOLDER=str(phone.root / path)).partition("\n")[2]
    assert (obstacle in said, bool(said)) == (True, bool(obstacle))
    kept = phone.run(SCRIPT, "keep", "bind", "bind.moved-1", "app", "before-update")
    assert bool(kept.returncode) == bool(obstacle)


@pytest.mark.parametrize("place", ["srv", "srv/photos"])
def test_a_rollback_deletes_nothing_on_a_disk_that_was_mounted_since(phone, mount, place):
    phone.write("srv/rows", "old")
    mount()
    phone.succeeds(SCRIPT, "link", "bind", FOLDER=str(phone.root / "srv"))
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-1", "app", "before-update")
    phone.write("srv/photos/cat", "")
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "undone-update")
    mount(("ext4", place))
    assert phone.run(SCRIPT, "overwrite", "bind.moved-1", "bind", "bind.moved-2").returncode
    assert (phone.root / "srv/photos/cat").exists()


def link_and_back_up(phone, path):
    phone.succeeds(SCRIPT, "link", "bind", FOLDER=str(phone.root / path))
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-1", "app", "before-update")


def test_a_rollback_replaces_no_single_file_on_a_disk_that_was_mounted_since(phone, mount):
    phone.write("srv/rows", "old")
    mount()
    link_and_back_up(phone, "srv/rows")
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "undone-update")
    phone.write("srv/rows", "of the other disk")
    mount(("ext4", "srv"))
    for words in (("needs", "bind"), ("overwrite", "bind.moved-1", "bind", "bind.moved-2")):
        assert "is not on its disk" in phone.fails(SCRIPT, *words)
    assert (phone.root / "srv/rows").read_text() == "of the other disk"


@pytest.mark.parametrize("is_replaced", [False, True], ids=["vanished", "now a file"])
def test_a_rollback_does_not_take_a_folder_for_a_file(phone, is_replaced):
    phone.write("srv/data/file", "old")
    link_and_back_up(phone, "srv/data")
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "undone-update")
    shutil.rmtree(phone.root / "srv/data")
    if is_replaced:
        phone.write("srv/data", "mine")
    before = described(phone.root / "srv")
    for words in (("needs", "bind"), ("overwrite", "bind.moved-1", "bind", "bind.moved-2")):
        assert "the bind mount bind" in phone.fails(SCRIPT, *words)
    assert described(phone.root / "srv") == before


@pytest.mark.parametrize("path", ["srv", "srv/rows"], ids=["folder", "file"])
def test_a_bind_mount_is_rolled_back_on_a_disk_that_the_failed_version_has_filled(phone, path):
    phone.write("srv/rows", "old")
    link_and_back_up(phone, path)
    phone.write("srv/rows", "migrated")
    fill_disk(phone)
    # A killed run repeats the steps.
    for _ in range(2):
        phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "failed-update")
        assert phone.succeeds(SCRIPT, "overwrite", "bind.moved-1", "bind", "bind.moved-2") == ""
    assert (phone.root / "srv/rows").read_text() == "old"
    assert (phone.root / "srv/rows").stat().st_nlink == 1
    assert not folder(phone, "bind.moved-2").exists()


def test_a_full_disk_never_costs_what_users_have_written_to_a_bind_mount(phone):
    phone.write("srv/rows", "old")
    link_and_back_up(phone, "srv")
    phone.write("srv/rows", "of users")
    fill_disk(phone)
    assert phone.run(SCRIPT, "keep", "bind", "bind.moved-2", "app", "undone-update").returncode
    assert phone.run(SCRIPT, "overwrite", "bind.moved-1", "bind", "bind.moved-2").returncode
    assert (phone.root / "srv/rows").read_text() == "of users"


def test_a_bind_mount_gets_links_to_its_old_files_if_copies_do_not_fit(phone):
    phone.write("srv/rows", "old")
    phone.write("srv/photos/cat", "unchanged")
    link_and_back_up(phone, "srv")
    before = described(phone.root / "srv")
    (phone.root / "srv/rows").rename(phone.root / "srv/migrated")
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "failed-update")
    fill_disk(phone)
    # Only the folders' metadata fits.
    tar, seen = needed("tar"), phone.state / "tried"
    full = f'[ -e {seen} ] || {{ touch {seen}; echo "No space left"; exit 2; }}'
    phone.program("tar", f'[ "$1" != -C ] || {full}\nexec {tar} "$@"')
    words = ("overwrite", "bind.moved-1", "bind", "bind.moved-2")
    assert phone.succeeds(SCRIPT, *words).split() == ["bind.moved-2", "linked"]
    assert described(phone.root / "srv")[0] == before[0]
    # A killed run repeats the steps.
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "failed-update")
    assert phone.succeeds(SCRIPT, *words).split() == ["linked"]
    assert described(phone.root / "srv")[0] == before[0]


def test_a_backup_without_a_state_returns_to_a_different_disk(phone, mount):
    phone.write("srv/rows", "old")
    mount(("ext4", "srv"))
    link_and_back_up(phone, "srv")
    phone.write("srv/rows", "migrated")
    phone.write("srv/added", "new")
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "failed-update")
    (phone.root / VOLUMES / "bind.moved-1/cloudlet.state").unlink()
    assert phone.succeeds(SCRIPT, "overwrite", "bind.moved-1", "bind", "bind.moved-2").split() == []
    assert {file.name: file.read_text() for file in (phone.root / "srv").iterdir()} == {
        "rows": "old"
    }
    assert (folder(phone, "bind.moved-2") / "rows").read_text() == "migrated"


def test_the_containers_that_fill_the_disk_through_a_bind_mount_are_killed(phone):
    phone.write("srv/rows", "old")
    phone.succeeds(SCRIPT, "link", "bind", FOLDER=str(phone.root / "srv"))
    (phone.state / "free_disk").write_text("0")
    listed = f'"ps -q --filter volume={phone.root}/srv") echo c1 ;;'
    kills = 'kill*) echo "$2" >"$STATE/killed" ;;'
    phone.program("docker", f"case $* in {listed} {kills} esac\n{_DOCKER}")
    phone.succeeds(SCRIPT, "free", "bind")
    assert (phone.state / "killed").read_text() == "c1\n"


def test_only_a_copy_that_is_gone_counts_as_given_up_for_lack_of_room(phone):
    phone.write("srv/rows", "old")
    link_and_back_up(phone, "srv")
    phone.succeeds(SCRIPT, "keep", "bind", "bind.moved-2", "app", "failed-update")
    # A full disk has left this file empty, so `kept` omits the copy.
    phone.write(f"{VOLUMES}/bind.moved-2/cloudlet.purpose", "")
    lacking = [phone.succeeds(SCRIPT, "lacks", f"bind.moved-{number}").strip() for number in (2, 3)]
    assert lacking == ["", "yes"]
