"""The swarm's folder is copied while Docker runs, and put while Docker is stopped."""

from __future__ import annotations

import base64
import io
import os
import tarfile
from pathlib import Path

import pytest

from tests.support.fake_phone import SHELLS, FakePhone

SCRIPT = "swarm_folder.sh"
_DOCKER = """
[ -e "$STATE/docker.on" ] || exit 1
case $* in
version*) echo 29.5.3 ;;
*RootDir*) echo "$STATE/../root/var/lib/docker" ;;
*LocalNodeState*) cat "$STATE/swarm" ;;
*NodeID*) echo own-id ;;
"node update own-id")
	[ ! -e "$STATE/leaderless" ] || exit 1
	printf +commit >>"$STATE/../root/var/lib/docker/swarm/raft/wal/0.wal" ;;
esac
"""
# With the wrong folder in place Docker does not come up.
_RC_SERVICE = """
case $2 in
start)
	[ ! -e "$STATE/../root/var/lib/docker/swarm/broken" ] || exit 1
	touch "$STATE/$1.on" ;;
stop) [ -e "$STATE/stubborn" ] || rm -f "$STATE/$1.on" ;;
status) [ -e "$STATE/$1.on" ] ;;
esac
"""
# Docker works on meanwhile: the script `meanwhile` runs after each file.
_CP = """
[ ! -e "$STATE/full" ] || exit 1
PATH=${PATH#*:} command cp "$@" || exit
[ ! -e "$STATE/meanwhile" ] || . "$STATE/meanwhile"
"""


@pytest.fixture(params=SHELLS)
def phone(request: pytest.FixtureRequest, tmp_path: Path) -> FakePhone:
    made = FakePhone(tmp_path, request.param)
    for name, body in {
        "docker": _DOCKER,
        "rc-service": _RC_SERVICE,
        "cp": _CP,
        "pidof": '[ -e "$STATE/docker.on" ]',
        "sleep": "",
    }.items():
        made.program(name, body)
    (made.state / "docker.on").touch()
    (made.state / "swarm").write_text("active\n")
    made.write("var/lib/docker/swarm/docker-state.json", "{}")
    made.write("var/lib/docker/swarm/raft/wal/0.wal", "entries")
    return made


def runs(phone: FakePhone) -> bool:
    return (phone.state / "docker.on").exists()


def left_behind(phone: FakePhone) -> list[str]:
    return [each.name for each in (phone.root / "var/lib/cloudlet").iterdir()]


def a_folder(**files: str) -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tar:
        for name, content in files.items():
            member = tarfile.TarInfo(f"swarm/{name}")
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content.encode()))
    return packed.getvalue()


def blank(phone: FakePhone, folder: bytes) -> Path:
    """A phone in no swarm, to which a folder was sent; where that is."""
    (phone.state / "swarm").write_text("inactive\n")
    file = phone.root / "sent.tar.gz"
    file.write_bytes(folder)
    return file


def take(phone: FakePhone) -> dict[str, bytes]:
    packed = base64.b64decode(phone.succeeds(SCRIPT, "take"))
    with tarfile.open(fileobj=io.BytesIO(packed)) as tar:
        return {each.name: tar.extractfile(each).read() for each in tar if each.isfile()}


def test_the_copy_has_what_a_restore_needs_and_docker_runs_on(phone: FakePhone) -> None:
    phone.write("var/lib/docker/swarm/raft/wal/0.tmp", "the next log")
    phone.write("var/lib/docker/swarm/worker/tasks.db", "containers")
    assert take(phone) == {
        "swarm/docker-state.json": b"{}",
        "swarm/raft/wal/0.wal": b"entries+commit",
    }
    assert [call for call in phone.calls() if call[0] == "rc-service"] == []
    assert left_behind(phone) == []


def test_a_snapshot_during_the_copy_gives_a_new_copy(phone: FakePhone) -> None:
    (phone.state / "meanwhile").write_text(
        'rm "$STATE/meanwhile" swarm/raft/wal/0.wal\n'
        "printf new | tee swarm/raft/1.snap swarm/docker-state.json >swarm/raft/wal/1.wal"
    )
    names = ("swarm/docker-state.json", "swarm/raft/1.snap", "swarm/raft/wal/1.wal")
    assert take(phone) == dict.fromkeys(names, b"new")


def test_a_swarm_that_writes_to_its_log_all_the_time_is_copied(phone: FakePhone) -> None:
    (phone.state / "meanwhile").write_text('printf %014d "$$" 1<>swarm/raft/wal/0.wal')
    assert "swarm/raft/wal/0.wal" in take(phone)


def test_files_that_never_match_each_other_are_no_copy(phone: FakePhone) -> None:
    (phone.state / "meanwhile").write_text("echo $$ >swarm/docker-state.json")
    said = phone.fails(SCRIPT, "take")
    assert said == "the swarm's files changed during each of 5 copies; try again later"
    assert left_behind(phone) == []


@pytest.mark.parametrize(
    ("fault", "reason"),
    [("full", "disk is not full"), ("leaderless", "the swarm accepts no change")],
)
def test_a_failed_copy_says_why_and_leaves_no_keys(
    phone: FakePhone, fault: str, reason: str
) -> None:
    (phone.state / fault).touch()
    assert reason in phone.fails(SCRIPT, "take")
    assert runs(phone)
    assert left_behind(phone) == []


def test_the_keys_of_a_killed_copy_go_but_a_running_copy_stays(phone: FakePhone) -> None:
    for name in ("swarm.killed", "swarm.active"):
        phone.write(f"var/lib/cloudlet/{name}/swarm/key", "secret")
    os.utime(phone.root / "var/lib/cloudlet/swarm.killed", (0, 0))
    take(phone)
    assert left_behind(phone) == ["swarm.active"]


def test_nothing_is_put_under_a_docker_that_does_not_stop(phone: FakePhone) -> None:
    sent = blank(phone, a_folder(state="of the backup"))
    (phone.state / "stubborn").touch()
    assert phone.fails(SCRIPT, "put", str(sent)) == "Docker did not stop"
    assert phone.read("var/lib/docker/swarm/raft/wal/0.wal") == "entries"


def test_systemd_does_not_start_docker_meanwhile(phone: FakePhone) -> None:
    phone.with_systemd()
    (phone.state / "docker.socket.on").touch()
    phone.succeeds(SCRIPT, "put", str(blank(phone, a_folder(state="of the backup"))))
    stops = [call[2] for call in phone.calls() if call[:2] == ["systemctl", "stop"]]
    assert stops == ["docker.socket", "docker"]
    assert runs(phone)


def test_a_folder_is_put_on_a_phone_in_no_swarm(phone: FakePhone) -> None:
    sent = blank(phone, a_folder(state="of the backup"))
    phone.succeeds(SCRIPT, "put", str(sent))
    folder = phone.root / "var/lib/docker"
    assert [each.name for each in folder.iterdir()] == ["swarm"]
    assert [each.name for each in (folder / "swarm").iterdir()] == ["state"]
    assert runs(phone)
    assert not sent.exists()


def test_a_phone_that_is_in_a_swarm_keeps_it(phone: FakePhone) -> None:
    sent = blank(phone, a_folder(state="of the backup"))
    (phone.state / "swarm").write_text("active\n")
    said = phone.fails(SCRIPT, "put", str(sent))
    assert said == "the phone is already in a swarm; its state there is active"
    assert phone.read("var/lib/docker/swarm/raft/wal/0.wal") == "entries"
    assert not sent.exists()


def test_docker_that_does_not_start_with_it_runs_without_it(phone: FakePhone) -> None:
    sent = blank(phone, a_folder(broken="yes"))
    said = phone.fails(SCRIPT, "put", str(sent))
    assert said == (
        "Docker did not start with the swarm of the backup, so cloudlet removed that swarm again"
    )
    assert not (phone.root / "var/lib/docker/swarm").exists()
    assert runs(phone)


def test_what_is_no_folder_changes_nothing(phone: FakePhone) -> None:
    sent = blank(phone, b"nonsense")
    assert "cannot unpack the swarm's folder" in phone.fails(SCRIPT, "put", str(sent))
    assert phone.read("var/lib/docker/swarm/raft/wal/0.wal") == "entries"
    assert runs(phone)


def test_keys_that_were_sent_to_a_phone_without_docker_do_not_stay_there(phone: FakePhone) -> None:
    sent = blank(phone, a_folder(state="of the backup"))
    (phone.state / "docker.on").unlink()
    assert phone.fails(SCRIPT, "put", str(sent)) == "Docker does not answer"
    assert not sent.exists()
