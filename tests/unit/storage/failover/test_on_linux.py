"""The failover program's parts for a phone, with real files and stand-ins for its programs.

tests/simulation has the protocol, and tests/lab/failover/standby_store real btrfs and Docker.
"""

import ast
import asyncio
import base64
import io
import os
import subprocess
import sys
import tarfile
import time
from pathlib import Path

import pytest

from components.storage.failover import failover_package
from components.storage.failover.program.interfaces import FailoverError
from components.storage.failover.program.linux import btrfs, docker, files, nftables, volumes
from components.storage.failover.program.linux.blocking import Commands, ProcessError
from components.storage.failover.program.record import Record
from components.storage.failover.program.state import (
    NEVER,
    HardState,
    SoftState,
    StackSettings,
    Timers,
)

MB = 2**20


def run(work):
    """``asyncio.run`` would leave this thread without the loop that Pulumi's outputs need."""
    with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
        return runner.run(work)


def settings(megabytes=8):
    names = {"volumes": ["s_data"], "fitting": ["a", "b"], "managers": ["a"]}
    return StackSettings(phone="a", stack="s", megabytes=megabytes, timers=Timers(10), **names)


def write(folder, **texts):
    for name, text in texts.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(f"{text}\n")


@pytest.fixture
def program(tmp_path, monkeypatch):
    """Puts a shell script in the place of a program."""
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}:{os.environ['PATH']}")

    def put(name, body):
        write(tmp_path / "bin", **{name: f"#!/bin/sh\n{body}"})
        (tmp_path / "bin" / name).chmod(0o755)

    return put


@pytest.mark.integration
def test_the_package_runs_on_a_phone_with_only_the_standard_library(tmp_path):
    with tarfile.open(fileobj=io.BytesIO(base64.b64decode(failover_package.archive()))) as tar:
        tar.extractall(tmp_path / "failover")
    for file in tmp_path.rglob("*.py"):
        for node in ast.walk(ast.parse(file.read_text())):
            names = [it.name for it in node.names] if isinstance(node, ast.Import) else []
            names += [node.module] if isinstance(node, ast.ImportFrom) and not node.level else []
            assert {name.partition(".")[0] for name in names} <= sys.stdlib_module_names, file
    command = [sys.executable, "-E", "-s", "-S", "-m", "failover", "on", "no.such", "report"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (1, "this phone does not protect no.such\n")


def test_it_reads_the_settings_and_the_state_that_the_shell_program_left(tmp_path):
    kept, notes = tmp_path / "stacks" / "s", tmp_path / "run"
    write(tmp_path, settings="PHONE=b\nTICK=10\nMANAGERS='a b c'")
    write(kept, settings="VOLUMES='s_one s_two' SIZE=2048 FITTING='a b' ", record="7 a b -")
    write(kept, **{"armed.7": "", "armed.8.new": ""})
    write(tmp_path / "stacks" / "dissolving", **{"settings.hidden": "VOLUMES=x"})
    write(notes, lease=500, learned=20, heard="", **{"synced.b": 450})
    (own,) = files.protected_stacks(tmp_path)
    assert (own.phone, own.volumes, own.megabytes) == ("b", ["s_one", "s_two"], 2048)
    assert (own.managers, own.timers.lease) == (["a", "b", "c"], 80)
    assert files.FileMemory(kept, notes).load() == (
        HardState(Record(7, "a", "b"), armed=7),
        SoftState(lease_start=500, learned=20, heard_home=True, synced={"b": 450}),
    )


def test_a_new_home_in_the_record_ends_the_lease_even_if_the_program_is_killed_then(tmp_path):
    write(tmp_path, record="7 a b -", lease=500, **{"resigned.7": "", "armed.8": ""})
    memory = files.FileMemory(tmp_path, tmp_path)
    hard, _ = memory.load()
    run(memory.save(hard._replace(record=Record(8, "b", "a"))))
    hard, soft = files.FileMemory(tmp_path, tmp_path).load()
    assert (hard, soft.lease_start) == (HardState(Record(8, "b", "a"), armed=8), NEVER)


def test_a_restarted_program_has_what_the_last_one_noted(tmp_path):
    memory = files.FileMemory(tmp_path, tmp_path)
    for soft in (SoftState(wanted="b", synced={"b": 4}), SoftState(lease_start=9, took_over=3)):
        memory.note(soft)
        assert files.FileMemory(tmp_path, tmp_path).load()[1] == soft


@pytest.fixture
def store(tmp_path, program, monkeypatch):
    """Makes a store that counts as mounted. Its file system has 8 MB."""
    program("btrfs", f'echo "devid    1 size {8 * MB} used 1 path /dev/loop0"')
    program("losetup", "")
    program("mkfs.btrfs", "")
    monkeypatch.setattr(btrfs.BtrfsStore, "_mount", lambda _: ["/dev/loop0"])
    return lambda megabytes: btrfs.BtrfsStore(settings(megabytes), tmp_path / "s.btrfs", tmp_path)


@pytest.mark.integration
def test_a_store_is_written_in_full_and_grows(store):
    for megabytes in (8, 13):
        run(store(megabytes).make())
        image = store(megabytes).image
        assert image.stat().st_size == megabytes * MB
        with image.open("rb") as file:
            assert os.lseek(file.fileno(), 0, os.SEEK_HOLE) == megabytes * MB


@pytest.mark.parametrize("fills_up", [False, True], ids=["too little is free", "the disk fills up"])
@pytest.mark.integration
def test_a_store_that_cannot_grow_keeps_its_size_and_names_the_setting(
    store, monkeypatch, fills_up
):
    def refuse(_):
        raise OSError(28, "No space left on device")

    run(store(8).make())
    monkeypatch.setattr(btrfs, "free_bytes", lambda _: (9000 if fills_up else 700) * MB)
    monkeypatch.setattr(os, "fdatasync", refuse)
    with pytest.raises(
        FailoverError, match=r"stacks\.s\.failoverSize: a store of 2048 MB does not"
    ):
        run(store(2048).make())
    assert store(8).image.stat().st_size == 8 * MB


@pytest.mark.integration
def test_a_store_gives_back_the_disk_that_a_killed_growth_took(store):
    run(store(8).make())
    os.truncate(store(8).image, 20 * MB)
    run(store(8).make())
    assert store(8).image.stat().st_size == 8 * MB


def test_a_snapshot_that_a_backup_reads_is_not_offered_for_deletion(store, tmp_path):
    write(
        tmp_path,
        **{"store/snapshots/one/f": "", "store/snapshots/12.5/f": "", "in_flight.12.5": ""},
    )
    assert store(8).snapshots() == ["one"]


@pytest.mark.integration
def test_a_volume_that_docker_has_removed_leaves_the_store(store, tmp_path, monkeypatch):
    monkeypatch.setattr(docker, "request", lambda *_: None)
    write(tmp_path / "store/live", **{"s_data/_data/f": "", "s_dropped/cloudlet.generation": 3})
    run(volumes.DockerVolumes(settings(), tmp_path, store(8)).drop_removed(kept=()))
    assert [*store(8).generations("live")] == ["s_data"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("is_writable", "before", "after"),
    [(True, b"old", b"old new"), (False, b"old", b"old"), (True, b"\xff", b"new")],
)
def test_tasks_stop_even_if_they_cannot_be_noted_for_status(
    store, program, tmp_path, monkeypatch, is_writable, before, after
):
    task = {"Id": "a", "Labels": {"com.docker.swarm.task.id": "new"}}
    answers = iter([[task, {"Id": "by-hand", "Labels": None}], []])
    monkeypatch.setattr(docker, "request", lambda *_, **__: next(answers))
    monkeypatch.setattr(volumes, "START_SECONDS", 0)
    monkeypatch.setattr(volumes, "PLACE", tmp_path if is_writable else tmp_path / "missing")
    program("docker", f'echo "$@" >{tmp_path}/asked')
    write(tmp_path, **{"store/live/s_data/_data/f": "", "stacks/s/stopped": ""})
    (tmp_path / "stacks/s/stopped").write_bytes(before)
    run(volumes.DockerVolumes(settings(), tmp_path, store(8)).close())
    assert (tmp_path / "asked").read_text() == "stop a by-hand\n"
    assert (tmp_path / "stacks/s/stopped").read_bytes().strip() == after


@pytest.mark.integration
def test_records_and_set_aside_files_go_with_the_data(store, program, tmp_path, monkeypatch):
    def request(_method, path, body=None, **_):
        if path == "/volumes/create":
            (tmp_path / body["Name"]).mkdir(exist_ok=True)
        return []

    def records():
        return {it.parent: it.read_text().strip() for it in tmp_path.rglob(volumes.IMAGES)}

    monkeypatch.setattr(docker, "request", request)
    monkeypatch.setattr(volumes, "START_SECONDS", 0)
    program("sync", "")
    plain, stored = tmp_path / "s_data", tmp_path / "store/live/s_data"
    stored.parent.mkdir(parents=True)
    write(plain, **{"_data/rows": "", volumes.IMAGES: "first"})
    beside = {"cloudlet.origin": "5-9", "cloudlet.restored": "x", "cloudlet.set-aside/1-2/a": "old"}
    write(plain, **beside)
    own = volumes.DockerVolumes(settings(), tmp_path, store(8))
    run(own.seal("s_data"))
    assert records() == {stored: "first"}
    # As in a snapshot from the middle of a restore.
    (stored / volumes.DATA).rename(stored / volumes.NEW)
    write(stored, **{volumes.NEW_IMAGES: "second"})
    run(own.seal("s_data"))
    run(own.set_aside("live", "s_data"))
    run(own.unseal("s_data"))
    (aside,) = tmp_path.glob("s_data.moved-*")
    assert records()[aside] == records()[plain] == "second"
    for folder in (aside, plain):
        assert {it: (folder / it).read_text().strip() for it in beside} == beside


@pytest.mark.integration
def test_only_a_program_that_works_counts_as_progress():
    for words, progresses in (
        (["sleep", "30"], False),
        (["sh", "-c", "while :; do :; done"], True),
    ):
        commands = Commands()
        process = commands.start(*words)
        # Both need the processor to start.
        while not progresses and "(sleep) S" not in Path(f"/proc/{process.pid}/stat").read_text():
            time.sleep(0.01)
        before, end = commands.progress(), time.monotonic() + (30 if progresses else 0.2)
        while commands.progress() == before and time.monotonic() < end:
            time.sleep(0.02)
        assert (commands.progress() > before) == progresses
        with pytest.raises(ProcessError, match="no answer"):
            commands.finish(process, 0)


@pytest.mark.integration
def test_a_transfer_that_stalls_is_ended_and_a_slow_one_is_not():
    commands = Commands()
    with pytest.raises(ProcessError, match="no answer"):
        commands.finish(commands.start("sleep", "60"), 0.2, unless_busy=True)
    # Its output waits until the end.
    busy = "import time\nwhile time.process_time() < 0.3: pass\nprint('done')"
    process = commands.start(sys.executable, "-S", "-c", busy)
    assert commands.finish(process, 20, unless_busy=True) == "done\n"


@pytest.fixture
def fence(program, monkeypatch):
    inspected = {"NetworkSettings": {"SandboxKey": "/run/netns/1"}}
    monkeypatch.setattr(docker, "request", lambda *_: inspected)
    program("nsenter", 'shift; "$@"')
    return nftables.NftablesFence(settings())


@pytest.mark.integration
def test_the_fence_ends_with_the_lease_by_the_wall_clock(fence, program, tmp_path):
    program("nft", f'echo "$1" >{tmp_path}/rules')
    before = time.time()
    run(fence.move(["task"], nftables.uptime() + 80))
    end = int((tmp_path / "rules").read_text().split()[-2])
    assert before + 78 < end <= time.time() + 81


@pytest.mark.integration
def test_a_fence_that_the_kernel_refuses_is_an_error_until_it_works_again(fence, program):
    program("nft", "echo 'Error: Not supported' >&2; exit 1")
    with pytest.raises(FailoverError, match=r"a cannot fence the containers of s.*Not supported"):
        run(fence.check())
    with pytest.raises(FailoverError, match="Not supported"):
        run(fence.move(["task"], 80))
    program("nft", "")
    run(fence.move(["task"], 80))


def test_the_label_leaves_the_old_home_before_it_reaches_the_new_one(monkeypatch):
    def node(name, state="ready", **labels):
        spec = {"Labels": {"cloudlet.phone": name[0], **labels}, "Availability": "active"}
        return {"ID": name, "Version": {"Index": 1}, "Status": {"State": state}, "Spec": spec}

    nodes = [node("a"), node("a-old", "down"), node("b", **{"cloudlet.volume.s_data": "true"})]
    posted = []

    def request(method, path, body=None, **_):
        return (
            nodes if method == "GET" else posted.append((path.split("/")[2], len(body["Labels"])))
        )

    monkeypatch.setattr(docker, "request", request)
    swarm = docker.DockerSwarm(settings())
    run(swarm.label("a"))
    assert posted[:2] == [("b", 1), ("a", 2)]
    assert run(swarm.nodes()) == {"a": "ready/active", "b": "ready/active"}


@pytest.mark.integration
def test_extended_attributes_go_into_the_store_and_out_of_it(store, program, tmp_path, monkeypatch):
    def attributes(volume):
        return [os.getxattr(volume / name, "user.tag") for name in names]

    monkeypatch.setattr(docker, "request", lambda *_, **__: [])
    monkeypatch.setattr(volumes, "START_SECONDS", 0)
    program("sync", "")
    # As BusyBox's does, this cp drops them.
    program("cp", 'exec /bin/cp -R "$2" "$3"')
    plain, stored = tmp_path / "s_data", tmp_path / "store/live/s_data"
    stored.parent.mkdir(parents=True)
    write(plain, **{"_data/folder/rows": ""})
    (plain / "_data/broken").symlink_to("nowhere")
    names = ["_data", "_data/folder", "_data/folder/rows"]
    for name in names:
        os.setxattr(plain / name, "user.tag", name.encode())
    before, own = attributes(plain), volumes.DockerVolumes(settings(), tmp_path, store(8))
    run(own.seal("s_data"))
    assert attributes(stored) == before
    run(own.unseal("s_data"))
    assert attributes(plain) == before
