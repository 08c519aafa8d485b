"""An application whose folders reach a fake phone through the real scripts and fillers."""

import contextlib
import math
import os
import re
import shlex
import shutil
import subprocess
from functools import partial
from types import SimpleNamespace

from cloudlet.operations.files import arguments, copying, unpacking
from components.compose.folders import filler
from components.remote.ssh import connect
from components.storage.folders import first_copy, importer, staging
from components.storage.folders.mirroring import Consent
from components.storage.folders.receipts import Receipts
from components.storage.volumes.scan_model import Copy
from tests.support import ssh_server
from tests.support.compose_app import ComposeApp
from tests.support.needed_programs import needed
from tests.support.volume_phone import with_volumes
from tests.support.wired_phone import WiredPhone


def files_in(folder):
    files = {str(it.relative_to(folder)): it for it in folder.rglob("*") if it.is_file()}
    return {name: it.read_bytes() for name, it in files.items() if ".cloudlet-" not in name}


class App(ComposeApp):
    def __init__(self, folder, wired):
        super().__init__(folder)
        self.wired, self.mounts = wired, []
        self.deployed, self.is_spread = None, False

    def volume(self, name="d"):
        return self.wired.volume.parents[1] / f"app_dir-{name}/_data"

    def is_equal(self, name="d"):
        return files_in(self.volume(name)) == files_in(self.folder / name)

    def set_aside(self):
        folders = sorted(self.volume().parent.glob("cloudlet.set-aside/*"))
        return {name: data for it in folders for name, data in files_in(it).items()}

    def clone(self, *ignored):
        """Returns the application on a second computer, without these files and the state."""
        other = App(self.folder.parent / "clone/app", self.wired)
        shutil.copytree(self.folder, other.folder, ignore=shutil.ignore_patterns(*ignored))
        other.mounts, other.is_spread = self.mounts, self.is_spread
        return other

    def restore(self, saved):
        """Gives the volume the files of a folder, as each kind of restore does."""
        shutil.copytree(saved, self.volume().with_name("cloudlet.new"), symlinks=True)
        self.wired.phone.succeeds("volume_replace.sh", "commit", "app_dir-d", "app", "0", "-")
        self.fill(self.deployed)

    def follow(self, text, command):
        """Runs the `make cp` or `make restore` that ``text`` advises."""
        words = dict(
            it.split("=") for it in shlex.split(re.search(f"`make {command} (.*?)`", text)[1])
        )
        lab = SimpleNamespace(stack=SimpleNamespace(name="lab"), swarm_id="")
        (self.folder.parent / "Pulumi.yaml").touch()
        with contextlib.chdir(self.folder.parent):
            if command == "cp":
                copying.copy_files(
                    lab, arguments.parse(words["FROM"], words["TO"]), "", str, yes=True
                )
            else:
                unpacking.put_back(lab, words["VOLUMES"], words.get("PHONE", ""), str, yes=True)

    def attempt(self, limit=math.inf, **consent):
        spec, self.said = self.plan(), []
        self.wired.limit, self.wired.moved = limit, 0
        for folder in spec.data_folders:
            self.volume(folder.path[2:]).mkdir(parents=True, exist_ok=True)
        services = [{"Spec": {"TaskTemplate": {"ContainerSpec": {"Mounts": self.mounts}}}}]
        own = importer.Importer(
            {"phone-7": self.wired.host},
            partial(contextlib.nullcontext, SimpleNamespace(get=lambda _path: services)),
            {it.volume: ["phone-7"] for it in spec.data_folders},
            Receipts(self.folder.parent, "lab"),
            echo=self.said.append,
            show=str,
        )
        bring = own.bring_to_all if self.is_spread else own.bring
        ruling = bring("app", spec.data_folders, Consent(**consent))
        self.edits = own.edits
        assert self.wired.has_ended()
        if not (ruling.refusal or ruling.question):
            self.mounts = [{"Source": it.volume} for it in spec.data_folders]
            self.fill(self.remember(spec, own.roles))
        return ruling

    def up(self, **consent):
        """Returns the warnings."""
        ruling = self.attempt(**consent)
        assert (ruling.refusal, ruling.question) == ("", ""), ruling
        return "\n".join(ruling.warnings)

    def down(self):
        self.mounts = []
        self.forget()

    def fill(self, spec):
        self.deployed = spec
        for key, config in spec.configs.items():
            script, _, _, *more = spec.services[key].command[3:]
            (archive := self.folder.with_name("archive")).write_bytes(config.data)
            command = [needed("busybox"), "sh", "-c", f"sync() {{ :; }}\n{script}", "fill"]
            subprocess.run([*command, archive, self.volume(key[4:]), *more], check=True)


@contextlib.contextmanager
def on_phone(phone, tmp_path, monkeypatch):
    with_volumes(phone, monkeypatch)
    for module in (importer, first_copy, copying, unpacking):
        monkeypatch.setattr(module, "connect", lambda host: connect(host, ssh_server.PASSWORD))
    monkeypatch.setattr(importer.in_swarm, "homes", lambda _manager: {})
    monkeypatch.setattr(importer.in_swarm, "phones_down", lambda _manager: set())
    monkeypatch.setattr(staging, "BATCH_BYTES", 200_000)
    monkeypatch.setattr(filler, "_USUAL_OWNER", f"{os.getuid()}:{os.getgid()}")
    with WiredPhone(phone).served(tmp_path) as wired:
        owner, copy = filler._USUAL_OWNER, Copy(volume="", phone="phone-7")
        place = copying.place.CopyTarget(
            host=wired.host, copy=copy, user=owner, is_interrupted=False
        )
        monkeypatch.setattr(copying.place, "find", lambda *_: place)
        homes = SimpleNamespace(answering={"phone-7": wired.host})
        monkeypatch.setattr(unpacking.homes, "find_deployed_homes", lambda _: homes)
        yield App(tmp_path / "app", wired)
