"""What the first release wrote and registered: every later one must go on with it."""

from __future__ import annotations

import io
import json
import os
import subprocess
import sys
import tarfile
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from cloudlet.operations.backup import archive
from components.compose.identifiers import MARK_LABEL
from components.images.versions import image_lock, lock_file

ROOT = Path(__file__).parents[3]
# It only counted a service's replicas, and is taken out of a state without touching anything.
LET_GO = "cloudlet:Scale "
# It has log options without a driver, which the first release hashed as `json-file`.
READ_DIFFERENTLY = "pulumi-python:dynamic/cloudlet:Rollout garden-well-rollout"
DATA = ROOT / "tests" / "upgrade" / "first"
PASSPHRASE = "drawer-of-old-phones"


def test_a_stored_lock_has_the_same_images_and_builds() -> None:
    lock = lock_file.read((DATA / "lock.yml").read_text(), source="lock.yml").shared
    assert lock.keys() == {"busybox:1", "garden/bird:1", "ghcr.io/garden/well:2.1"}
    found = image_lock.find(lock, "docker.io/library/busybox:1")
    assert found is not None
    assert found.digest == f"sha256:{'ab12' * 16}"
    assert found.platforms == ("linux/amd64", "linux/arm/v7", "linux/arm64")


def test_a_stored_backup_opens_with_its_passphrase() -> None:
    backup = archive.read(DATA / "backup.tar.gz.age", lambda: PASSPHRASE)
    assert (backup.stack, backup.phone) == ("dev", "phone-1")
    assert (backup.swarm_id, backup.node_id) == ("garden-swarm", "garden-node")
    assert backup.made == datetime(2026, 12, 1, 7, 30, tzinfo=UTC)
    assert "cloudlet:phones:" in backup.configuration
    assert backup.state["version"] == 3
    with tarfile.open(fileobj=io.BytesIO(backup.swarm)) as swarm:
        assert swarm.getnames() == ["swarm/docker-state.json"]


def test_another_passphrase_does_not_open_it() -> None:
    with pytest.raises(archive.OperationError, match="the passphrase is wrong"):
        archive.read(DATA / "backup.tar.gz.age", lambda: "guess")


@pytest.fixture(scope="module")
def registered() -> tuple[dict[str, Any], dict[str, Any]]:
    """What the first release's program registered for a lab, and what today's does."""
    program = ROOT / "tests/support/garden_program.py"
    done = subprocess.run(
        [sys.executable, program],
        cwd=ROOT,
        env={**os.environ, "PYTHONPATH": "."},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return json.loads((DATA / "registered.json").read_text()), json.loads(done.stdout)


@pytest.mark.integration
def test_every_resource_keeps_its_type_and_name(
    registered: tuple[dict[str, Any], dict[str, Any]],
) -> None:
    first, today = registered
    gone = {name for name in first if LET_GO not in name} - today.keys()
    assert gone == set()


@pytest.mark.integration
def test_the_inputs_of_running_resources_do_not_change(
    registered: tuple[dict[str, Any], dict[str, Any]],
) -> None:
    """One would restart a service, or make a network anew under its tasks."""
    first, today = registered
    deciding = {name: inputs for name, inputs in first.items() if inputs is not None}
    assert len([name for name in deciding if ":Rollout " in name]) == 3
    del deciding[READ_DIFFERENTLY]
    assert {name: _without_mark(today[name]) for name in deciding} == deciding


def _without_mark(inputs: dict[str, Any]) -> dict[str, Any]:
    """Pulumi ignores a change of these labels, so only a new object gets the mark.
    `test_recorded_lab.py` shows that with the real engine."""
    if "labels" not in inputs:
        return inputs
    return inputs | {"labels": [one for one in inputs["labels"] if one["label"] != MARK_LABEL]}
