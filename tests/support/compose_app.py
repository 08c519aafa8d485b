"""An application's folder, with what Pulumi's state would remember of its last `up`."""

import json
import os
import subprocess

import yaml

from components.compose import load_compose
from components.storage.folders import last_deployment
from components.storage.folders.app_folder import AppFolder
from tests.support.file_trees import write

LARGE = os.urandom(1_100_000)
SQLITE = b"SQLite format 3\0"
ROLLOUT = "pulumi-python:dynamic/cloudlet:Rollout"


def chosen(role, source, *, read_only=False):
    mount = {"type": "bind", "source": source, "target": source[1:]}
    if read_only:
        mount["read_only"] = True
    return mount | {"x-cloudlet-role": role}


class ComposeApp:
    def __init__(self, folder):
        self.folder, self.last = folder, last_deployment.NOTHING

    def describe(self, *mounts, **keys):
        services = {"web": {"image": "web:1", "volumes": [*mounts], **keys}}
        self.write({"compose.yaml": yaml.safe_dump({"services": services}).encode()})

    def write(self, files):
        write(self.folder, files)

    def delete(self, *names):
        for name in names:
            (self.folder / name).unlink()

    def commit(self):
        identity = ("-c", "user.name=a", "-c", "user.email=a@example.org")
        for words in (["init"], ["add", "-A"], [*identity, "commit", "-m", "edit"]):
            subprocess.run(["git", *words], cwd=self.folder, check=True, capture_output=True)

    def plan(self):
        return load_compose(
            ["compose.yaml"],
            stack="app",
            variables={},
            disk=AppFolder(self.folder, self.folder.parent),
            imports=True,
            builds=True,
            known_folders=self.last.folders,
        )

    def remember(self, spec, roles=None):
        inputs = (
            {"service": f"app_{key}", "storage": last_deployment.storage_of(spec, key, roles or {})}
            for key in spec.services
        )
        state = json.dumps([{"type": ROLLOUT, "inputs": it} for it in inputs])
        self.last = last_deployment.parse(json.loads(state))
        return spec

    def forget(self):
        self.last = last_deployment.NOTHING
