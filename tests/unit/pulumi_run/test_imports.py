"""What a run waits for must not import slow libraries that it does not need."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.integration

PROVIDERS = (
    *("stacks.rollouts.rollout", "stacks.taken_over"),
    *("storage.volumes.volume_homes", "storage.failover.failover_resources"),
    *("members.swarm_init", "phones.contact", "storage.backups.scheduled_backups"),
)


@pytest.mark.parametrize(
    ("modules", "slow"),
    [
        (["cloudlet.cli.commands.up"], {"pulumi", "paramiko", "pydantic", "rich"}),
        (["cloudlet.program.checks"], {"pulumi_docker", "components.stack"}),
        (
            [f"components.{name}" for name in PROVIDERS],
            {"pydantic", "pulumi_docker", "jsonschema", "paramiko", "cryptography"},
        ),
    ],
    ids=["before Pulumi starts", "before the roll call", "in the provider"],
)
def test_up_loads_no_slow_library_too_early(modules, slow):
    program = f"import sys, {', '.join(modules)}; print(*sys.modules)"
    assert not slow & {*subprocess.check_output([sys.executable, "-c", program], text=True).split()}
