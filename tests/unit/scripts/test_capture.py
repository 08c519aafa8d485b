"""A capture has the files of one moment, and pauses their writers only for the changes."""

import io
import mmap
import os
import random
import signal
import socket
import tarfile
from contextlib import chdir

import pytest

from tests.support.captures import SCRIPT, capturing, change_something, described, send, stage
from tests.support.fake_phone import SHELLS, FakePhone
from tests.support.needed_programs import needed
from tests.support.volume_phone import DOCKER, VOLUMES

# $STATE/containers has a line for each container: its name, and the volumes that it may write.
_CONTAINERS = """
for last; do :; done
case $* in
"ps -q --filter id="*) [ ! -e "$STATE/paused.${4#id=}" ] || echo paused; exit ;;
"ps -q"*) cut -d ' ' -f 1 "$STATE/containers"; exit ;;
inspect*.RW*) exec cat "$STATE/containers" ;;
inspect*Paused*) [ -e "$STATE/paused.$last" ] && echo true; exit ;;
pause*) shift; for it; do touch "$STATE/paused.$it"; done; exit ;;
unpause*) exec rm "$STATE/paused.$last" ;;
esac
"""


@pytest.fixture(params=SHELLS)
def phone(request, tmp_path):
    made = FakePhone(tmp_path, request.param)
    made.program("docker", _CONTAINERS + DOCKER)
    made.program("setfattr", f'exec {needed("setfattr")} "$@"')
    made.program("sync", "")
    # BusyBox's leaves a process behind that keeps a pipe open for up to a second.
    made.program("timeout", f'exec {needed("timeout")} "$@"')
    (made.state / "containers").write_text("web photos\ndb rows\nreader\n")
    for volume in ("photos", "rows"):
        made.write(f"{VOLUMES}/{volume}/_data/old/file", volume)
    return made


def files(phone, volume="photos"):
    return phone.root / VOLUMES / volume / "_data"


def staged(phone):
    return phone.root / VOLUMES / "copy/cloudlet.new"


def paused(phone):
    return sorted(it.suffix[1:] for it in phone.state.glob("paused.*"))


def names_in(tar):
    with tarfile.open(fileobj=io.BytesIO(tar)) as archive:
        return archive.getnames()


def without_room(phone):
    real = needed("busybox")
    phone.program("stat", f"case $* in *'%a * %S'*) echo 0 ;; *) exec {real} stat \"$@\" ;; esac")


@pytest.mark.parametrize("seed", range(int(os.environ.get("CLOUDLET_CAPTURES", "3"))))
def test_whatever_changes_before_and_after_the_moment_the_copy_has_its_files(phone, seed):
    chance, folder = random.Random(seed), files(phone)

    def change(count):
        for _ in range(count):
            change_something(chance, folder)

    change(60)
    with capturing(phone, "photos") as capture:
        change(6)
        first = capture.read("files", "photos")
        change(6)
        moment = described(folder)
        capture.take_moment()
        change(6)
        done = stage(phone, "copy", first, capture.read("changes", "photos"))
    assert not done.returncode, done.stderr
    assert described(staged(phone)) == moment


def test_only_the_changed_files_are_read_again(phone):
    with capturing(phone, "photos") as capture:
        (files(phone) / "new").touch()
        capture.take_moment()
        assert names_in(capture.read("changes", "photos")) == [".cloudlet.state", ".", "./new"]


def test_a_write_through_mmap_to_a_page_that_was_dirty_already_is_in_the_copy(phone):
    phone.place_of("sync").unlink()
    with (files(phone) / "old/file").open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
        mapped[:] = b"before"
        send(phone, "photos", "copy", lambda: mapped.write(b"during"))
    assert (staged(phone) / "old/file").read_text() == "during"


def test_a_folder_that_had_a_different_name_during_the_first_pass_is_in_the_copy(phone):
    with capturing(phone, "photos") as capture:
        away = (files(phone) / "old").rename(files(phone) / "away")
        first = capture.read("files", "photos")
        away.rename(files(phone) / "old")
        capture.take_moment()
        assert not stage(phone, "copy", first, capture.read("changes", "photos")).returncode
    assert described(staged(phone)) == described(files(phone))


def test_a_copy_keeps_holes_and_old_times_and_leaves_sockets_out(phone):
    with (files(phone) / "disk.img").open("wb") as sparse:
        sparse.truncate(80 * 1024**3)
    os.utime(files(phone) / "old/file", (0, -(10**8)))
    files(phone).joinpath("old").chmod(0o1777)
    with chdir(files(phone)), socket.socket(socket.AF_UNIX) as server:
        server.bind("app.sock")
    assert int(phone.succeeds(SCRIPT, "look", "photos").split()[2]) < 100
    send(phone, "photos", "copy")
    image = (staged(phone) / "disk.img").stat()
    assert (image.st_size, image.st_blocks) == (80 * 1024**3, 0)
    assert described(staged(phone) / "old") == described(files(phone) / "old")


def test_the_writers_of_all_volumes_pause_together_and_no_reader_does(phone):
    with capturing(phone, "photos", "rows") as capture:
        capture.read("files", "photos")
        assert not paused(phone)
        capture.say("pause")
        capture.hear()
        assert paused(phone) == ["db", "web"]
        capture.say("resume")
        capture.hear()
        assert not paused(phone)


def test_a_pause_does_not_wait_for_a_connection_that_hangs(phone):
    with capturing(phone, "photos") as capture:
        capture.say("pause")
        assert (capture.hear(), capture.hear()) == ("paused", "alone")
        assert not paused(phone)


def test_a_writer_that_starts_during_the_pause_fails_the_capture(phone):
    with capturing(phone, "photos") as capture:
        capture.say("pause")
        capture.hear()
        (phone.state / "containers").write_text("web photos\nlate photos\n")
        capture.say("resume")
        assert b"was not paused" in capture.process.stderr.read()
    assert not paused(phone)


def test_without_room_for_the_changes_the_pause_lasts_while_they_are_sent(phone):
    without_room(phone)
    with capturing(phone, "photos") as capture:
        first = capture.read("files", "photos")
        (files(phone) / "new").write_text("photo")
        capture.take_moment()
        changes = capture.read("changes", "photos")
        assert paused(phone) == ["web"]
    assert not paused(phone)
    assert not stage(phone, "copy", first, changes).returncode
    assert described(staged(phone)) == described(files(phone))


def test_such_a_pause_ends_by_itself_and_its_changes_then_do_not_count(phone):
    without_room(phone)

    def impatient(text):
        return text.replace("PAUSE_SECONDS=60", "PAUSE_SECONDS=1")

    with capturing(phone, "photos", edit=impatient) as capture:
        capture.take_moment()
        assert b"its services have run on" in capture.process.stderr.read()
        assert not paused(phone)
        assert phone.takes(b"", SCRIPT, "changes", capture.id, "photos").returncode


def test_containers_stay_paused_for_a_capture_that_runs_and_not_for_a_killed_one(phone):
    without_room(phone)
    with capturing(phone, "photos") as capture:
        capture.take_moment()
        send(phone, "photos", "copy")
        assert paused(phone) == ["web"]
        capture.process.send_signal(signal.SIGKILL)
    assert paused(phone) == ["web"]
    phone.succeeds(SCRIPT, "release")
    assert not paused(phone)


def test_a_capture_leaves_no_files_on_the_phone(phone):
    send(phone, "photos", "copy", (files(phone) / "new").touch)
    assert not [*phone.root.glob("var/lib/docker/tmp/*"), *phone.root.glob("run/*.takes/*")]


def test_a_first_pass_alone_is_never_staged(phone):
    with capturing(phone, "photos") as capture:
        phone.takes(capture.read("files", "photos"), SCRIPT, "unpack", "copy", "app")
    assert not staged(phone).exists()
    assert (phone.root / VOLUMES / "copy/cloudlet.waits").exists()


def test_a_first_pass_that_was_cut_off_between_two_files_is_refused(phone):
    with capturing(phone, "photos") as capture:
        first = capture.read("files", "photos")
        capture.take_moment()
        with tarfile.open(fileobj=io.BytesIO(first)) as archive:
            cut = first[: archive.getmember("./old/file").offset]
        done = stage(phone, "copy", cut, capture.read("changes", "photos"))
    assert b"lacks some of its files" in done.stderr
    assert not staged(phone).exists()


def test_a_file_that_cannot_be_read_fails_the_copy(phone):
    with capturing(phone, "photos") as capture:
        phone.program("tar", 'echo "tar: ./a: Read error: Input/output error" >&2; exit 2')
        assert b"Input/output" in phone.takes(b"", SCRIPT, "files", capture.id, "photos").stderr


def test_a_phone_with_only_busyboxs_tar_installs_gnu_tar(phone):
    phone.program("tar", f'exec {needed("busybox")} tar "$@"')
    phone.program("apk", f"case $* in add*--no-interactive*) rm {phone.place_of('tar')} ;; esac")
    send(phone, "photos", "copy")
    assert described(staged(phone)) == described(files(phone))
