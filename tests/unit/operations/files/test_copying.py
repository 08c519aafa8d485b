"""`cp` over SSH, with the real script in a phone's shell."""

import dataclasses
import fcntl
import hashlib
import math
import os
import struct
import tracemalloc
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.files import copying, downloading, place, unpacking, uploading
from cloudlet.operations.files.arguments import parse
from cloudlet.operations.volumes import homes, listing, set_aside_files
from components.remote.ssh import PhoneError, connect
from components.remote.swarm_api import NoManagerError
from components.storage.failover.program.linux import volumes as failover_volumes
from components.storage.files import on_phone
from components.storage.files.entries import ACCESS_ACL, DEFAULT_ACL
from components.storage.volumes import replacing
from components.storage.volumes.scan_model import Copy, VolumeScan
from tests.support import ssh_server
from tests.support.file_trees import awkward, facts, write
from tests.support.needed_programs import needed
from tests.support.sqlite_files import count_rows, write_database
from tests.support.volume_phone import DOCKER, with_volumes
from tests.support.wired_phone import WiredPhone
from tests.unit.scripts.test_fill_volume import fill

ME = f"{os.getuid()}:{os.getgid()}"


class Wire(WiredPhone):
    def cp(self, source, target, *, yes=False, users=(), user=ME):
        said, self.moved, self.commands = [], 0, []
        copy = Copy(volume="music", phone="phone-7", users=frozenset(users))
        request = parse(str(source), str(target))
        with connect(self.host, ssh_server.PASSWORD) as session:
            sides = {"session": session, "request": request, "echo": said.append, "yes": yes}
            if request.is_upload:
                uploading.Upload(
                    **sides,
                    target=place.CopyTarget(
                        host=self.host, copy=copy, user=user, is_interrupted=self.is_stopped
                    ),
                    while_stopped=self._while_stopped,
                    replace_volume=self._replace,
                ).run()
            elif users:
                downloading.Download(**sides).run_in_use()
            else:
                downloading.Download(**sides).run("music")
        return "\n".join(said)

    def _while_stopped(self, change):
        self.is_stopped = True
        self.on_stop()
        change()
        self.is_stopped = False

    def _replace(self, size, stage):
        def stop():
            self.is_stopped = True
            self.on_stop()

        def start():
            self.is_stopped = False

        target = replacing.VolumeReplacement(volume="music", stack="app", host=self.host, size=size)
        writers = SimpleNamespace(stop=stop, start=start)
        replacing.replace([target], stage, print, writers, stops_first=True)


@pytest.fixture
def wire(phone, tmp_path):
    with Wire(phone).served(tmp_path) as made:
        yield made


@pytest.fixture
def here(tmp_path):
    (tmp_path / "here").mkdir()
    return tmp_path / "here"


@pytest.fixture
def back(tmp_path):
    return tmp_path / "back"


@pytest.mark.parametrize("path", ["", "new/Größe 2"])
def test_a_folder_goes_in_and_comes_out_the_same_and_a_second_run_sends_nothing(
    wire, here, back, path
):
    write(awkward(here), {os.fsdecode(b"latin \xe4/\xff"): b"old"})
    assert "copied 10 files" in wire.cp(here, f"music:/{path}")
    assert facts(wire.volume / path) == facts(here)
    assert wire.beside() == ["_data"]
    assert "copied 10 files" in wire.cp(f"music:{path}", back)
    assert facts(back) == facts(here)
    for sides in ((here, f"music:/{path}"), (f"music:{path}", back)):
        assert "10 files needed no copy" in wire.cp(*sides)
        assert len(wire.commands) == 1


def test_new_files_join_the_folders_that_are_there(wire, here):
    wire.cp(awkward(here), "music:/")
    write(here, {f"{name}/more": b"1" for name in ("Jürgen M/two\nlines\n", ".hidden", "empty")})
    assert "copied 3 files" in wire.cp(here, "music:/")
    assert facts(wire.volume) == facts(here)


def test_a_single_file_gets_the_targets_name_or_goes_into_its_folder(wire, here, back):
    write(here, {"song": b"la"})
    for target in ("music:", "music:/a/", "music:/a/other", "music:/a"):
        wire.cp(here / "song", target)
    assert sorted(facts(wire.volume)) == ["a", "a/other", "a/song", "song"]
    for target in (f"{back}/", back / "named"):
        wire.cp("music:a/other", target)
    wire.cp("music:song", back)
    assert facts(back) == dict.fromkeys(["other", "named", "song"], facts(here)["song"])


def test_hard_links_come_out_as_whole_files(wire, back):
    write(wire.volume, {"one": b"same"})
    os.link(wire.volume / "one", wire.volume / "two")
    wire.cp("music:/", back)
    assert facts(back) == facts(wire.volume)


def test_many_files_need_few_commands(wire, here, back):
    write(here, {f"{number % 7}/{number}": b"x" for number in range(300)})
    for sides, commands in (((here, "music:/"), 2), (("music:/", back), 3)):
        wire.cp(*sides)
        assert len(wire.commands) == commands
    assert facts(back) == facts(here)


def test_a_large_file_is_never_whole_in_memory(wire, here, back):
    size = 24 * 1024**2
    write(here, {"film": bytes(size)})
    tracemalloc.start()
    try:
        wire.cp(here, "music:/")
        wire.cp("music:/", back)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert facts(back) == facts(here)
    assert peak < size / 2


@pytest.fixture(params=["in", "out"])
def way(request, wire, here):
    """The source's folder, the target's folder, and the arguments of the command."""
    if request.param == "in":
        return here, wire.volume, (here, "music:/")
    return wire.volume, here, ("music:/", here)


def test_links_that_point_out_arrive_as_they_are_and_are_not_followed(wire, way, back):
    source, target, sides = way
    write(back, {"private": b"mine"})
    before = facts(back), back.stat().st_mode, back.stat().st_mtime
    write(source, {"a/song": b"la"})
    outward = {"absolute": back, "a/up": "../../back", "through": "a/top/.."}
    for name, link in {**outward, "a/top": ".."}.items():
        (source / name).symlink_to(link)
    expected = facts(source)
    os.mkfifo(source / "pipe")
    said = wire.cp(*sides)
    assert facts(target) == expected
    assert all(f"- {name} -> " in said for name in outward)
    assert "- pipe: " in said
    # The link of the first copy must not lead a second one out.
    (source / "absolute").unlink()
    write(source, {"absolute/private": b"theirs"})
    with pytest.raises(OperationError, match="Nothing was copied"):
        wire.cp(*sides, yes=True)
    assert (facts(back), back.stat().st_mode, back.stat().st_mtime) == before


IN_1965 = -150_000_000
# The owner and the user 1001 may read and write. The group may not, although the mode says 660.
ACL = struct.pack("<I", 2) + b"".join(
    struct.pack("<HHi", *row)
    for row in ((1, 6, -1), (2, 6, 1001), (4, 0, -1), (16, 6, -1), (32, 0, -1))
)


def rights(folder):
    def of(path):
        acls = {name: os.getxattr(path, name) for name in os.listxattr(path) if "acl" in name}
        return path.stat().st_mode, int(path.stat().st_mtime), acls

    return {str(path.relative_to(folder)): of(path) for path in folder.rglob("*")}


@pytest.fixture
def attr(wire):
    for name in ("getfattr", "setfattr"):
        wire.phone.program(name, f'exec {needed(name)} "$@"')


@pytest.mark.parametrize("batch", [2, 100])
def test_modes_times_and_acls_arrive(wire, way, attr, monkeypatch, batch):
    source, target, sides = way
    monkeypatch.setattr(uploading, "BATCH_FILES", batch)
    odd = os.fsdecode(b"shared/two\nlines \\012 \xff")
    write(source, dict.fromkeys(["tmp/a", "tmp/b", "tmp/c", "shared/plain", odd], b"la"))
    os.setxattr(source / odd, ACCESS_ACL, ACL)
    os.setxattr(source / "shared", DEFAULT_ACL, ACL)
    (source / "tmp").chmod(0o1777)
    (source / "shared").chmod(0o2770)
    for name in ("tmp", "tmp/a", "shared"):
        os.utime(source / name, (IN_1965, IN_1965))
    wire.cp(*sides)
    assert rights(target) == rights(source)
    assert "copied 0 files" in wire.cp(*sides)


def test_a_read_only_folder_arrives_as_one_and_gets_later_files(wire, back):
    for name in ("first", "later"):
        write(wire.volume, {f"top/closed/{name}": b"la"})
        (wire.volume / "top/closed").chmod(0o555)
        (wire.volume / "top").chmod(0o700)
        wire.cp("music:/top", back)
        assert facts(back) == facts(wire.volume / "top")
        assert back.stat().st_mode & 0o777 == 0o700
        (wire.volume / "top/closed").chmod(0o755)


def test_an_overwritten_file_keeps_its_acl_and_gains_none(wire, way, attr):
    source, target, sides = way
    write(source, {"shared": b"newer", "own": b"newer"})
    write(target, {"shared": b"old", "own": b"old"})
    os.setxattr(target / "shared", ACCESS_ACL, ACL)
    os.setxattr(source / "own", ACCESS_ACL, ACL)
    os.setxattr(target, DEFAULT_ACL, ACL)
    before = {name: (mode, acls) for name, (mode, _, acls) in rights(target).items()}
    wire.cp(*sides, yes=True)
    assert {name: (mode, acls) for name, (mode, _, acls) in rights(target).items()} == before
    assert (target / "shared").read_bytes() == b"newer"


def test_a_disk_without_acls_opens_no_file_to_the_group_and_fails_the_copy(
    wire, way, attr, monkeypatch
):
    source, target, sides = way
    write(source, {"shared": b"la"})
    os.setxattr(source / "shared", ACCESS_ACL, ACL)
    wire.phone.program("setfattr", "exit 1")
    monkeypatch.setattr(os, "setxattr", Mock(side_effect=OSError(95, "not supported")))
    with pytest.raises(OperationError, match="ACL"):
        wire.cp(*sides)
    assert not any(file.stat().st_mode & 0o077 for file in target.iterdir())


def test_a_setuid_program_arrives_without_that_bit_and_fails_the_copy_once(wire, way):
    source, target, sides = way
    write(source, {"program": b"la"})
    (source / "program").chmod(0o4755)
    with pytest.raises(OperationError, match=r"- program: .* 4755"):
        wire.cp(*sides)
    assert (target / "program").stat().st_mode & 0o7777 == 0o755
    assert "copied 0 files" in wire.cp(*sides)


def test_writers_stop_for_replaced_files_and_not_for_new_ones(wire, here):
    def stop():
        seen.append({it.name: it.read_bytes() for it in wire.volume.iterdir()})
        write(wire.volume, {"LOG": b"written at the stop"})

    seen, wire.on_stop = [], stop
    write(here, {"CURRENT": b"1", "LOG": b"1"})
    wire.cp(here, "music:/", users=["app_db"])
    write(here, {"CURRENT": b"22", "photo": b"new"})
    with pytest.raises(OperationError, match="to answer yes"):
        wire.cp(here, "music:/", users=["app_db"])
    assert "copied 3 files" in wire.cp(here, "music:/", users=["app_db"], yes=True)
    assert seen == [{"CURRENT": b"1", "LOG": b"1", "photo": b"new"}]
    assert (facts(wire.volume), wire.is_stopped) == (facts(here), False)


@pytest.mark.parametrize("users", [["app_db"], []], ids=["running", "stopped"])
def test_a_cut_overwrite_replaces_no_file(wire, here, monkeypatch, users):
    monkeypatch.setattr(uploading, "BATCH_BYTES", 1_000_000)
    write(wire.volume, {f"part/{number}": b"old" for number in range(6)})
    write(here, {f"part/{number}": os.urandom(500_000) for number in range(6)})
    before, wire.limit = facts(wire.volume), 2_300_000
    with pytest.raises((OperationError, PhoneError)):
        wire.cp(here, "music:/", users=users, yes=True)
    assert wire.has_ended()
    assert facts(wire.volume) == before
    wire.limit = math.inf
    wire.cp(here, "music:/", users=users, yes=True)
    assert (facts(wire.volume), wire.beside()) == (facts(here), ["_data"])


@pytest.mark.parametrize("by", ["inventory", "failover"])
@pytest.mark.parametrize("renames", range(1, 6))
def test_a_power_cut_during_an_overwrite_leaves_all_old_files_or_all_new_ones(
    wire, here, renames, by
):
    write(wire.volume, dict.fromkeys(["top", "a/one", "b/two", "stays"], b"old"))
    write(here, dict.fromkeys(["top", "a/one", "b/two"], b"newer"))
    old, own = facts(wire.volume), wire.volume.parent
    # From the volume's own rename on, so many succeed. Then nothing happens any more.
    cut = f"""
    case $1 in */_data) : >"$STATE/renames" ;; esac
    [ ! -e "$STATE/renames" ] || echo >>"$STATE/renames"
    [ "$(cat "$STATE/renames" 2>/dev/null | wc -l)" -le {renames} ] || exit 1
    exec {needed("busybox")} mv "$@"
    """
    wire.phone.program("mv", cut)
    dead = f'[ -e "$STATE/renames" ] || exec {needed("busybox")} rm "$@"'
    wire.phone.program("rm", dead)
    with pytest.raises((OperationError, PhoneError)):
        wire.cp(here, "music:/", users=["app_db"], yes=True)
    # Docker starts no container without this folder.
    assert not wire.volume.exists()
    for name in ("mv", "rm"):
        wire.phone.program(name, f'exec {needed("busybox")} {name} "$@"')
    if by == "inventory":
        wire.phone.succeeds("inventory.sh", "0")
    else:
        failover_volumes._finish_swap(own)
    assert facts(wire.volume) == (old if renames == 1 else old | facts(here))
    assert "cloudlet.new.changes" not in wire.beside()


def test_the_failover_program_leaves_a_swap_alone_while_cp_is_in_it(tmp_path, monkeypatch):
    def lock_after_cp(*_):
        (tmp_path / "cloudlet.new.changes").mkdir()
        (tmp_path / "cloudlet.new.changes/top").write_text("newer")

    write(tmp_path / "cloudlet.new", {"top": b"old"})
    monkeypatch.setattr(fcntl, "flock", lock_after_cp)
    failover_volumes._finish_swap(tmp_path)
    assert (tmp_path / "_data/top").read_text() == "newer"


def test_the_same_command_starts_the_services_that_an_interruption_left_stopped(wire, here):
    write(here, {"CURRENT": b"1"})
    wire.cp(here, "music:/")
    wire.is_stopped = True
    wire.cp(here, "music:/")
    assert not wire.is_stopped


def test_no_file_is_written_through_a_link_of_the_target(wire, way, back):
    source, target, sides = way
    write(back, {"private": b"mine"})
    before = facts(back)
    write(source, {"a/private": b"la", "b": b"la", "c": b"la"})
    for name, link in {"a": back, "b": back / "private", "c": back}.items():
        (target / name).symlink_to(link)
    with pytest.raises(OperationError, match=r"(?s)Nothing was copied.*- a$"):
        wire.cp(*sides, yes=True)
    (target / "a").unlink()
    wire.cp(*sides, yes=True)
    assert facts(target) == facts(source)
    assert facts(back) == before


def test_a_path_through_a_link_of_the_volume_is_refused(wire, here, back):
    write(back, {"private": b"mine"})
    (wire.volume / "a").symlink_to(back)
    for sides in ((here, "music:/a/b"), ("music:/a/private", here), ("music:/a", here)):
        with pytest.raises(OperationError, match="music:/a is a link"):
            wire.cp(*sides)
    assert (facts(here), [*facts(back)]) == ({}, ["private"])


def test_a_folder_that_becomes_a_link_during_the_copy_leads_no_file_out(wire, here, back):
    write(here, {"a/b/song": b"la"})
    for folder in (wire.volume / "a/b", back / "b"):
        folder.mkdir(parents=True)

    def swap():
        (wire.volume / "a").rename(wire.volume / "old")
        (wire.volume / "a").symlink_to(back)

    wire.before_put = swap
    with pytest.raises(OperationError, match="something replaced a folder"):
        wire.cp(here, "music:/")
    assert [*facts(back)] == ["b"]


def test_a_file_that_a_service_makes_during_the_copy_stays(wire, here):
    write(here, {"song": b"mine"})
    wire.before_put = lambda: write(wire.volume, {"song": b"the service's"})
    with pytest.raises(OperationError, match="has taken that name"):
        wire.cp(here, "music:/", yes=True)
    assert (wire.volume / "song").read_bytes() == b"the service's"


def test_a_folder_on_a_different_file_system_gets_no_file(wire, here):
    write(here, {"song": b"la"})
    devices = 'case $2 in %d) echo 1; echo 2 ;; *) PATH=${PATH#*:} exec stat "$@" ;; esac'
    wire.phone.program("stat", devices)
    with pytest.raises(OperationError, match="is a mount or a subvolume"):
        wire.cp(here, "music:/")
    assert facts(wire.volume) == {}


def test_a_store_that_closes_during_the_copy_gets_no_file(wire, here):
    write(here, {"song": b"la"})

    def seal():
        wire.volume.rmdir()
        wire.volume.symlink_to("sealed")

    wire.before_put = seal
    with pytest.raises(OperationError, match="does not serve the volume any more"):
        wire.cp(here, "music:/")
    assert wire.beside() == ["_data"]


def test_a_file_that_differs_is_replaced_only_after_a_yes_and_keeps_its_mode(wire, way, capsys):
    source, target, sides = way
    write(source, {"a/notes": b"newer", "more": b"1"})
    write(target, {"a/notes": b"old", "own": b"2"})
    (target / "a/notes").chmod(0o640)
    before = facts(target)
    with pytest.raises(OperationError, match="to answer yes"):
        wire.cp(*sides)
    assert "permanently:\n- a/notes\n" in capsys.readouterr().out
    assert facts(target) == before
    wire.cp(*sides, yes=True)
    assert sorted(facts(target)) == ["a", "a/notes", "more", "own"]
    assert (target / "a/notes").read_bytes() == b"newer"
    assert (target / "a/notes").stat().st_mode & 0o777 == 0o640


def test_a_cut_leaves_no_half_file_and_the_next_run_sends_the_rest(wire, way, monkeypatch):
    source, target, sides = way
    monkeypatch.setattr(uploading, "BATCH_BYTES", 1_000_000)
    write(source, {f"{number}": os.urandom(500_000) for number in range(6)})
    wire.limit = 2_300_000
    with pytest.raises(OperationError, match="The same command copies what is still missing"):
        wire.cp(*sides)
    assert wire.has_ended()
    arrived = facts(target)
    assert 0 < len(arrived) < 6
    assert arrived.items() <= facts(source).items()
    assert wire.beside() == ["_data"]
    wire.limit = math.inf
    assert f"copied {6 - len(arrived)} files" in wire.cp(*sides)
    # The rest is the text of the scripts.
    assert wire.moved // 500_000 == 6 - len(arrived)
    assert facts(target) == facts(source)


def test_a_tar_that_ends_between_two_files_counts_as_cut(wire):
    entry = on_phone.FileEntry(mode=0o100644, size=2, owner=ME)
    data = b"".join(on_phone.tar_pieces(on_phone.for_tar([("new/song", entry, [b"la"])])))
    done = wire.phone.takes(data, on_phone.SCRIPT, "put", str(wire.volume), ME)
    assert b"cannot be unpacked" in done.stderr
    assert (facts(wire.volume), wire.beside()) == ({}, ["_data"])


def test_the_next_run_removes_what_a_power_cut_left(wire, here):
    write(wire.volume.parent, {"cloudlet.part.cp.1/new/half": b"l", "cloudlet.part.2/other": b""})
    wire.cp(here, "music:/")
    assert wire.beside() == ["_data", "cloudlet.part.2"]


def test_a_download_removes_what_a_killed_one_left_and_follows_no_link_there(wire, here, back):
    write(wire.volume, {"song": b"la"})
    write(here, {"precious": b"mine"})
    back.mkdir(exist_ok=True)
    (back / f".cloudlet-{hashlib.sha256(b'song').hexdigest()[:16]}").symlink_to(here / "precious")
    wire.cp("music:/", back)
    assert facts(back) == facts(wire.volume)
    assert (here / "precious").read_bytes() == b"mine"


def test_a_copy_that_does_not_fit_sends_nothing(wire, way, monkeypatch):
    source, target, sides = way
    write(source, {"song": bytes(50_000)})
    free = 'case $1 in -f) echo 10 4096 ;; *) PATH=${PATH#*:} exec stat "$@" ;; esac'
    wire.phone.program("stat", free)
    usage = downloading.shutil.disk_usage(target)._replace(free=40960)
    monkeypatch.setattr(downloading.shutil, "disk_usage", lambda _: usage)
    with pytest.raises(OperationError, match=r"has only 41\.0 kB free, but the copy needs"):
        wire.cp(*sides)
    assert facts(target) == {}


@pytest.fixture
def paused(wire):
    """The volume has a service, which writes until it is paused. Returns the mark of its pause."""
    mark = wire.phone.state / "paused"
    write(wire.volume, {"db": b"1"})
    service = f"""
    case $1 in
    ps) echo abc; exit ;;
    pause) cd {wire.volume}; echo 22 | tee db >log; rm -f db-wal; touch {mark}; exit ;;
    unpause) rm -f {mark}; exit ;;
    inspect) case $3 in *.RW*) echo abc music ;; *) [ ! -e {mark} ] || echo true ;; esac; exit ;;
    esac
    """
    wire.phone.program("docker", service + DOCKER)
    return mark


def test_a_copy_out_of_a_volume_in_use_has_the_files_of_one_moment(wire, back, paused):
    write(wire.volume, {"db-wal": b"outdated"})
    wire.cp("music:/", back, users=["app_db"])
    assert {it.name: it.read_text() for it in back.iterdir()} == {"db": "22\n", "log": "22\n"}
    assert not paused.exists()


def test_a_single_database_in_use_arrives_without_a_journal_that_has_gone(wire, back, paused):
    write(wire.volume, {"db-wal": b"outdated"})
    wire.cp("music:/db", back / "copy", users=["app_db"])
    assert {it.name: it.read_text() for it in back.iterdir()} == {"copy": "22\n"}


def test_no_service_is_paused_while_the_files_cross_the_wifi(wire, back, paused, monkeypatch):
    seen = []

    def write_file(*_, **__):
        seen.append(paused.exists())
        return True

    monkeypatch.setattr(copying.on_computer, "write", write_file)
    wire.cp("music:/", back, users=["app_db"])
    assert seen == [False] * 3


def test_a_copy_of_kept_files_pauses_the_service_too(wire, back, paused, monkeypatch):
    request = dataclasses.replace(parse("music:/", str(back)), only=frozenset({"", "db"}))
    monkeypatch.setitem(globals(), "parse", lambda *_: request)
    wire.cp("music:/", back, users=["app_db"])
    assert {it.name: it.read_text() for it in back.iterdir()} == {"db": "22\n"}


def test_a_copy_with_nothing_to_send_pauses_nothing(wire, back, paused):
    wire.cp("music:/", back)
    wire.cp("music:/", back, users=["app_db"])
    assert (wire.volume / "db").read_text() == "1"


def test_a_failed_copy_leaves_no_service_paused(wire, back, paused, monkeypatch):
    monkeypatch.setattr(copying.on_computer, "write", Mock(side_effect=OSError(28, "disk full")))
    with pytest.raises(OperationError, match="disk full"):
        wire.cp("music:/", back, users=["app_db"])
    assert wire.has_ended()
    assert not paused.exists()


def test_a_file_that_appears_before_the_pause_replaces_none_unasked(wire, back, paused):
    write(back, {"log": b"mine"})
    with pytest.raises(OperationError, match="to answer yes"):
        wire.cp("music:/", back, users=["app_db"])
    assert (back / "log").read_text() == "mine"


def test_a_wrong_path_is_named(wire, here):
    write(here, {"file": b""})
    write(wire.volume, {"song": b""})
    for sides, words in (
        ((here / "none", "music:/"), "here/none: No such file"),
        (("music:/none", here), "music has no file or folder /none"),
        (("music:/", here / "file"), "here/file is a file"),
        ((here, "music:/song"), "Nothing was copied"),
    ):
        with pytest.raises(OperationError, match=words):
            wire.cp(*sides)


def test_a_volume_on_a_device_is_refused(wire, here):
    (wire.phone.state / "options").write_text("map[device:/srv/music o:bind type:none]")
    with pytest.raises(PhoneError, match="on a device or a server"):
        wire.cp(here, "music:/")


@pytest.fixture
def database(wire, monkeypatch):
    """The volume has a database whose two rows are only in its write-ahead log."""
    with_volumes(wire.phone, monkeypatch)
    write_database(wire.volume / "app.db", logged=2)
    write(wire.volume, {"photo": b"mine"})
    return wire.volume / "app.db"


@pytest.mark.parametrize(("source", "target"), [("", ""), ("app.db", ""), ("app.db", "app.db")])
def test_a_database_arrives_with_every_row_and_the_old_one_is_set_aside(
    wire, here, database, source, target
):
    write_database(here / "app.db", rows=4000)
    wire.cp(here / source, f"music:/{target}", yes=True)
    (old,) = wire.set_aside()
    assert (count_rows(database), count_rows(old / "app.db")) == (4000, 2)
    assert (wire.volume / "photo").read_bytes() == b"mine"
    assert not (wire.volume / "photo").samefile(old / "photo")


def test_a_single_database_file_brings_its_write_ahead_log(wire, here, database):
    write_database(here / "old.db", rows=10, logged=5)
    wire.cp(here / "old.db", "music:/app.db", yes=True)
    assert count_rows(database) == 15


def test_without_a_yes_no_service_stops_for_a_database(wire, here, database):
    write_database(here / "app.db", rows=4000)
    with pytest.raises(OperationError):
        wire.cp(here, "music:/")
    assert (wire.is_stopped, count_rows(database)) == (False, 2)


def test_an_unchanged_database_is_copied_again_only_to_end_an_interruption(wire, here, database):
    write_database(here / "app.db", rows=10)
    wire.cp(here, "music:/", yes=True)
    assert "copied 0 files" in wire.cp(here, "music:/")
    wire.is_stopped = True
    wire.cp(here, "music:/", yes=True)
    assert not wire.is_stopped


def test_a_broken_connection_leaves_the_old_database_whole(wire, here, database):
    write_database(here / "app.db", rows=4000)
    wire.limit = 500_000
    with pytest.raises(PhoneError):
        wire.cp(here, "music:/", yes=True)
    assert wire.has_ended()
    assert (count_rows(database), wire.set_aside()) == (2, [])


def test_the_folder_of_a_database_server_is_replaced_as_a_whole(wire, here, database):
    write(wire.volume, {"pg/PG_VERSION": b"16", "pg/base/1": b"old", "pg/pg_wal/9": b"old"})
    write(here, {"pg/PG_VERSION": b"16", "pg/base/1": b"the new"})
    wire.on_stop = lambda: write(wire.volume, {"pg/written-at-the-stop": b""})
    wire.cp(here, "music:/", yes=True)
    found = {str(it.relative_to(wire.volume)) for it in (wire.volume / "pg").rglob("*")}
    assert found == {"pg/PG_VERSION", "pg/base", "pg/base/1"}
    assert count_rows(database) == 2


LOG_OF_REDIS_7 = {
    "appendonlydir/appendonly.aof.manifest": b"old",
    "appendonlydir/appendonly.aof.1.incr.aof": b"old",
}


@pytest.mark.parametrize(
    ("source", "target"), [("", ""), ("dump.rdb", ""), ("dump.rdb", "dump.rdb")]
)
@pytest.mark.parametrize(
    ("old", "loaded"),
    [
        ({}, ["dump.rdb"]),
        (LOG_OF_REDIS_7, ["dump.rdb", "appendonly.aof"]),
        ({"dump.rdb": b"old", "appendonly.aof": b"old"}, ["dump.rdb", "appendonly.aof"]),
    ],
    ids=["has not saved", "has a log", "has a log of Redis 6"],
)
def test_redis_finds_only_the_copied_snapshot(wire, here, monkeypatch, old, loaded, source, target):
    with_volumes(wire.phone, monkeypatch)
    write(wire.volume, old)
    write(here, {"dump.rdb": b"three keys"})
    wire.on_stop = lambda: write(wire.volume, {"dump.rdb": b"saved at the stop"})
    wire.cp(here / source, f"music:/{target}", users=["app_cache"], yes=True)
    found = {it.name: it.is_file() and it.read_bytes() for it in wire.volume.iterdir()}
    assert found == dict.fromkeys(loaded, b"three keys")
    assert (wire.set_aside()[0] / "dump.rdb").read_bytes() == b"saved at the stop"


def test_a_snapshot_under_a_name_that_redis_ignores_is_only_stored_on_request(wire, here):
    write(wire.volume, {"dump.rdb": b"old", **LOG_OF_REDIS_7})
    before = facts(wire.volume)
    write(here, {"monday.rdb": b"three keys"})
    with pytest.raises(OperationError, match=r"write music:/dump\.rdb .* write music:/monday\.rdb"):
        wire.cp(here / "monday.rdb", "music:/", users=["app_cache"])
    wire.cp(here / "monday.rdb", "music:/monday.rdb", users=["app_cache"])
    assert facts(wire.volume) == before | facts(here)


def test_a_folder_that_became_a_link_makes_cp_remove_nothing_outside(wire, here, database):
    outside = here.with_name("outside")
    write_database(here / "in/app.db", rows=100)
    write_database(wire.volume / "in/app.db", rows=1)

    def redirect():
        (wire.volume / "in").rename(outside)
        (wire.volume / "in").symlink_to(outside)

    wire.on_stop = redirect
    with pytest.raises(PhoneError, match="something replaced a folder"):
        wire.cp(here, "music:/", yes=True)
    assert count_rows(outside / "app.db") == 1


@pytest.fixture
def archive(wire, monkeypatch):
    """`up` has replaced one file of the volume, and removed a second one."""
    fill(wire.volume, {"conf/site": "first", "logo": "png", "same": "1"}, written=True)
    fill(wire.volume, {"conf/site": "second", "same": "1"}, written=True)
    with_volumes(wire.phone, monkeypatch)

    def copy_files(_lab, request, _phone, _echo, *, yes):
        sides = [f"{request.volume}:/{request.path}", request.local]
        wire.cp(*(reversed(sides) if request.is_upload else sides), yes=yes)

    hosts = {wire.host.name: wire.host}
    monkeypatch.setattr(unpacking, "copy_files", copy_files)
    monkeypatch.setattr(homes, "find_deployed_homes", lambda _: SimpleNamespace(answering=hosts))
    (found,) = set_aside_files.find(hosts)
    return found


def test_files_that_up_has_set_aside_are_listed_and_one_command_puts_them_back(wire, archive):
    nothing = homes.Homes(
        groups=[], scan=VolumeScan(nodes={}, inventories={}), hosts={}, swarm_id=""
    )
    assert f"make restore VOLUMES={archive.name} " in listing.report(nothing, (), (), [archive])
    assert set_aside_files.is_name(archive.name)
    with pytest.raises(OperationError, match="no terminal for this question"):
        unpacking.put_back(None, archive.name, "", print, yes=False)
    unpacking.put_back(None, archive.name, "", print, yes=True)
    # As when the phone restarts.
    fill(wire.volume, {"conf/site": "second", "same": "1"}, written=True)
    assert [(wire.volume / it).read_text() for it in ("conf/site", "logo")] == ["first", "png"]


def test_set_aside_files_are_deleted_only_in_the_volume(wire, archive, here):
    hosts, folder = {wire.host.name: wire.host}, wire.volume / set_aside_files.FOLDER
    folder.rename(here / "outside")
    folder.symlink_to(here / "outside")
    assert not set_aside_files.find(hosts)
    with pytest.raises(PhoneError, match="no set-aside files"):
        set_aside_files.delete([archive], hosts, print, yes=True)
    folder.unlink()
    (here / "outside").rename(folder)
    set_aside_files.delete([archive], hosts, print, yes=True)
    with pytest.raises(OperationError, match=r"no phone that answers has music\.files-"):
        unpacking.put_back(None, archive.name, "", print, yes=True)


def test_a_fetched_database_has_the_rows_of_its_log(wire, here):
    write_database(wire.volume / "notes.db", rows=10, logged=5)
    wire.cp("music:/notes.db", here / "copy.db")
    assert count_rows(here / "copy.db") == 15


def test_a_fetched_database_does_not_meet_an_older_log(wire, here):
    write_database(wire.volume / "notes.db", rows=500)
    write_database(here / "notes.db", rows=10, logged=5)
    with pytest.raises(OperationError, match=r"notes\.db-wal .* empty folder"):
        wire.cp("music:/", here, yes=True)
    wire.cp("music:/", here / "empty")
    assert (count_rows(here / "notes.db"), count_rows(here / "empty/notes.db")) == (15, 500)


def test_without_a_manager_an_upload_says_that_root_gets_the_files(wire, here, monkeypatch):
    silent = SimpleNamespace(swarm_id="s", manager=Mock(side_effect=NoManagerError("off")))
    assert place._services(silent, "music") is None
    # This makes the volume's folder root's, whoever runs the test.
    monkeypatch.setattr(uploading, "ROOT_USER", ME)
    write(here, {"a": b"1"})
    assert "new files belong to root" in wire.cp(here, "music:/", user=None)
