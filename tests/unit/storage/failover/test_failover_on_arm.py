"""The failover program on 32-bit ARM, with a store above 4 GB and times after January 2038.

btrfs, nft and Docker are stand-ins, because user-mode emulation has no ARM kernel.
"""

import base64
import io
import os
import subprocess
import tarfile
import tempfile
from pathlib import Path

import pytest

from components.remote.shell import parse_facts
from components.storage.failover import failover_package
from tests.support.arm_emulation import ArmPhone, command
from tests.support.fake_phone import wait_for

pytestmark = [pytest.mark.slow, pytest.mark.integration]

MB = 2**20
STORE_MB = 5 * 1024
IN_2040 = 2_210_000_000
IMAGE = "var/lib/docker/cloudlet-failover/s.btrfs"
PREAMBLE = f"""
import asyncio, sys, time
from pathlib import Path
from failover.linux import btrfs, docker, files, nftables
assert sys.maxsize == 2**31 - 1
time.time = lambda: {IN_2040}.0
(settings,) = files.protected_stacks()
store = btrfs.BtrfsStore(settings, Path("{IMAGE}"), Path("run/cloudlet-failover/s"))
"""


@pytest.fixture
def phone():
    """A phone with the program as `up` sends it, but with all paths in the phone's folder."""
    # The path of a Unix socket must be short.
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        phone = ArmPhone(Path(folder))
        with tarfile.open(fileobj=io.BytesIO(base64.b64decode(failover_package.archive()))) as tar:
            for member in filter(tarfile.TarInfo.isfile, tar):
                source = tar.extractfile(member).read().decode().replace("/var/run/", "/run/")
                phone.write(f"failover/{member.name}", phone.text(source))
        for name in ("btrfs", "losetup", "mount", "nft", "nsenter", "ssh"):
            phone.program(name, "")
        place = "var/lib/cloudlet-failover"
        phone.write(f"{place}/settings", "PHONE=a TICK=10 MANAGERS=a\n")
        phone.write(f"{place}/stacks/s/settings", f"VOLUMES=s_v SIZE={STORE_MB} FITTING='a b'\n")
        phone.write("run/cloudlet-failover/s/store/pins/latest", "snapshot\n")
        os.utime(phone.root / "run/cloudlet-failover/s/store/pins/latest", (IN_2040 - 60,) * 2)
        yield phone


def start_python(phone, *arguments):
    return subprocess.Popen(
        [*command("python3"), "-S", *arguments],
        cwd=phone.root,
        env={"PATH": f"{phone.place_of('')}:{phone.applets}"},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
    )


def python(phone, *arguments):
    with start_python(phone, *arguments) as process:
        output, _ = process.communicate()
    assert process.returncode == 0, output
    return output


def test_the_daemon_answers_a_request_with_a_time_after_2038(phone):
    with start_python(phone, "-m", "failover", "loop") as daemon:
        try:
            socket = phone.root / "run/cloudlet-failover/.daemon.socket"
            while not wait_for(socket.exists):
                assert daemon.poll() is None, daemon.stdout.read()
            report = parse_facts(python(phone, "-m", "failover", "on", "s", "report"))
        finally:
            daemon.terminate()
    assert report["looping"] == "yes"
    assert "Traceback" not in phone.read("run/cloudlet-failover/s/tick.log")


@pytest.mark.parametrize("megabytes", [STORE_MB - 5, 2 * STORE_MB], ids=["grows", "is trimmed"])
def test_a_store_above_4_gb_gets_its_exact_size(phone, megabytes):
    phone.write(IMAGE, "")
    os.truncate(phone.root / IMAGE, megabytes * MB)
    phone.program("btrfs", f"echo 'devid    1 size {min(megabytes, STORE_MB) * MB} used 1'")
    python(phone, "-c", f"{PREAMBLE}store._mount = lambda: ['loop']\nasyncio.run(store.make())")
    assert (phone.root / IMAGE).stat().st_size == STORE_MB * MB


def test_the_age_of_a_snapshot_and_the_end_of_a_lease_are_right_after_2038(phone):
    script = """
nftables.uptime = lambda: 500.0
docker.request = lambda *_: {"NetworkSettings": {"SandboxKey": "netns"}}
asyncio.run(nftables.NftablesFence(settings).move(["task"], 580.0))
print(store.pin_age("latest"))
"""
    phone.program("nsenter", 'echo "$3" >"$STATE/rules"')
    assert python(phone, "-c", PREAMBLE + script) == "60.0\n"
    assert f"meta time < {IN_2040 + 80} accept" in (phone.state / "rules").read_text()
