"""Stacks that never start are reported and can be taken out again, and Docker stays up."""

import os

import pytest
import yaml

from tests.support.lab import compose_apps
from tests.support.lab.compose_runs import App, stays
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

ROUNDS = int(os.environ.get("CLOUDLET_REMOVALS", "1"))
# Swarm makes and drops tasks all the time, which is when a removal crashes dockerd.
RESTLESS = {"restart_policy": {"condition": "any", "delay": "500ms"}}
# The phone rejects such a task before it makes a container, which keeps a round cheap. The folder's
# name is in the error, and with these words `up` does not wait for a recovery.
REJECTED = {"volumes": ["/no such file or directory:/data"]}
SERVICES = {
    "single": {**REJECTED, "deploy": RESTLESS},
    "several": {**REJECTED, "deploy": {**RESTLESS, "replicas": 2}},
    "everywhere": {**REJECTED, "deploy": {**RESTLESS, "mode": "global"}},
    "job": {
        **REJECTED,
        "deploy": {
            "mode": "replicated-job",
            "restart_policy": {"condition": "on-failure", "delay": "500ms"},
        },
    },
    "once": {"entrypoint": ["/missing"], "deploy": {"restart_policy": {"condition": "none"}}},
}
EXTERNAL = """
services: {web: {image: "shop/plain:1", secrets: [s]}}
secrets: {s: {external: true, name: nothing}}
"""


class TestStacksThatNeverStart:
    def test_a_missing_external_secret_is_reported_before_anything_is_created(self, lab, own_stack):
        own_stack.write(EXTERNAL)
        done, name = lab.up(), own_stack.name
        change_settings(lab, stacks=None)
        assert done.status != 0
        assert "Traceback" not in done.output
        assert f"stacks.{name}: secrets.s is external, and the swarm has no secret" in done.output
        made = f"docker service ls -q -f name={name}_; docker network ls -q -f name={name}_"
        assert lab.on("phone-1", made) == ""

    def test_a_service_that_cannot_start_fails_without_a_traceback_while_one_waits_for_it(
        self, lab, own_stack
    ):
        db = {"command": "nothing", "deploy": RESTLESS}
        compose_apps.add(own_stack, {"typo": App({"db": db, "web": stays(depends_on=["db"])}, [])})
        failed = lab.up()
        assert f"{own_stack.name}-typo_db: 0 of 1 tasks run" in failed.output
        assert "Traceback" not in failed.output

    def test_removing_stacks_that_never_started_does_not_restart_dockerd(self, lab, tmp_path):
        for name, service in SERVICES.items():
            text = yaml.safe_dump({"services": {"app": {"image": "shop/plain:1", **service}}})
            (tmp_path / f"{name}.yml").write_text(text)
        dockerd = lab.on("phone-1", "cat /var/run/docker.pid")

        # Each `up` adds five stacks that fail, and removes those of the `up` before.
        for number in range(ROUNDS + 1):
            names = SERVICES if number < ROUNDS else ()
            stacks = {f"{it}{number}": {"file": str(tmp_path / f"{it}.yml")} for it in names}
            change_settings(lab, stacks=stacks or None)
            run = lab.pulumi("up", "--yes", "--skip-preview", "--continue-on-error")
            assert lab.on("phone-1", "cat /var/run/docker.pid") == dockerd
            assert (run.status != 0) == bool(stacks), run.output
            assert all(f"{name}_app: 0 of " in run.output for name in stacks), run.output
            assert "still run" not in run.output
            listed = lab.on("phone-1", "docker service ls --format '{{.Name}}'").split()
            assert sorted(listed) == sorted(f"{name}_app" for name in stacks), run.output
