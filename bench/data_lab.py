"""The lab of `python -m bench data`: a web server with a volume, a database that is being
written, and a watch on the server's pauses."""

import http.client
import itertools
import os
import shlex
import shutil
import sys
import tempfile
import threading
import time
from collections.abc import Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from bench import network
from bench.cluster import UP, Cluster
from bench.measure import Measured
from cloudlet.operations.phones.ssh_command import ssh_command
from cloudlet.operations.prompts import PASSPHRASE
from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images.catalogue import IMAGES
from components.remote.parallel import in_background

STACK, VOLUME = "data", "data_files"
HOME, OTHER = "phone-1", "phone-2"
FILES = f"/var/lib/docker/volumes/{VOLUME}/_data"
_ROWS = f"/var/lib/docker/volumes/{STACK}_rows/_data"
_IMAGE = "docker.io/library/busybox:1"
_DATABASE_IMAGE = "docker.io/library/postgres:14-alpine"
# pgbench's tables take 15 MB for each unit of its scale.
_MB_PER_SCALE = 15
_DATABASE = """(
    until pg_isready -q -h 127.0.0.1; do sleep 0.2; done
    [ -e "$$PGDATA/filled" ] || {{ pgbench -U postgres -iqs {scale} && touch "$$PGDATA/filled"; }}
    exec pgbench -U postgres --no-vacuum --time 86400 --rate {rate}
) & exec docker-entrypoint.sh postgres"""
_FILLING_SECONDS = 600
_PORT = 8000
_POLL_SECONDS = 0.1


@dataclass(frozen=True, kw_only=True)
class Timed:
    """A command's measurement, and the longest time for which the service gave no answer, and the
    most further disk that the phones and the computer used together."""

    measured: Measured
    pause: float
    disk_mb: float = 0


@dataclass(frozen=True, kw_only=True)
class Database:
    """A PostgreSQL beside the files, which commits ``rate`` transactions a second."""

    megabytes: int
    rate: int


class DataLab:
    """A swarm of ``phones``, whose first one has the service. ``folder`` is for local files."""

    def __init__(self, cluster: Cluster, phones: int, folder: Path, database: Database) -> None:
        self.folder, self.phones, self._database = folder, phones, database
        self.backup: object = False
        self._cluster, self._image = cluster, _IMAGE
        self._versions = itertools.count(1)
        cluster.bare(phones)
        images = [image for image in IMAGES if image.reference == _DATABASE_IMAGE]
        registry.fill(LocalDaemon(log=print).ensure(), cluster.names, print, images)
        self.configure()
        # `make` also compiles the modules, which each later command would otherwise do itself.
        cluster.run(UP)
        self._hosts = {
            phone.name: cluster.host(phone.name) for phone in cluster.names.phones(phones)
        }
        if phones > 1:
            self.run(cloudlet("move", VOLUME, HOME))
        waiting = f"until [ -e {_ROWS}/filled ]; do sleep 1; done"
        self.on(HOME, f"timeout {_FILLING_SECONDS} sh -c '{waiting}'")

    def limit(self, speeds: network.Speeds) -> None:
        network.limit(LocalDaemon(log=print).ensure(), self._cluster.names, self.phones, speeds)

    def configure(self, *, mirror: Path | None = None) -> None:
        """Writes the lab's files for the next `up`. A second stack mounts the folder ``mirror``."""
        server = {"init": True, "command": "httpd -f -h /etc"}
        web = server | {
            "image": self._image,
            "volumes": ["files:/data"],
            # A published port would keep the service on the first phone.
            "network_mode": "host",
            "command": f"httpd -f -p {_PORT} -h /etc",
        }
        scale = max(1, self._database.megabytes // _MB_PER_SCALE)
        database = {
            "image": _DATABASE_IMAGE,
            "entrypoint": ["sh", "-c", _DATABASE.format(scale=scale, rate=self._database.rate)],
            "environment": {"POSTGRES_PASSWORD": "bench", "PGDATABASE": "postgres"},
            # With the files, it moves wherever they do.
            "volumes": ["rows:/var/lib/postgresql/data", "files:/files:ro"],
        }
        services, volumes = {"web": web, "db": database}, {"files": {}, "rows": {}}
        stacks = {STACK: {"compose": self._write("data.yml", services, volumes=volumes)}}
        if mirror:
            site = server | {"image": _IMAGE, "volumes": [f"./{mirror.name}:/www"]}
            stacks["site"] = {"compose": self._write("compose.yaml", {"web": site})}
        values = yaml.safe_load(self._cluster.config.read_text())
        values["config"] |= {
            "cloudlet:stacks": stacks,
            "cloudlet:backup": self.backup,
            "cloudlet:lock": str(self.folder / "lock.yml"),
        }
        self._cluster.config.write_text(yaml.safe_dump(values, sort_keys=False))

    def _write(self, name: str, services: dict[str, Any], **more: object) -> str:
        (self.folder / name).write_text(yaml.safe_dump({"services": services, **more}))
        return str(self.folder / name)

    def publish_version(self) -> None:
        """Pushes a new version of the service's image, which the next `up` installs."""
        docker, lab = LocalDaemon(log=print).ensure(), self._cluster.names
        version = next(self._versions)
        self._image = f"docker.io/library/bench-data:{version}"
        if registry.missing(lab, [self._image]):
            base = f"{lab.push_host}/{registry.mirror_name(_IMAGE)}"
            tag = f"cloudlet-bench/data:{version}"
            with tempfile.TemporaryDirectory() as folder:
                Path(folder, "Dockerfile").write_text(f"FROM {base}\nLABEL version={version}\n")
                docker.build(tag, folder, lambda _: None, what=self._image)
            registry.put(docker, lab, {self._image: tag}, lambda _: None)
            docker.run("rmi", tag)
        self.configure()

    def ssh(self, phone: str, script: str) -> str:
        """Returns a shell's line that runs ``script`` on a phone, as root."""
        command = ["sudo", "-n", "sh", "-ec", script]
        return shlex.join(ssh_command(self._hosts[phone], command, terminal=False))

    def on(self, phone: str, script: str) -> None:
        self.run(shell(self.ssh(phone, script)))

    def run(self, words: Sequence[str]) -> Measured:
        return self._cluster.command(words)

    def timed(self, words: Sequence[str]) -> Timed:
        # Otherwise a command's own `sync` would also write what the commands before it have left.
        os.sync()
        ended = threading.Event()
        pause = in_background(lambda: self._longest_pause(ended))
        disk = in_background(lambda: self._most_further_disk(ended))
        try:
            measured = self.run(words)
        finally:
            ended.set()
        return Timed(measured=measured, pause=pause(), disk_mb=disk() / 1e6)

    def _most_further_disk(self, ended: threading.Event) -> int:
        """Simulated phones have their disks on the computer's."""
        before = most = shutil.disk_usage(self.folder).used
        while not ended.wait(_POLL_SECONDS):
            most = max(most, shutil.disk_usage(self.folder).used)
        return most - before

    def _longest_pause(self, ended: threading.Event) -> float:
        addresses = [phone.address for phone in self._cluster.names.phones(self.phones)]
        longest, last = 0.0, time.monotonic()
        while not ended.wait(_POLL_SECONDS):
            if any(map(_answers, addresses)):
                last = time.monotonic()
            longest = max(longest, time.monotonic() - last)
        return longest


def cloudlet(*words: str | Path) -> list[str]:
    """Returns a command of cloudlet that asks nothing."""
    program = [sys.executable, "-m", "cloudlet"]
    return ["env", f"{PASSPHRASE}=bench", *program, *map(str, words), "--yes"]


def shell(line: str) -> list[str]:
    """Returns a command that fails if any part of the pipeline ``line`` does."""
    return ["bash", "-o", "pipefail", "-c", line]


def _answers(address: str) -> bool:
    # A slow wifi queues packets for 100 ms in each direction.
    page = http.client.HTTPConnection(address, _PORT, timeout=0.5)
    with suppress(OSError, http.client.HTTPException), closing(page):
        page.request("HEAD", "/")
        page.getresponse()
        return True
    return False
