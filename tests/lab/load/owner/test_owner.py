"""An owner's commands during and after faults lose no data, and cloudlet's advice leads on."""

import os
import subprocess
import time
from pathlib import Path

import pytest

from tests.support.lab.harness import NAME, ROOT, cloudlet

pytestmark = pytest.mark.slow

SEEDS = os.environ.get("CLOUDLET_SEED", "1").replace(",", " ").split()
ROUNDS = int(os.environ.get("CLOUDLET_ROUNDS", "5"))
ONLY = os.environ.get("CLOUDLET_ROUND")
LOGS = Path(os.environ.get("CLOUDLET_LOGS", ROOT / ".cloudlet" / "load_test"))
TICK = os.environ.get("CLOUDLET_FAILOVER_TICK", "4")


def test_each_round_keeps_the_rules_for_data_and_the_users_lab_is_untouched(
    removed_at_the_end, capfd
):
    own = (ROOT / "Pulumi.dev.yaml").read_bytes()
    folder = LOGS / f"owner-{NAME}-{time.strftime('%Y%m%d-%H%M%S')}"
    options = [f"--lab={NAME}", f"--seed={','.join(SEEDS)}", f"--folder={folder}", "--keep-going"]
    options.append(f"--round={ONLY}" if ONLY else f"--rounds={ROUNDS}")
    with capfd.disabled():
        done = subprocess.run(
            cloudlet("campaign", "--owner", "--stack=dev", *options),
            cwd=ROOT,
            env=os.environ | {"CLOUDLET_FAILOVER_TICK": TICK},
            check=False,
        )
    assert done.returncode == 0, f"the logs are in {folder}"
    passed = (folder / "campaign.log").read_text().count(" passed in ")
    assert passed == len(SEEDS) * (1 if ONLY else ROUNDS)
    assert (ROOT / "Pulumi.dev.yaml").read_bytes() == own
    assert not (ROOT / f"Pulumi.campaign-{NAME}.yaml").exists()
