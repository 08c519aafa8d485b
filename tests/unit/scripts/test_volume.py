"""A service's own backup counts only if it restores, and a volume gets all new files or none."""

from __future__ import annotations

import io
import os
import signal
import tarfile
from pathlib import Path

import pytest

from components.remote import shell
from tests.support.fake_phone import SHELLS, FakePhone, calling, wait_for

SCRIPT = "volume.sh"
VOLUME = "shop_data"
PLACE = f"var/lib/docker/volumes/{VOLUME}"
_DOCKER = """
folder=${STATE%/*}/root/var/lib/docker/volumes
case $* in
"volume inspect"*)
	for name; do :; done
	{ [ -d "$folder/$name/_data" ] || [ -d "$folder/$name/cloudlet.new" ]; } &&
		echo "$folder/$name/_data" ;;
"volume create"*) for name; do :; done; mkdir -p "$folder/$name/_data"
	[ ! -e "$STATE/killed" ] || kill -9 "$(cat "$STATE/pid")" "$PPID" ;;
info*) echo "${folder%/*}" ;;
"ps -q --filter volume"*) echo one ;;
inspect*.RW*) echo one shop_data ;;
inspect*Destination*) echo /data ;;
inspect*) [ -e "$STATE/paused" ] && echo true ;;
pause*) [ ! -e "$STATE/refuses" ] && touch "$STATE/paused" ;;
unpause*) rm "$STATE/paused" ;;
exec*) mark=$3; shift 4; env "$mark" "$@" ;;
esac
"""
_TAR = """
[ "$1" != --version ] || { echo GNU; exit; }
if [ -e "$STATE/paused" ]; then echo yes; else echo no; fi >"$STATE/was_paused"
[ ! -e "$STATE/full" ] || { echo "tar: No space left on device" >&2; exit 1; }
PATH=${PATH#*:} exec tar "$@"
"""


@pytest.fixture(params=SHELLS)
def phone(request: pytest.FixtureRequest, tmp_path: Path) -> FakePhone:
    made = FakePhone(tmp_path, request.param)
    made.program("docker", _DOCKER)
    made.program("tar", _TAR)
    made.program("sync", "")
    return made


@pytest.fixture
def filled(phone: FakePhone) -> FakePhone:
    phone.write(f"{PLACE}/_data/orders", "seven")
    return phone


def was_paused(phone: FakePhone) -> str:
    assert not (phone.state / "paused").exists()
    return (phone.state / "was_paused").read_text().strip()


def packed(**files: str) -> bytes:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            member.uid, member.gid = os.getuid(), os.getgid()
            tar.addfile(member, io.BytesIO(content.encode()))
    return data.getvalue()


def test_the_one_tar_for_a_repository_without_room_is_read_in_a_pause(filled: FakePhone) -> None:
    copied = filled.succeeds(SCRIPT, "whole", VOLUME)
    with tarfile.open(fileobj=io.BytesIO(copied.encode())) as tar:
        content = tar.extractfile("./orders")
        assert content is not None
        assert content.read() == b"seven"
    assert was_paused(filled) == "yes"


def test_containers_go_on_after_a_copy_that_failed(filled: FakePhone) -> None:
    (filled.state / "full").touch()
    assert filled.fails(SCRIPT, "whole", VOLUME).endswith("copying shop_data failed")
    assert was_paused(filled) == "yes"


def dump(phone: FakePhone, command: str):
    phone.write("data/film", "x" * 100_000)
    phone.write("data/sound", "y" * 512)
    return phone.takes(b"", SCRIPT, "dump", VOLUME, "one", COMMAND=f"cd ~ && {command}")


def test_a_service_that_copies_its_own_data_goes_on(filled: FakePhone) -> None:
    done = dump(filled, "tar -C data -c film")
    assert (done.returncode, done.stdout[:5]) == (0, b"film\0")
    assert "docker pause one" not in filled.asked()


@pytest.mark.parametrize(
    ("command", "reason"),
    [
        ("tar -C data -c .; exit 3", "the command that copies shop_data failed"),
        ("true", "no complete tar archive"),
        ("echo DROP TABLE orders", "no complete tar archive"),
        ("tar -C data -c film | head -c 40000", "no complete tar archive"),
        ("tar -C data -c sound film | head -c 1024", "no complete tar archive"),
        ("tar -c data", "as `tar -C /data -c .` does"),
        ("tar -c ./data/film", "as `tar -C /data -c .` does"),
    ],
)
def test_an_archive_that_would_not_restore_is_no_backup(filled, command, reason) -> None:
    done = dump(filled, command)
    assert done.returncode
    assert reason in done.stderr.decode()


def test_unpacked_files_stay_beside_those_of_the_volume(filled: FakePhone) -> None:
    owner = f"{os.getuid()}:{os.getgid()}"
    done = filled.takes(packed(orders="five"), SCRIPT, "unpack", VOLUME, "shop", owner, "750")
    assert done.returncode == 0, done.stderr
    assert filled.read(f"{PLACE}/_data/orders") == "seven"
    assert filled.read(f"{PLACE}/cloudlet.new/orders") == "five"
    assert (filled.root / PLACE / "cloudlet.new").stat().st_mode & 0o777 == 0o750
    filled.write("run/nothing", "")
    filled.succeeds("volume_replace.sh", "abandon", VOLUME)
    assert [each.name for each in (filled.root / PLACE).iterdir()] == ["_data"]


def test_a_phone_without_the_volume_gets_it(phone: FakePhone) -> None:
    owner = f"{os.getuid()}:{os.getgid()}"
    assert not phone.takes(packed(a="1"), SCRIPT, "unpack", VOLUME, "shop", owner, "755").returncode
    assert f"docker volume create --label com.docker.stack.namespace=shop {VOLUME}" in phone.asked()
    assert phone.read(f"{PLACE}/cloudlet.new/a") == "1"
    assert (phone.root / PLACE / "cloudlet.waits").exists()


def test_a_full_phone_keeps_the_files_that_it_has(filled: FakePhone) -> None:
    (filled.state / "full").touch()
    done = filled.takes(packed(a="1"), SCRIPT, "unpack", VOLUME, "shop", "0:0", "755")
    assert done.returncode == 1
    assert b"No space left on device" in done.stderr
    assert [each.name for each in (filled.root / PLACE).iterdir()] == ["_data"]


def test_a_swap_that_was_killed_halfway_loses_no_files(filled: FakePhone) -> None:
    place = filled.root / PLACE
    (place / "_data").rename(place / "cloudlet.new")
    filled.takes(packed(a="1"), SCRIPT, "unpack", VOLUME, "shop", "0:0", "755")
    assert filled.read(f"{PLACE}/_data/orders") == "seven"


@pytest.mark.parametrize("moment", ["the volume was made", "tar runs"])
def test_a_killed_unpack_leaves_nothing_that_looks_complete(phone: FakePhone, moment: str) -> None:
    if moment == "tar runs":
        phone.program("tar", '[ "$1" = --version ] && echo GNU || kill -9 "$(cat "$STATE/pid")"')
    else:
        (phone.state / "killed").touch()
    script = f"echo $$ >{phone.state}/pid\n{phone.text(shell.script(SCRIPT))}"
    done = phone.sh(script, "unpack", VOLUME, "shop", "0:0", "755")
    assert done.returncode == -signal.SIGKILL
    assert (phone.root / PLACE / "cloudlet.waits").exists()
    assert not (phone.root / PLACE / "cloudlet.new").exists()


def test_many_small_writes_of_tar_start_few_programs_during_the_pause(filled: FakePhone) -> None:
    filled.program("tar", "for _ in $(seq 200); do echo header; sleep 0.002; done")
    script = calling(filled.text(shell.script(SCRIPT)), f"main whole {VOLUME}")
    counted = f'bounded() {{ shift; echo "$1" >>{filled.state}/started; "$@"; }}\nmain whole'
    assert filled.sh(script.replace("main whole", counted)).stdout == "header\n" * 200
    assert (filled.state / "started").read_text().split().count("dd") == 2


def unread(phone: FakePhone, limits: str, task: str) -> str:
    """A copy whose reader hangs, as restic does after a broken connection."""
    phone.write(f"{PLACE}/_data/large", "x" * 1_000_000)
    os.mkfifo(phone.state / "unread")
    take = f"{limits}\nexec 1<>{phone.state}/unread\nmain {task} {VOLUME} one"
    return calling(phone.text(shell.script(SCRIPT)), take)


def test_containers_go_on_when_nobody_reads_their_copy(filled: FakePhone) -> None:
    done = filled.sh(unread(filled, "STALL=1", "whole"))
    assert done.returncode == 1
    assert "the copy of shop_data made no progress" in done.stderr
    assert not (filled.state / "paused").exists()


def test_a_command_that_hangs_does_not_stay_in_its_container(filled: FakePhone) -> None:
    text = unread(filled, "COMMAND_START=2", "dump")
    done = filled.sh(f"COMMAND='echo $$ >{filled.state}/pid; exec sleep 50 2>&-'\n{text}")
    assert "made no progress" in done.stderr
    pid = (filled.state / "pid").read_text().strip()
    assert wait_for(lambda: not Path("/proc", pid, "cwd").exists())
