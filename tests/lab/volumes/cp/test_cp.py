"""Files go into a volume that a service only reads, and come out again."""

import base64
import os
import re
import shlex
import subprocess
import time
from pathlib import Path

import pytest
from file_trees import NAMES, awkward, facts, write

from bench import network
from cloudlet.operations.files import on_phone
from cloudlet.simulator.docker import DockerCli
from components.remote import shell
from tests.lab.support import volume_data
from tests.lab.support.harness import NAME, ROOT, LabNames, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
USER = "1234:5678"
MUSIC = f"{volume_data.VOLUMES}/app_music/_data"
MEGABYTES = os.environ.get("CLOUDLET_CP_MEGABYTES", "")
MBIT = float(os.environ.get("CLOUDLET_CP_MBIT", "0"))
FILES = 5000
PLAYER = {
    "image": "busybox:1",
    "command": ["sleep", "86400"],
    "user": USER,
    "stop_grace_period": "1s",
    "volumes": ["music:/music:ro"],
}


@pytest.fixture(scope="module")
def player(lab):
    volume_data.configure(lab, {"player": PLAYER}, {PHONE: "manager"})
    lab.up().ok()
    return lab


def cp(lab, *words):
    return lab.operations("cp", *map(str, words))


def container(lab):
    return lab.on(PHONE, "docker ps -q --filter name=app_player").strip()


def test_a_service_that_is_not_root_reads_what_was_copied_into_its_read_only_mount(
    player, tmp_path
):
    here = awkward(tmp_path / "here")
    (here / "outside").symlink_to("/etc")
    assert "- outside: its link to /etc" in cp(player, here, "app_music:/").ok().output
    (here / "outside").unlink()
    owners = player.on(PHONE, f"find {MUSIC} -mindepth 1 -exec stat -c %u:%g {{}} +")
    assert set(owners.split()) == {USER}
    # Only its owner may read this file.
    read = shlex.join(["docker", "exec", container(player), "cat", f"/music/{NAMES[1]}"])
    assert player.on(PHONE, f"{read} | sha256sum").split()[0] == facts(here)[NAMES[1]][0]
    assert "copied 0 files" in cp(player, here, "app_music:/").ok().output
    assert "in use by app_player" in cp(player, "app_music:/", tmp_path / "back").ok().output
    assert facts(tmp_path / "back") == facts(here)


def test_a_stopped_services_file_is_replaced_only_after_a_yes(player, tmp_path):
    player.on(PHONE, "docker service scale --detach app_player=0")
    assert wait_for(lambda: not container(player), 30)
    write(tmp_path, {"first": b"old", "second": b"newer"})
    cp(player, tmp_path / "first", "app_music:/lists/today").ok()
    refused = cp(player, tmp_path / "second", "app_music:/lists/today")
    assert refused.status == 1, refused.output
    assert "- lists/today" in refused.output
    assert player.on(PHONE, f"cat {MUSIC}/lists/today") == "old"
    cp(player, tmp_path / "second", "app_music:/lists/today", "--yes").ok()
    assert player.on(PHONE, f"cat {MUSIC}/lists/today") == "newer"
    assert player.on(PHONE, f"stat -c %u:%g {MUSIC}/lists/today").strip() == USER
    assert "cloudlet.part" not in player.on(PHONE, f"ls {MUSIC}/..")


def test_a_misspelt_volume_gets_the_right_name(player, tmp_path):
    refused = cp(player, tmp_path, "app_musik:/")
    assert refused.status == 1, refused.output
    assert "did you mean app_music?" in refused.output


def test_a_link_that_takes_a_folders_place_during_a_copy_gives_no_file_of_the_phone(player):
    """The phone gets the name that the folder's file had when cloudlet listed the volume."""
    script = shell.script(on_phone.SCRIPT, {"NAMES": base64.b64encode(b"./album/song\0").decode()})
    get = shlex.join(["sh", "-c", script, "sh", "get", MUSIC]) + " 2>&1 || true"
    player.on(PHONE, f"mkdir {MUSIC}/album && echo la-la-la >{MUSIC}/album/song")
    assert "la-la-la" in player.on(PHONE, get)
    player.on(PHONE, f"mv {MUSIC}/album /tmp/album && ln -s /tmp/album {MUSIC}/album")
    refused = player.on(PHONE, get)
    assert "la-la-la" not in refused
    assert "a file changed" in refused


def by_hand(lab, line, remote):
    """The seconds of a shell line in which {ssh} runs ``remote`` as root on the phone."""
    address, login = lab.value("phones")[PHONE]["ssh"], lab.value("ssh")
    ssh = [
        *("ssh", "-F", "/dev/null", "-i", str(ROOT / login["privateKeyFile"])),
        *("-o", "BatchMode=yes", "-o", "IdentitiesOnly=yes", "-o", "LogLevel=ERROR"),
        *("-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null"),
        *("-p", str(address["port"]), f"{login['user']}@{address['host']}", f"sudo -n {remote}"),
    ]
    command = ["bash", "-o", "pipefail", "-c", line.replace("{ssh}", shlex.join(ssh))]
    started = time.monotonic()
    subprocess.run(command, stdin=subprocess.DEVNULL, check=True, timeout=lab.seconds)
    return time.monotonic() - started


def measured(lab, *words):
    """The time and the peak memory of the command. getrusage would also count its child Pulumi."""
    command, started, peak = lab.command("cp", *map(str, words)), time.monotonic(), 0
    with subprocess.Popen(command, cwd=ROOT, env=lab.environment, stdin=subprocess.DEVNULL) as run:
        while run.poll() is None and time.monotonic() - started < lab.seconds:
            status = Path(f"/proc/{run.pid}/status").read_text()
            if found := re.search(r"VmHWM:\s*(\d+)", status):
                peak = int(found[1])
            time.sleep(0.05)
        run.kill()
    assert run.returncode == 0
    return f"{time.monotonic() - started:.1f} s, at most {peak // 1024} MB of memory"


@pytest.mark.skipif(not MEGABYTES, reason="CLOUDLET_CP_MEGABYTES is not set")
def test_many_files_go_in_and_come_out_with_equal_checksums(player, tmp_path):
    here, back = awkward(tmp_path / "here"), tmp_path / "back"
    size = int(MEGABYTES) * 1_000_000 // FILES
    for number in range(FILES):
        write(here, {f"Künstler {number // 20}/Stück {number}": os.urandom(size)})
    wanted, plain = facts(here), f"{MUSIC}/plain"
    network.limit(DockerCli(), LabNames(name=NAME), 1, network.Speeds(wifi=MBIT))
    try:
        player.on(PHONE, f"mkdir {plain}")
        back.mkdir()
        pack = f"tar -C {shlex.quote(str(here))} -cf - ."
        tar_in = by_hand(player, f"{pack} | {{ssh}}", f"tar -C {plain} -xf -")
        unpack = f"tar -C {shlex.quote(str(back))} -xf -"
        tar_out = by_hand(player, f"{{ssh}} | {unpack}", f"tar -C {plain} -cf - .")
        player.on(PHONE, f"rm -r {plain}")
        subprocess.run(["rm", "-r", back], check=True)
        print(f"\n{MEGABYTES} MB in {FILES} files")
        print(f"in: {measured(player, here, 'app_music:/many')}; tar | ssh: {tar_in:.1f} s")
        print(f"out: {measured(player, 'app_music:/many', back)}; ssh | tar: {tar_out:.1f} s")
        print(f"nothing to copy: {measured(player, here, 'app_music:/many')}")
        assert facts(back) == wanted
    finally:
        subprocess.run(["rm", "-rf", here, back], check=True)
