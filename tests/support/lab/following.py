"""A lab's repository, an admin's clone, and a follower that is set up as the guide says."""

import json
import os
import pty
import shlex
import shutil
import signal
import subprocess
import sys
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import yaml

from cloudlet.simulator.topology import SimulatedLab
from load_test.owner.releases import publish
from tests.support.lab import recipes, released
from tests.support.lab import versioned_app as app
from tests.support.lab.harness import NAME, ROOT, SECONDS, Run, wait_for

GUIDE = (recipes.DOCS / "guides" / "deploy-from-git.md").read_text(encoding="utf-8")
STEPS = recipes.following()
PHONE = "phone-1"
# `blog` depends on `wiki`, and `notes` needs a variable from a file that git ignores.
APPS = ("wiki", "blog", "notes")
LOCK = "stacks/school.lock.yml"
# Not ~/.ssh, which ssh would look for in the real home folder.
KEY = ".cloudlet/id_ed25519"
# A crashing release exits at once, so a trial needs no more.
TRIAL = "--seconds 2"


class Computer:
    """A user's home folder, with the lab's clone in ``folder``."""

    def __init__(self, home, lab):
        (home / ".ssh").mkdir(parents=True)
        self.home, self.folder = home, home / "lab"
        kept = {key: value for key, value in lab.environment.items() if "PULUMI" not in key}
        self.environment = kept | {"HOME": str(home), "PYTHONPATH": str(ROOT)}
        # Otherwise git refuses a submodule on the same computer.
        self.run("git config --global protocol.file.allow always", cwd=home).ok()

    def start(self, lines, cwd=None, stdin=subprocess.PIPE):
        command = f'cloudlet() {{ {shlex.quote(sys.executable)} -m cloudlet "$@"; }}\n{lines}'
        return subprocess.Popen(
            ["sh", "-ec", command],
            cwd=cwd or self.folder,
            env=self.environment,
            stdin=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def run(self, lines, cwd=None, typed=None):
        """With ``typed``, the commands read that text from a terminal."""
        keyboard, terminal = pty.openpty()
        os.write(keyboard, (typed or "").encode())
        began = time.monotonic()
        with self.start(lines, cwd, terminal if typed else subprocess.DEVNULL) as process:
            output = process.communicate(timeout=SECONDS)[0]
        os.close(keyboard)
        os.close(terminal)
        seconds = time.monotonic() - began
        print(f"{self.home.name}$ {lines}: {process.returncode}, {seconds:.1f} s\n{output}")
        assert "Traceback" not in output
        return Run(status=process.returncode, output=output, seconds=seconds)

    def equip_clone(self):
        released.lend_pulumi(self.folder)
        shutil.copy(self.home / ".ssh/id_ed25519", self.folder / KEY)

    def public_key(self):
        return self.run("ssh-keygen -y -f ~/.ssh/id_ed25519", cwd=self.home).ok().output.strip()


class FollowedLab:
    """Each of ``APPS`` runs release 0 with one row. Release N has the tag 1.N, and migrates the
    data to schema N + 1. ``rows`` has what each application must never lose."""

    def __init__(self, lab):
        self.lab, self.remotes = lab, lab.folder / "remotes"
        self.admin = Computer(lab.folder / "admin", lab)
        self.follower = Computer(lab.folder / "follower", lab)
        self.images = {name: app.new_repository() for name in APPS}
        self.newest, self.rows = dict.fromkeys(APPS, -1), {name: [] for name in APPS}
        key, clone, passphrase, script = self.commands("Set up the follower")
        self.follower.run(key, cwd=self.follower.home).ok()
        self._create_lab()
        self.follower.run(clone, cwd=self.follower.home).ok()
        self.follower.equip_clone()
        (self.follower.folder / ".venv").symlink_to(sys.prefix)
        shutil.copy(self.admin.folder / "apps/notes/.env", self.follower.folder / "apps/notes")
        typed = Path(lab.environment["PULUMI_CONFIG_PASSPHRASE_FILE"]).read_text().strip()
        self.follower.run(passphrase, typed=f"{typed}\n").ok()
        self.first_round = self.follower.run(script)

    def _create_lab(self):
        admin, lab = self.admin, self.lab
        admin.environment |= {
            key: value for key, value in lab.environment.items() if "PULUMI" in key
        }
        admin.environment["STACK"] = "school"
        shutil.copy(ROOT / lab.value("ssh")["privateKeyFile"], admin.home / ".ssh/id_ed25519")
        admin.run(
            "git config --global user.name Anna; git config --global user.email anna@example.org\n"
            "git config --global init.defaultBranch main\n"
            f"git init -q --bare {self.remote('lab')}; git clone -q {self.remote('lab')} lab",
            cwd=admin.home,
        ).ok()
        admin.equip_clone()
        admin.run("cloudlet init; echo .env >>.gitignore").ok()
        keys = {"anna": admin.public_key(), "follower": self.follower.public_key()}
        lab.configure(
            stacks={name: {"compose": f"apps/{name}"} for name in APPS},
            ssh={
                "user": "cloudlet",
                "privateKeyFile": KEY,
                "admins": keys,
                "allowPasswords": "cable",
            },
            secrets=None,
        )
        shutil.copy(lab.config, admin.folder / "Pulumi.school.yaml")
        for name in APPS:
            self.write(name, self.release(name))
        (admin.folder / "apps/notes/.env").write_text("GREETING=hello\n")
        admin.run(
            "cloudlet up; git add -A; git commit -qm 'Create the lab'; git push -qu origin main"
        ).ok()
        for name in APPS:
            self.add_row(name)

    def remote(self, name):
        return shlex.quote(str(self.remotes / f"{name}.git"))

    def commands(self, title):
        """Returns the shell blocks under a heading of the guide, with this test's addresses."""
        blocks = [step.text for step in STEPS[title] if step.kind == "sh"]
        addresses = {
            "git@example.org:anna/lab.git": self.remote("lab"),
            "git@example.org:anna/shop.git": self.remote("shop"),
            "s3://labs?region=eu-north-1": self.lab.environment["PULUMI_BACKEND_URL"],
        }
        for written, own in addresses.items():
            blocks = [block.replace(written, own) for block in blocks]
        return blocks

    def release(self, name, *, crashes=False, days_old=30):
        """Publishes the application's next release, and returns its tag."""
        number = self.newest[name] = self.newest[name] + 1
        tag, built = f"1.{number}", datetime.now(UTC) - timedelta(days=days_old)
        settings = {"VERSION": tag, "SCHEMA": number + 1} | ({"DIES_AFTER": 0} if crashes else {})
        image, command = f"{self.images[name]}:{tag}", ["sh", "-c", app.PROGRAM]
        publish(SimulatedLab(name=NAME), "library/busybox:1", image, settings, command, built=built)
        return tag

    def write(self, name, tag, volume="data", **keys):
        web = {"image": f"{self.images[name]}:{tag}", "volumes": [f"{volume}:/data"], **keys}
        web |= {"deploy": app.QUICK, "tmpfs": ["/files"]}
        web |= {
            "blog": {"depends_on": ["wiki_web"]},
            "notes": {"environment": ["GREETING=$GREETING"]},
        }.get(name, {})
        (folder := self.admin.folder / "apps" / name).mkdir(parents=True, exist_ok=True)
        document = {"services": {"web": web}, "volumes": {volume: {}}}
        (folder / "compose.yml").write_text(json.dumps(document))

    def change_settings(self, change):
        """Calls ``change`` with the settings of the lab's file, and writes them back."""
        self.pull()
        file = self.admin.folder / "Pulumi.school.yaml"
        content = yaml.safe_load(file.read_text())
        change(content["config"])
        file.write_text(yaml.safe_dump(content, sort_keys=False))

    def apply_diff(self, title):
        (step,) = (step for step in STEPS[title] if step.kind == "diff")
        self.change_settings(lambda settings: settings.update(recipes.changed(settings, step)))

    def pull(self):
        self.admin.run("git pull -q --ff-only").ok()

    def push(self):
        """Returns the admin's new commit."""
        lines = "git add -A; git commit -qm Edit --allow-empty; git pull -q --rebase; git push -q"
        return self.admin.run(f"{lines}; git rev-parse HEAD").ok().output.strip()

    def revert(self, commit):
        self.admin.run(f"git pull -q --ff-only; git revert --no-edit {commit}; git push -q").ok()

    def timer(self, *, nightly=False):
        """Returns the command of a line in the guide's crontab, without its log file."""
        lines = [line for line in GUIDE.splitlines() if line.endswith("follow.log 2>&1")]
        return f"{lines[nightly].split(maxsplit=5)[5].partition('>>')[0]} {TRIAL}"

    def round(self, *, nightly=False):
        return self.follower.run(self.timer(nightly=nightly), cwd=self.follower.home)

    def kill_round_at(self, name, stage):
        """Kills the follower, and all that it has started, when an update has reached the stage."""
        log = self.follower.home / "killed.log"
        with self.follower.start(f"{self.timer()} >~/killed.log 2>&1") as process:
            has_ended = lambda: process.poll() is not None  # noqa: E731
            wait_for(lambda: has_ended() or self.stage(name) == stage, SECONDS, pause=0.05)
            assert not has_ended(), log.read_text()
            os.killpg(process.pid, signal.SIGKILL)
        print(f"killed at {stage}, recorded as {self.stage(name)}:\n{log.read_text()}")

    def stage(self, name):
        return app.stage(self.lab, name)

    def _ask(self, name, path):
        task = f"$(docker ps -q -f name={name}_web)"
        return self.lab.on(PHONE, f"docker exec {task} wget -qO- '127.0.0.1:8080{path}' || true")

    def version(self, name):
        # A task runs a moment before it listens.
        assert wait_for(lambda: self._ask(name, "/"), 30), f"{name} does not answer"
        return self._ask(name, "/").strip().removeprefix("v")

    def add_row(self, name):
        self.version(name)
        self.rows[name].append(row := f"row{len(self.rows[name])}")
        self._ask(name, f"/cgi-bin/rows?{row}")

    def assert_serves(self, name, tag):
        """Checks the version, that each row is there in its schema, and that no version has met the
        data of a later one."""
        assert self.version(name) == tag
        schema = int(tag.partition(".")[2]) + 1
        assert self._ask(name, "/cgi-bin/rows").split() == [
            f"{schema}:{row}" for row in self.rows[name]
        ]
        assert not self.lab.on(PHONE, f"find {app.VOLUMES} -name refused")

    def copies(self, name):
        return {
            volume for volume in app.set_aside(self.lab, PHONE) if volume.startswith(f"{name}_")
        }

    def tells(self, computer):
        """Returns the JSON of `history`, and those parts of `status` that do not vary."""
        # The follower's script has its state and its passphrase.
        start = 'eval "$(grep ^export ~/follow)"; ' * (computer is self.follower)
        options = "--json --stack school 2>/dev/null"
        history, status = (
            json.loads(computer.run(f"{start}cloudlet {command} {options}").ok().output)
            for command in ("history", "status")
        )
        return history, {key: status[key] for key in ("deployed", "problems")}

    def problems(self):
        output = self.admin.run("cloudlet status --json 2>/dev/null || true").output
        return {(problem["kind"], problem["subject"]) for problem in json.loads(output)["problems"]}
