"""A recorded lab as a project in git, for previews against its state and against a commit."""

import json
import shutil
import subprocess

from tests.support.lab import released
from tests.support.lab.git_commits import commit
from tests.support.lab.harness import ROOT, cloudlet
from tests.support.lab.school import School


class RecordedProject(School):
    def __init__(self, folder, *recording):
        folder.mkdir(exist_ok=True)
        for name in ("Pulumi.yaml", "__main__.py"):
            shutil.copy(ROOT / name, folder)
        super().__init__(folder, *recording)
        (folder / ".venv").symlink_to(ROOT / ".venv")
        (folder / ".gitignore").write_text(".venv\n.cloudlet\nstate*\ncomponents\ndata\n")
        released.lend_pulumi(folder)
        commit(folder)

    def replace(self, name, old, new):
        file = self.folder / name
        assert old in file.read_text()
        file.write_text(file.read_text().replace(old, new))

    def cloudlet(self, *words, without=()):
        kept = {key: it for key, it in self.environment.items() if key not in without}
        environment = kept | {"PYTHONPATH": str(ROOT)}
        options = {"stdin": subprocess.DEVNULL, "capture_output": True, "text": True}
        return subprocess.run(
            cloudlet(*words), cwd=self.folder, env=environment, check=False, **options
        )

    def plan(self, base):
        """The JSON of the plan against "state", or against a commit."""
        if base == "state":
            done = self.cloudlet("preview", "--json")
        else:
            done = self.cloudlet(
                "preview", "--json", "--base", base, without=["PULUMI_BACKEND_URL"]
            )
        assert done.stdout.startswith("{"), done.stdout + done.stderr
        plan = json.loads(done.stdout)
        assert (plan["base"] == "state") == (base == "state")
        assert done.returncode == bool(plan["errors"]), done.stdout + done.stderr
        return plan
