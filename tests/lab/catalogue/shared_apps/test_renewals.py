"""A built stack gets new dependencies and a patched base image, and its jobs wait and time out."""

import json
import subprocess

import pytest

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import IMAGES, build
from tests.support.lab import built_images, versioned_app
from tests.support.lab.harness import NAME, LabNames, wait_for
from tests.support.lab.https import container
from tests.support.lab.own_app import PHONE, start_without_lock_file
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

BUILT = """
x-app: &app {image: app, init: true, restart: always}
services:
  web: {<<: *app, build: FOLDER, volumes: [/modules]}
  worker: {<<: *app}
"""
DOCKERFILE = """FROM {base}:1
COPY . /app
COPY needs /modules/
CMD cmp /app/needs /modules/needs && exec sleep 1d
"""
JOBS = """
x-small: &small {image: "busybox:1", init: true}
services:
  db:
    <<: *small
    command: sh -c 'sleep 20; exec httpd -f -h /etc'
    healthcheck: {test: wget -q -O - 127.0.0.1/hosts, interval: 5s, start_period: 1m}
    restart: always
  dump:
    <<: *small
    command: wget -O /backup/latest db/hosts
    volumes: ["dumps:/backup", "data:/data"]
    depends_on: {db: {condition: service_healthy}}
    x-cloudlet-schedule: "0 0 29 2 *"
  hung: {<<: *small, command: sleep 1d, x-cloudlet-schedule: {cron: "0 0 29 2 *", timeout: 5s}}
volumes: {dumps: {}, data: {}}
"""


def publish_base(name, patch):
    docker, tag = LocalDaemon(log=print).ensure(), f"cloudlet-lab/{name}"
    busybox = next(it for it in IMAGES if "busybox" in it.reference)
    text = f"FROM {build(print, docker, [busybox])[busybox.reference]}\nENV PATCH={patch}\n"
    subprocess.run(["docker", "build", "-qt", tag, "-"], input=text, text=True, check=True)
    registry.put(docker, LabNames(name=NAME), {f"docker.io/library/{name}:1": tag}, print)
    docker.run("rmi", tag)


def inside(stack, service, command):
    return stack.lab.on(
        PHONE, f"docker exec {container(f'{stack.name}_{service}')} {command}"
    ).split()


def patches(stack):
    return [inside(stack, it, "sh -c 'echo $PATCH'")[0] for it in ("web", "worker")]


class TestABuiltStack:
    def test_the_labs_state_stays_out_of_the_image(self, lab, own_stack):
        built_images.ensure_builder()
        publish_base(own_stack.name, "old")
        folder = lab.folder / own_stack.name
        (folder / ".cloudlet").mkdir(parents=True)
        (folder / ".cloudlet/state").write_text("secret")
        (folder / "Dockerfile").write_text(DOCKERFILE.format(base=own_stack.name))
        (folder / "needs").write_text("one")
        own_stack.write(BUILT.replace("FOLDER", own_stack.name), "compose")
        start_without_lock_file(lab)
        change_settings(lab, registry={"phone": PHONE})
        lab.up().ok()
        assert inside(own_stack, "worker", "ls -A /app") == ["Dockerfile", "needs"]

    def test_update_rebuilds_only_on_a_new_base_and_can_be_undone(self, lab, own_stack):
        def update(*options):
            return versioned_app.update(lab, own_stack.name, "--yes", *options).ok().output

        assert "has nothing to update" in update()
        publish_base(own_stack.name, "new")
        update("--seconds=1")
        assert patches(own_stack) == ["new", "new"]
        subprocess.run(["chmod", "-R", "g+w", lab.folder / own_stack.name], check=True)
        lab.pulumi("preview", "--expect-no-changes").ok()
        update("--undo")
        assert patches(own_stack) == ["old", "old"]

    def test_the_advised_renewal_brings_a_new_dependency(self, lab, own_stack, monkeypatch):
        (lab.folder / own_stack.name / "needs").write_text("two")
        assert f"up RENEW={own_stack.name}_web" in lab.up().output
        monkeypatch.setitem(lab.environment, "CLOUDLET_RENEW", f"{own_stack.name}_web")
        print(lab.up().ok().output)
        assert inside(own_stack, "web", "cat /modules/needs") == ["two"]
        aside = f"ls -d /var/lib/docker/volumes/{own_stack.name}_of-*.moved-* | tail -n 1"
        assert lab.on(PHONE, f"cat $({aside})/_data/needs") == "one"
        monkeypatch.undo()
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_after_a_reboot_a_dump_waits_for_its_database_and_a_hung_run_ends(lab, own_stack):
    def errors():
        found = json.loads(lab.operations("ps", "--json").ok().output)
        return [run["error"] for it in found if it["schedule"] for run in it["schedule"]["results"]]

    own_stack.write(JOBS, "compose")
    lab.up().ok()
    lab.on(PHONE, "rc-service cloudlet-run-jobs stop")
    for job in (f"{own_stack.name}_dump", f"{own_stack.name}_hung"):
        lab.on(PHONE, f"docker service update -d --container-label-add cloudlet.run=1000000 {job}")
    lab.lab("reboot", PHONE).ok()
    assert wait_for(lambda: lab.operations("ps").status == 0, 120, pause=5)
    wait_for(lambda: len(errors()) == 2, 180, pause=15)
    assert errors() == ["", "it exceeded its timeout"]
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
