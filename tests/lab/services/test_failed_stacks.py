"""Stacks that never started are taken out of the lab's file, and Docker stays up."""

from __future__ import annotations

import os

import pytest
import stackkit
import yaml

pytestmark = [pytest.mark.phones(1), pytest.mark.slow]

ROUNDS = int(os.environ.get("CLOUDLET_REMOVALS", "2"))
# Swarm makes and drops tasks all the time, which is when a removal crashes dockerd.
RESTLESS = {"restart_policy": {"delay": "200ms"}}
DEPLOY = {
    "single": RESTLESS,
    "several": {**RESTLESS, "replicas": 2},
    "everywhere": {**RESTLESS, "mode": "global"},
    "job": {
        "mode": "replicated-job",
        "restart_policy": {"condition": "on-failure", "delay": "200ms"},
    },
    "once": {"restart_policy": {"condition": "none"}},
}


def test_removing_stacks_that_never_started_does_not_restart_dockerd(lab, tmp_path):
    stackkit.tiny_images().push("shop/plain:1")
    stacks = {}
    for name, deploy in DEPLOY.items():
        service = {"image": "shop/plain:1", "entrypoint": ["/missing"], "deploy": deploy}
        file = tmp_path / f"{name}.yml"
        file.write_text(yaml.safe_dump({"services": {"app": service}}))
        stacks[name] = {"file": str(file)}
    lab.configure(stacks={})
    lab.up().ok()
    dockerd = lab.on("phone-1", "pidof dockerd")

    def services():
        return sorted(lab.on("phone-1", "docker service ls --format '{{.Name}}'").split())

    for number in range(1, ROUNDS + 1):
        lab.configure(stacks=stacks)
        # Otherwise Pulumi may stop at the first failure, before it has made all five.
        failed = lab.pulumi("up", "--yes", "--skip-preview", "--continue-on-error")
        assert failed.output.count("its last task failed") >= len(stacks), failed.output
        assert services() == sorted(f"{name}_app" for name in stacks)
        lab.configure(stacks={})
        removed = lab.up().ok()
        print(
            f"round {number}: failed in {failed.seconds:.0f} s, removed in {removed.seconds:.0f} s"
        )
        assert lab.on("phone-1", "pidof dockerd") == dockerd
        assert services() == []
        assert "still run" not in removed.output
