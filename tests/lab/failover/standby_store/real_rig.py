"""Runs on a simulated phone, beside the failover package and ``contract.py``: reads operations as
JSON, performs them on real btrfs and Docker, and prints what it saw."""

import asyncio
import fcntl
import json
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

import contract
from failover.interfaces import FailoverError
from failover.linux import volumes
from failover.linux.btrfs import BtrfsStore
from failover.state import StackSettings, Timers

ROOT = Path("/var/lib/docker")
VOLUME = ROOT / "volumes" / contract.VOLUME
LOOP_SET_STATUS64, LOOP_GET_STATUS64, SIZE_LIMIT_AT = 0x4C04, 0x4C05, 32
# No task starts here.
volumes.START_SECONDS = 0


def shell(line):
    subprocess.run(["sh", "-c", line], check=False, capture_output=True)


def store_of(stack, megabytes=32):
    names = {"volumes": [contract.VOLUME], "fitting": [], "managers": []}
    settings = StackSettings(
        phone="a", stack=stack, megabytes=megabytes, timers=Timers(10), **names
    )
    run = Path("/run/cloudlet-failover", stack)
    run.mkdir(parents=True, exist_ok=True)
    return settings, BtrfsStore(settings, ROOT / "cloudlet-failover" / f"{stack}.btrfs", run)


def numbers(folder):
    return sorted(int(it.name) for it in folder.iterdir()) if folder.is_dir() else None


def unmount_without_writing(store):
    """The loop device takes no more writes, so btrfs loses all that it has not written."""
    device = subprocess.check_output(["findmnt", "-no", "SOURCE", store.path], text=True)
    with Path(device.strip()).open("rb") as file:
        status = bytearray(232)
        fcntl.ioctl(file, LOOP_GET_STATUS64, status)
        struct.pack_into("Q", status, SIZE_LIMIT_AT, 4096)
        fcntl.ioctl(file, LOOP_SET_STATUS64, status)
    subprocess.run(["umount", store.path], check=True)


class RealRig:
    error = FailoverError

    def __init__(self):
        settings, self.store = store_of("app")
        self.standby = store_of("standby")[1]
        self.volumes = volumes.DockerVolumes(settings, ROOT / "volumes", self.store)

    async def write(self, number):
        shell(f"docker volume create {contract.VOLUME}")
        try:
            (VOLUME / "_data" / str(number)).write_text("precious")
        except OSError:
            raise FailoverError from None

    async def send(self, snapshot, parent, *, is_cut=False):
        sender = self.store.start_send(snapshot, parent)
        data = sender.stdout.buffer.read()
        self.store.commands.finish(sender)
        with tempfile.TemporaryFile() as stream:
            # The last ten bytes say that the stream is complete.
            stream.write(data[:-12] if is_cut else data)
            stream.seek(0)
            await self.standby.receive(snapshot, stream.fileno())

    async def sync(self):
        shell(f"sync -f {self.store.path}; sync -f {self.standby.path}")

    async def cut_power(self):
        for store in (self.store, self.standby):
            unmount_without_writing(store)
            assert await store.mount()

    def is_sealed(self):
        return (VOLUME / "_data").is_symlink()

    def writes_in(self, store, name):
        return numbers(store.folder(name) / contract.VOLUME / "_data")

    def volume(self):
        file, writes = VOLUME / "cloudlet.generation", numbers(VOLUME / "_data")
        return None if writes is None else [int(file.read_text()) if file.exists() else 0, writes]

    def set_aside(self):
        return [numbers(folder) for folder in VOLUME.parent.glob("*.moved-*/_data")]

    async def remove(self):
        await self.volumes.close()
        await self.store.remove()
        await self.standby.remove()
        shell("docker volume ls -q | xargs -r docker volume rm")


async def main():
    if sys.argv[1] == "make":
        await store_of(sys.argv[2], int(sys.argv[3]))[1].make()
        return
    rig = RealRig()
    try:
        print(json.dumps(await contract.perform(rig, *json.loads(sys.argv[1]))))
    finally:
        await rig.remove()


if __name__ == "__main__":
    asyncio.run(main())
