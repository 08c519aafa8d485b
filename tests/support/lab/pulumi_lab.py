"""The lab of the part shared_pulumi: a manager and a worker with most types of resources."""

import json
import shutil
import subprocess
import sys

import yaml

from cloudlet.pulumi_run.environment import pulumi_environment
from components.project.layout import current_layout
from tests.support.lab import admins, built_images, small_swarm
from tests.support.lab.harness import ROOT, SECONDS, Run

STACK = "prod"
ROLES = {"phone-1": "manager", "phone-2": "worker"}
WORKER = "phone-2"
ROWS = "/var/lib/docker/volumes/app_data/_data/rows"
# No service mounts this volume, so only `cleanup` could delete it.
OLD_ROWS = "/var/lib/docker/volumes/app_old/_data/rows"
APP = """
x-idle: &idle {image: "busybox:1", command: sleep 1d, init: true}
services:
  db:
    <<: *idle
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.labels.storage == true]}}
  web:
    <<: *idle
    environment: {PASSWORD: "${POSTGRES_PASSWORD}", VERSION: "1"}
    depends_on: {db: {condition: service_started}}
    networks: [default, front]
    secrets: [key]
    configs: [plain, templated]
    deploy: {update_config: {monitor: 1s}}
  once:
    <<: *idle
    command: "true"
    deploy: {mode: replicated-job, restart_policy: {condition: on-failure}}
networks: {front: {name: front}}
volumes: {data: }
secrets: {key: {file: key}}
configs:
  plain: {file: key, name: plain}
  templated: {file: key, template_driver: golang}
"""
BLOG = """
services:
  web: {build: {context: page}, init: true, networks: [front]}
networks: {front: {external: true}}
"""


def write_stack(lab, name, text):
    """Returns the stack's settings, with a path that is right in a :class:`Clone`, too."""
    file = lab.folder / f"{name}.yml"
    file.write_text(text)
    return {"file": str(file.relative_to(ROOT))}


def configure(lab):
    shutil.copytree(built_images.HELLO, lab.folder / "page")
    (lab.folder / "key").write_text("first")
    small_swarm.configure(
        lab,
        ROLES,
        stacks={"app": write_stack(lab, "app", APP), "blog": write_stack(lab, "blog", BLOG)},
        registry={"phone": "phone-1"},
        names={"blog": "blog_web:8080"},
        domain="example.test",
        backup={"every": "12h"},
        cleanup=["volumes"],
    )
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()


def write_rows(lab):
    lab.on(WORKER, "docker volume create --label com.docker.stack.namespace=app app_old")
    lab.on(WORKER, f"seq 100 | tee {ROWS} {OLD_ROWS}")


def assert_has_rows(lab):
    assert lab.on(WORKER, f"cat {ROWS} {OLD_ROWS}").split() == [*map(str, range(1, 101))] * 2


def assert_healthy(lab):
    assert_has_rows(lab)
    admins.assert_empty_plan(lab)
    lab.operations("status", "--check").ok()


def resources(lab):
    return json.loads(lab.export())["deployment"]["resources"]


def replace(lab, *urns):
    return lab.pulumi("up", "--yes", *(f"--replace={it}" for it in urns))


class Clone:
    """The lab's files in a different folder, with the same state and without the SSH key. It runs
    plain Pulumi."""

    def __init__(self, lab, folder):
        self.lab, self.folder = lab, folder
        project = yaml.safe_load((ROOT / "Pulumi.yaml").read_text())
        project["runtime"] = {"name": "python", "options": {"virtualenv": sys.prefix}}
        (folder / "Pulumi.yaml").write_text(yaml.safe_dump(project))
        shutil.copy(ROOT / "__main__.py", folder)
        for package in ("cloudlet", "components"):
            shutil.copytree(ROOT / package, folder / package)

    def give_key(self):
        key = self.lab.value("ssh")["privateKeyFile"]
        (self.folder / key).parent.mkdir(parents=True)
        shutil.copy(ROOT / key, self.folder / key)

    def pull(self):
        lab = self.lab
        own = self.folder / lab.folder.relative_to(ROOT)
        shutil.copytree(lab.folder, own, dirs_exist_ok=True, ignore=shutil.ignore_patterns("state"))
        shutil.copy(lab.config, self.folder / f"Pulumi.{lab.stack}.yaml")

    def pulumi(self, *words):
        """Runs a command with the lab's newest files."""
        lab = self.lab
        self.pull()
        done = subprocess.run(
            ["pulumi", *words, "--stack", lab.stack, "--non-interactive"],
            cwd=self.folder,
            env=pulumi_environment(current_layout(), lab.environment),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=SECONDS,
            check=False,
        )
        return Run(status=done.returncode, output=done.stdout, seconds=0)

    def save_plan(self):
        file = str(self.folder / "plan.json")
        self.pulumi("preview", "--save-plan", file).ok()
        return file


def apply(lab, plan):
    return lab.pulumi("up", "--yes", "--skip-preview", "--plan", plan)
