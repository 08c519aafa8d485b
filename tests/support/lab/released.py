"""An older release at work: its own code, on today's simulated phones and with its own state.

``python -m tests.support.lab.released`` records in :data:`RECORDED` what it writes of a lab.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import patch

import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images.catalogue import HERE, PORTAINER_TAG, DebianImage
from cloudlet.simulator.images.needed import CADDY
from cloudlet.toolchain.launchers import is_launcher
from cloudlet.toolchain.versions import WANTED
from tests.support.lab import built_images, harness
from tests.support.lab.deployments import tiny_images
from tests.support.lab.harness import NAME, ROOT, Lab, LabNames
from tests.support.lab.small_swarm import STILL

# The first release. What it made must open in every later one.
FIRST = "a20adcd77eeb90f4b312cba74ff100f3801e6a09"
SECOND = "8c16d455ff4c453fb25875dd1077a2dd5a0e8da9"
THIRD = "be03b2a58d0dd0358262142a05bacd964a3f59f2"
FOURTH = "773a54a28e34db8055f099ce6942f90c135b6e80"
FIFTH = "8a9e9193dc2a915eb97373369de142f38630ebe4"
SIXTH = "4d57af1d96a7edab6ccc6f0b4a17c3dd13c55947"
SEVENTH = "f74ab273a849ad18d6ce61f4b091f1e1524e4c83"
EIGHTH = "c323d354c445532153fccec7a08c0cc17563c018"
NINTH = "c0df62a3701d8217aa2396238be8fcd61dfe9e82"
TENTH = "95eb24303d7a8ecc2cd58ddf2099e8b8ea3d9bc2"
ELEVENTH = "ffff8742f1226437c18ae473aa4c925139b33f8f"
TWELFTH = "a94ef4769386966b0bd2d836d7026b305cafae04"
ALL = (
    *(FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH),
    *(SEVENTH, EIGHTH, NINTH, TENTH, ELEVENTH, TWELFTH),
)
# The images of the releases' proxy and registry, by the setting that needs them.
_OWN_IMAGES = {
    "cloudlet:names": replace(CADDY, reference="docker.io/library/caddy:2.11.2-alpine"),
    "cloudlet:registry": DebianImage(
        reference="docker.io/library/registry:2", folder=HERE.parent / "registry_image"
    ),
}
# `pulumi config set` rewrites each plain value of a lab's file as text.
_NO = (False, "false")
# Both are seen from a checkout, the release's or this one.
GARDEN = Path("tests/upgrade/garden")
RECORDED = ROOT / "tests" / "upgrade" / "recorded"
KINDS = {"phone-1": "doas", "phone-2": "sudo-rs,systemd"}
# The same version in each release, so that an upgrade has no reason to restart it.
PORTAINER = {"file": "stacks/portainer.yml", "variables": {"PORTAINER_TAG": PORTAINER_TAG}}
# They protect nothing: anyone can read lab/passphrase.
SECRETS = {"GARDEN_KEY": "under-the-stone", "GARDEN_TOKEN": "two-lumps"}


def missing() -> str:
    """Why the release's code cannot be had here; empty where it can."""
    known = subprocess.run(
        ["git", "cat-file", "-e", f"{FIRST}^{{commit}}"], cwd=ROOT, capture_output=True, check=False
    )
    return "" if known.returncode == 0 else f"git's history lacks {FIRST}, as in a shallow clone"


def unpack(folder: Path, release: str = FIRST) -> Path:
    """The release's checkout in ``folder``, ready to run with this one's packages and keys."""
    packed = subprocess.run(["git", "archive", release], cwd=ROOT, capture_output=True, check=True)
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x"], input=packed.stdout, cwd=folder, check=True)
    # A lab's file names this stack by its path in today's checkout.
    (folder / STILL).parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(ROOT / STILL, folder / STILL)
    (folder / ".venv").symlink_to(ROOT / ".venv")
    _keep_plugin_versions(folder)
    _accept_todays_pulumi(folder)
    _keep_compression(folder)
    lend_pulumi(folder)
    (folder / ".cloudlet" / "labs").symlink_to(ROOT / ".cloudlet" / "labs")
    toolchain = "toolchain" if (folder / "toolchain").is_dir() else "cloudlet.toolchain"
    subprocess.run([sys.executable, "-m", toolchain, "ensure"], cwd=folder, check=True)
    return folder


def _keep_plugin_versions(folder: Path) -> None:
    """Makes the release's states name the plugin versions that it pins. A provider's SDK reads its
    version from the first metadata on ``sys.path``, which begins with the program's folder."""
    pins = (folder / "requirements.txt").read_text()
    for name, version in re.findall(r"^pulumi-(command|docker)==([\d.]+)", pins, re.MULTILINE):
        metadata = folder / f"pulumi_{name}-{version}.dist-info" / "METADATA"
        metadata.parent.mkdir()
        metadata.write_text(f"Metadata-Version: 2.1\nName: pulumi_{name}\nVersion: {version}\n")


def _accept_todays_pulumi(folder: Path) -> None:
    """Keeps the release from replacing the lent Pulumi with its own, which takes minutes."""
    (file,) = (
        *folder.glob("toolchain/versions.py"),
        *folder.glob("cloudlet/toolchain/versions.py"),
    )
    file.write_text(re.sub(r"(?m)^WANTED\b.*", f'WANTED = "{WANTED}"', file.read_text()))


def _keep_compression(folder: Path) -> None:
    """Makes the release pack mounted folders as on its own Python, whose gzip had the default
    level 9. An archive's bytes name its config."""
    for file in (folder / "components" / "compose").rglob("*.py"):
        text = file.read_text()
        file.write_text(text.replace('mode="wb", mtime=0)', 'mode="wb", compresslevel=9, mtime=0)'))


def lend_pulumi(folder: Path) -> None:
    """Gives a lab's folder this checkout's Pulumi and official plugins. Launchers of stand-ins
    name the checkout, so the folder writes its own."""
    own = ROOT / ".cloudlet"
    (folder / ".cloudlet" / "cache").mkdir(parents=True)
    for pattern in ("bin/pulumi*", "pulumi/plugins/*/pulumi-*", "cache/no-internet"):
        for file in own.glob(pattern):
            if not is_launcher(file):
                lent = folder / ".cloudlet" / file.relative_to(own)
                lent.parent.mkdir(parents=True, exist_ok=True)
                os.link(file, lent)


def _knows_safe_defaults(folder: Path) -> bool:
    """Whether the release accepts `cloudlet:backup: false` and `allowPasswords`."""
    sources = (folder / "components" / "config").rglob("*.py")
    return any("class NoBackup" in source.read_text() for source in sources)


@contextmanager
def at_work(folder: Path) -> Iterator[None]:
    """Whatever a lab runs meanwhile, it runs with the code in ``folder``. The lab's file loses the
    settings that this release would refuse."""
    run, start = Lab._run, Lab.start
    refuses = not _knows_safe_defaults(folder)

    def run_as_released(lab: Lab, *arguments: Any) -> harness.Run:
        written = yaml.safe_load(lab.config.read_text()) if lab.config.exists() else None
        if refuses and written and written["config"]["cloudlet:ssh"].pop("allowPasswords", None):
            lab.config.write_text(yaml.safe_dump(written, sort_keys=False))
        declines = refuses and written and written["config"].get("cloudlet:backup", False) in _NO
        if declines:
            written["config"].pop("cloudlet:backup", None)
            lab.config.write_text(yaml.safe_dump(written, sort_keys=False))
        if images := [
            it for key, it in _OWN_IMAGES.items() if written and key in written["config"]
        ]:
            registry.fill(LocalDaemon(log=print).ensure(), LabNames(name=NAME), print, images)
        # A release does not decode this URL.
        lab.environment["PULUMI_BACKEND_URL"] = f"file://{lab.folder}/state"
        # Its docker provider would use that context instead of the phones.
        with patch.dict(lab.environment):
            lab.environment.pop("DOCKER_CONTEXT", None)
            done = run(lab, *arguments)
        # This is the upgrade step for a lab that stays without backups.
        if declines:
            written = yaml.safe_load(lab.config.read_text())
            written["config"]["cloudlet:backup"] = False
            lab.config.write_text(yaml.safe_dump(written, sort_keys=False))
        return done

    def start_as_released(lab: Lab, *arguments: Any, **options: Any) -> Any:
        written = yaml.safe_load(lab.config.read_text())
        if refuses and written["config"].get("cloudlet:backup") in _NO:
            del written["config"]["cloudlet:backup"]
            lab.config.write_text(yaml.safe_dump(written, sort_keys=False))
        return start(lab, *arguments, **options)

    with (
        patch.object(harness, "ROOT", folder),
        patch.object(Lab, "_run", run_as_released),
        patch.object(Lab, "start", start_as_released),
    ):
        yield


def users_tasks(lab: Lab) -> list[str]:
    """The names of the running containers, except cloudlet's own, which an upgrade may restart."""
    listed = " ".join(lab.on(phone, "docker ps --format '{{.Names}}'") for phone in lab.phones)
    return sorted(name for name in listed.split() if not name.startswith("cloudlet-"))


def plant(lab: Lab, *, holder: str, phones: int, **changes: Any) -> None:
    """Writes a lab's file with the stack of :data:`GARDEN`, its images on the phone ``holder``."""
    own = {
        key.removeprefix("cloudlet:"): value
        for key, value in harness.own_configuration(phones).items()
    }
    stacks = {"garden": {"file": str(GARDEN / "garden.yml")}}
    lab.configure(**{"stacks": stacks, "registry": {"phone": holder}, **own, **changes})
    for name, value in SECRETS.items():
        path = f"cloudlet:secrets.{name}"
        lab.pulumi("config", "set", "--secret", "--path", path, value).ok()


def bare_phones(lab: Lab) -> None:
    """Those of :data:`KINDS`, with the images of the stacks at hand."""
    built_images.ensure_builder()
    lab.lab("down", "--keep-images").ok()
    lab.lab("up", str(len(KINDS)), *(f"--kind={one}={kind}" for one, kind in KINDS.items())).ok()
    tiny_images().push("garden/bird:1")


def first_up(lab: Lab) -> None:
    """Portainer, and a stack that uses about every key."""
    stacks = {"portainer": PORTAINER}
    plant(lab, holder="phone-2", phones=len(KINDS), stacks=stacks)
    lab.up().ok()
    # To the garden it is external.
    lab.on("phone-1", "docker network create -d overlay sky")
    stacks["garden"] = {"file": str(GARDEN / "garden.yml")}
    plant(lab, holder="phone-2", phones=len(KINDS), stacks=stacks)
    lab.up().ok()
    lab.pulumi("preview", "--expect-no-changes").ok()


def record() -> None:
    """A backup holds the lab's file and its state; the lock is beside it."""
    with tempfile.TemporaryDirectory() as folder:
        code = unpack(Path(folder) / "code")
        shutil.copytree(ROOT / GARDEN, code / GARDEN)
        (Path(folder) / "lab").mkdir()
        lab = Lab(Path(folder) / "lab")
        try:
            bare_phones(lab)
            with at_work(code):
                first_up(lab)
                lab.operations("lock").ok()
                lab.operations("backup", "--file", str(Path(folder) / "backup"), "--yes").ok()
            RECORDED.mkdir(exist_ok=True)
            shutil.copy(Path(folder) / "backup", RECORDED / "backup.tar.gz.age")
            shutil.copy(code / "stacks" / "dev.lock.yml", RECORDED / "lock.yml")
        finally:
            lab.lab("down", "--keep-images").ok()


if __name__ == "__main__":
    record()
