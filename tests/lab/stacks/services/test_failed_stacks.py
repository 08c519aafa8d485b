"""Stacks that never started are taken out of the lab's file, and Docker stays up."""

from __future__ import annotations

import os

import pytest
import yaml

from tests.lab.support import deployments

pytestmark = [pytest.mark.phones(1), pytest.mark.slow]

ROUNDS = int(os.environ.get("CLOUDLET_REMOVALS", "2"))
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


def test_removing_stacks_that_never_started_does_not_restart_dockerd(lab, tmp_path):
    deployments.tiny_images().push("shop/plain:1")
    for name, service in SERVICES.items():
        text = yaml.safe_dump({"services": {"app": {"image": "shop/plain:1", **service}}})
        (tmp_path / f"{name}.yml").write_text(text)
    lab.configure(stacks={})
    lab.up().ok()
    dockerd = lab.on("phone-1", "cat /var/run/docker.pid")

    # Each `up` adds five stacks that fail, and removes the five of the `up` before.
    for number in range(ROUNDS + 1):
        names = SERVICES if number < ROUNDS else ()
        stacks = {f"{name}{number}": {"file": str(tmp_path / f"{name}.yml")} for name in names}
        lab.configure(stacks=stacks)
        run = lab.pulumi("up", "--yes", "--skip-preview", "--continue-on-error")
        assert lab.on("phone-1", "cat /var/run/docker.pid") == dockerd
        assert (run.status != 0) == bool(stacks), run.output
        assert all(f"{name}_app: 0 of " in run.output for name in stacks), run.output
        assert "still run" not in run.output
        listed = lab.on("phone-1", "docker service ls --format '{{.Name}}'").split()
        assert sorted(listed) == sorted(f"{name}_app" for name in stacks), run.output
        print(f"{number} removals, the last up took {run.seconds:.0f} s")
