"""Files go into a volume that a service only reads, and come out again."""

import base64
import os
import re
import shlex
import subprocess
import time
from pathlib import Path

import pytest
import yaml

from bench import network
from cloudlet.simulator.docker import DockerCli
from components.remote import shell
from components.storage.files import on_phone
from tests.support.file_trees import NAMES, awkward, facts, write
from tests.support.lab.harness import NAME, ROOT, LabNames, wait_for
from tests.support.lab.versioned_app import kill_session
from tests.support.lab.volume_data import VOLUMES

pytestmark = pytest.mark.slow

PHONE = "phone-1"
USER = "1234:5678"
MEGABYTES = os.environ.get("CLOUDLET_CP_MEGABYTES", "")
MBIT = float(os.environ.get("CLOUDLET_CP_MBIT", "0"))
FILES = 5000
PLAYER = {
    "image": "busybox:1",
    "command": ["sleep", "86400"],
    "user": USER,
    "init": True,
    "volumes": ["music:/music:ro"],
}


@pytest.fixture(scope="class")
def player(lab, own_stack):
    """The name of the service."""
    own_stack.write(yaml.safe_dump({"services": {"player": PLAYER}, "volumes": {"music": {}}}))
    lab.up().ok()
    return f"{own_stack.name}_player"


@pytest.fixture(scope="class")
def music(own_stack, player):
    """The name of its volume."""
    return f"{own_stack.name}_music"


def on_disk(volume):
    return f"{VOLUMES}/{volume}/_data"


def cp(lab, *words):
    return lab.operations("cp", *map(str, words))


def container(lab, service):
    return lab.on(PHONE, f"docker ps -q --filter name={service}").strip()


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


class TestCp:
    def test_a_service_that_is_not_root_reads_what_was_copied_into_its_read_only_mount(
        self, lab, player, music, tmp_path
    ):
        here = awkward(tmp_path / "here")
        (here / "outside").symlink_to("/etc")
        assert "- outside -> /etc" in cp(lab, here, f"{music}:/").ok().output
        owners = lab.on(PHONE, f"find {on_disk(music)} -mindepth 1 -exec stat -c %u:%g {{}} +")
        assert set(owners.split()) == {USER}
        # Only its owner may read this file.
        read = shlex.join(["docker", "exec", container(lab, player), "cat", f"/music/{NAMES[1]}"])
        assert lab.on(PHONE, f"{read} | sha256sum").split()[0] == facts(here)[NAMES[1]][0]
        assert "copied 0 files" in cp(lab, here, f"{music}:/").ok().output
        cp(lab, f"{music}:/", tmp_path / "back").ok()
        assert facts(tmp_path / "back") == facts(here)

    def test_a_stopped_services_file_is_replaced_only_after_a_yes(
        self, lab, player, music, tmp_path
    ):
        lab.on(PHONE, f"docker service scale --detach {player}=0")
        assert wait_for(lambda: not container(lab, player), 30)
        write(tmp_path, {"first": b"old", "second": b"newer"})
        target, file = f"{music}:/lists/today", f"{on_disk(music)}/lists/today"
        cp(lab, tmp_path / "first", target).ok()
        refused = cp(lab, tmp_path / "second", target)
        assert refused.status == 1, refused.output
        assert "- lists/today" in refused.output
        assert lab.on(PHONE, f"cat {file}") == "old"
        cp(lab, tmp_path / "second", target, "--yes").ok()
        assert lab.on(PHONE, f"cat {file}") == "newer"
        assert lab.on(PHONE, f"stat -c %u:%g {file}").strip() == USER
        assert "cloudlet.part" not in lab.on(PHONE, f"ls {on_disk(music)}/..")

    def test_a_link_that_takes_a_folders_place_during_a_copy_gives_no_file_of_the_phone(
        self, lab, music
    ):
        """The phone gets the name that the folder's file had when cloudlet listed the volume."""
        names = base64.b64encode(b"./album/song\0").decode()
        script, album = shell.script(on_phone.SCRIPT, {"NAMES": names}), f"{on_disk(music)}/album"
        get = shlex.join(["sh", "-c", script, "sh", "get", on_disk(music)]) + " 2>&1 || true"
        lab.on(PHONE, f"mkdir {album} && echo la-la-la >{album}/song")
        assert "la-la-la" in lab.on(PHONE, get)
        lab.on(PHONE, f"mv {album} /tmp/album && ln -s /tmp/album {album}")
        refused = lab.on(PHONE, get)
        lab.on(PHONE, "rm -r /tmp/album")
        assert "la-la-la" not in refused
        assert "a file changed" in refused

    @pytest.mark.skipif(not MEGABYTES, reason="CLOUDLET_CP_MEGABYTES is not set")
    def test_many_files_go_in_and_come_out_with_equal_checksums(self, lab, music, tmp_path):
        here, back = awkward(tmp_path / "here"), tmp_path / "back"
        size = int(MEGABYTES) * 1_000_000 // FILES
        for number in range(FILES):
            write(here, {f"Künstler {number // 20}/Stück {number}": os.urandom(size)})
        wanted, plain, many = facts(here), f"{on_disk(music)}/plain", f"{music}:/many"
        network.limit(DockerCli(), LabNames(name=NAME), 1, network.Speeds(wifi=MBIT))
        try:
            lab.on(PHONE, f"mkdir {plain}")
            back.mkdir()
            pack = f"tar -C {shlex.quote(str(here))} -cf - ."
            tar_in = by_hand(lab, f"{pack} | {{ssh}}", f"tar -C {plain} -xf -")
            unpack = f"tar -C {shlex.quote(str(back))} -xf -"
            tar_out = by_hand(lab, f"{{ssh}} | {unpack}", f"tar -C {plain} -cf - .")
            lab.on(PHONE, f"rm -r {plain}")
            subprocess.run(["rm", "-r", back], check=True)
            print(f"\n{MEGABYTES} MB in {FILES} files")
            print(f"in: {measured(lab, here, many)}; tar | ssh: {tar_in:.1f} s")
            print(f"out: {measured(lab, many, back)}; ssh | tar: {tar_out:.1f} s")
            print(f"nothing to copy: {measured(lab, here, many)}")
            assert facts(back) == wanted
        finally:
            subprocess.run(["rm", "-rf", here, back], check=True)
            lab.on(PHONE, f"rm -rf {on_disk(music)}/many")
            if MBIT:
                # A restart gives the phone a new network device, without the limit.
                lab.lab("stop", PHONE).ok()
                lab.lab("start", PHONE).ok()


class TestAnInterruptedOverwrite:
    """The service writes to its volume. Each of the large files is a batch of its own."""

    @pytest.fixture(scope="class")
    @classmethod
    def volume(cls, lab, own_stack):
        store = PLAYER | {"volumes": ["data:/data"]}
        own_stack.write(yaml.safe_dump({"services": {"db": store}, "volumes": {"data": {}}}))
        lab.up().ok()
        name = f"{own_stack.name}_data"
        lab.on(PHONE, f"cd {on_disk(name)} && for it in a b c d; do printf old >$it; done")
        return name

    def seen(self, lab, own_stack):
        """The first bytes of each file, as the service reads them."""
        assert wait_for(lambda: container(lab, f"{own_stack.name}_db"), 60)
        read = "sh -c 'for it in /data/*; do head -c 3 $it; echo; done'"
        return lab.on(PHONE, f"docker exec {container(lab, f'{own_stack.name}_db')} {read}").split()

    def test_up_starts_the_service_on_the_old_files_and_the_same_command_replaces_all(
        self, lab, own_stack, volume, tmp_path
    ):
        write(tmp_path / "new", dict.fromkeys("abcd", b"new".ljust(70 << 20)))
        words = (tmp_path / "new", f"{volume}:/", "--yes")
        arrived = f"find {VOLUMES}/{volume} -name b -size +1k 2>/dev/null || true"
        with lab.start(lab.command("cp", *map(str, words))) as process:
            while not lab.on(PHONE, arrived):
                assert process.poll() is None, process.stdout.read()
            kill_session(process.pid)
        lab.up().ok()
        assert self.seen(lab, own_stack) == ["old"] * 4
        cp(lab, *words).ok()
        assert self.seen(lab, own_stack) == ["new"] * 4
        assert "cloudlet.part" not in lab.on(PHONE, f"ls {VOLUMES}/{volume}")

    def test_no_container_starts_on_files_that_a_power_cut_has_left_half_replaced(
        self, lab, own_stack, volume
    ):
        lab.on(
            PHONE,
            f"cd {VOLUMES}/{volume} && mv _data cloudlet.new && mkdir cloudlet.new.changes && "
            "for it in a b c d; do printf end >cloudlet.new.changes/$it; done && "
            "mv cloudlet.new.changes/a cloudlet.new",
        )
        image = f"$(docker inspect -f {{{{.Image}}}} {container(lab, f'{own_stack.name}_db')})"
        run = f"docker run --rm --mount source={volume},target=/data {image} true 2>&1 || echo no"
        assert lab.on(PHONE, run).split()[-1:] == ["no"]
        lab.operations("volumes").ok()
        assert lab.on(PHONE, f"cd {on_disk(volume)} && cat a b c d") == "end" * 4
