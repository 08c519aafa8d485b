"""A recorded lab for previews. They reach no phone, so they need only its files and its state.

``python -m tests.support.lab.school`` records the lab again, on simulated phones.
"""

import json
import lzma
import shutil
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

import yaml

from cloudlet.operations.plan import preview
from cloudlet.pulumi_run import process
from cloudlet.pulumi_run.launch import Launch
from components.project.run_options import RunOptions
from tests.support.lab import released, small_swarm
from tests.support.lab.harness import ROOT, Lab
from tests.support.lab.https import make_authority

SCHOOL = ROOT / "tests/upgrade/school"
ROLES = {"phone-1": "manager", "phone-2": "worker", "phone-3": "worker"}
# They protect nothing: anyone can read lab/passphrase.
SECRETS = {"secrets.SITE_TOKEN": "under-the-mat", "backupPassword": "behind-the-blackboard"}
# Stands for the recording's folder in the state and in the lab's file.
FOLDER = "@FOLDER@"
# The state as release 8a9e919 left it, and after one `up` of the code that recorded it.
RELEASED, UPGRADED = "released.json.xz", "upgraded.json.xz"


class School(Lab):
    """A copy of the lab in an empty folder. As in CI, it lacks the private key."""

    def __init__(self, folder, state=UPGRADED, source=SCHOOL):
        super().__init__(folder)
        self.source = source
        # The preview of an upgrade asks for images' volumes, and the lab's mirror no longer exists.
        self.environment |= dict.fromkeys(("http_proxy", "https_proxy"), "http://127.0.0.1:9")
        self.environment["no_proxy"] = "127.0.0.1,localhost"
        self.undo_edits()
        file = folder / "state.json"
        file.write_text(self._here(lzma.decompress((source / state).read_bytes()).decode()))
        self.pulumi("stack", "import", "--file", str(file)).ok()

    def undo_edits(self):
        shutil.copytree(self.source, self.folder, dirs_exist_ok=True)
        self.config.write_text(self._here((self.source / "lab.yaml").read_text()))

    @contextmanager
    def editing(self, name="lab"):
        """The services of a stack, or the settings of the lab without their namespace."""
        file = self.config if name == "lab" else self.folder / f"{name}.yml"
        # Through JSON, so that the users of a YAML anchor no longer share one value.
        written = json.loads(json.dumps(yaml.safe_load(file.read_text())))
        if name == "lab":
            keys = {key.removeprefix("cloudlet:"): it for key, it in written["config"].items()}
            yield keys
            written["config"] = {f"cloudlet:{key}": it for key, it in keys.items()}
        else:
            yield written
        file.write_text(yaml.safe_dump(written, sort_keys=False))

    def set_secret(self, key, value):
        self.pulumi("config", "set", "--secret", "--path", f"cloudlet:{key}", value).ok()

    def preview(self, *options):
        """`cloudlet preview`, with standard output and error apart."""
        return self._apart(self.command("preview", *options))

    def events(self, *options, **variables):
        """The events from which `cloudlet preview` makes its plan, and Pulumi's exit code."""
        words = ["preview", "--json", "--stack", self.stack, "--config-file", str(self.config)]
        environment = self.environment | preview.VARIABLES | variables
        launch = Launch([*words, "--non-interactive", *options], ROOT, environment)
        done = process.capture(launch, RunOptions(for_plan=True))
        events = preview.split(done.stdout.replace(str(self.folder), "school"))[0]
        # Pulumi warns of plugins that this computer has on its PATH. A user's are downloaded.
        return [it for it in events if " from $PATH at " not in str(it)], done.returncode

    def _apart(self, command):
        return subprocess.run(
            command,
            cwd=ROOT,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )

    def _here(self, text):
        return text.replace(FOLDER, str(self.folder))


def save_state(lab, file):
    state = json.loads(lab.export().replace(str(lab.folder), FOLDER))
    for resource in state["deployment"]["resources"]:
        # These have paths of this computer.
        for key in ("stackTrace", "sourcePosition"):
            resource.pop(key, None)
    file.write_bytes(lzma.compress(json.dumps(state).encode()))


def record():
    with tempfile.TemporaryDirectory() as temporary:
        code = released.unpack(Path(temporary) / "code", released.FIFTH)
        folder = Path(shutil.copytree(SCHOOL, Path(temporary) / "lab"))
        lab = Lab(folder, len(ROLES))
        stacks = {name: {"file": str(folder / f"{name}.yml")} for name in ("go_coffee", "site")}
        settings = {"stacks": stacks, "names": {"page": "site_page:8000"}}
        # The release's default, so that the upgrade moves no service to a different network.
        settings["proxyNetwork"] = "shared"
        small_swarm.configure(lab, ROLES, **settings)
        try:
            lab.lab_up("--blank")
            key = shutil.copy(ROOT / lab.value("ssh")["privateKeyFile"], folder / "key")
            ssh = {"user": "cloudlet", "privateKeyFile": str(key)}
            small_swarm.configure(lab, ROLES, **settings, ssh=ssh, backup={"every": "12h"})
            for key, value in SECRETS.items():
                lab.pulumi("config", "set", "--secret", "--path", f"cloudlet:{key}", value).ok()
            make_authority(lab)
            with released.at_work(code):
                lab.up().ok()
            # The release would refuse this key. With it, the upgrade leaves the logins as they are.
            lab.pulumi("config", "set", "--path", "cloudlet:ssh.allowPasswords", "anywhere").ok()
            (SCHOOL / "lab.yaml").write_text(lab.config.read_text().replace(str(folder), FOLDER))
            save_state(lab, SCHOOL / RELEASED)
            tasks = released.users_tasks(lab)
            lab.up().ok()
            save_state(lab, SCHOOL / UPGRADED)
            assert released.users_tasks(lab) == tasks, "the upgrade has restarted a task"
        finally:
            lab.lab("down", "--keep-images").ok()


if __name__ == "__main__":
    record()
