"""Stops an `up` after a `down` that ended halfway.

Pulumi first drops the resources with the option ``deleted_with`` from its state, and then deletes
the swarm. If `down` ends between these steps, services still run that the state lacks, and `up`
would remove some of them and then fail.
"""

import hashlib
import json
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.base import atomic_file
from components.project.hints import hint
from components.project.layout import current_layout
from components.state.records import Record
from components.state.swarms import DeployedRollCall, DeployedSwarm


def marker(stack: PulumiStack) -> Path:
    """Returns the path of the marker file that exists from the start of `down` until it ends."""
    return current_layout().down_marker(stack.name)


def begin(stack: PulumiStack) -> None:
    """Writes the file that marks a `down` as unfinished. A repeated `down` keeps the first file."""
    try:
        revision, dependents = _swarm_in_state(stack)
    except OperationError:
        # Pulumi's destroy then repairs the state, or reports the error.
        return
    if revision and revision != _marked(stack)[0]:
        marker(stack).parent.mkdir(exist_ok=True)
        atomic_file.write(marker(stack), f"{revision} {dependents}")


def check(stack: PulumiStack) -> None:
    """Raises OperationError if an interrupted `down` has left Pulumi's state half emptied."""
    marked, before = _marked(stack)
    if not marked:
        return
    revision, dependents = _swarm_in_state(stack)
    if revision == marked and dependents < before:
        raise OperationError(
            "`down` has not finished, so services may run that Pulumi's state no longer has. To "
            f"remove the rest, run `{hint('down', stack=stack.name)}` again. To keep the lab, run "
            f"`{hint('take-over', stack=stack.name)}`"
        )
    marker(stack).unlink(missing_ok=True)


def _marked(stack: PulumiStack) -> tuple[str, int]:
    try:
        revision, dependents = marker(stack).read_text("ascii").split()
        return revision, int(dependents)
    except FileNotFoundError, ValueError:
        return "", 0


def _swarm_in_state(stack: PulumiStack) -> tuple[str, int]:
    """Returns a hash that identifies the last `up` or `restore` (empty if Pulumi's state has no
    swarm), and the number of resources that have Pulumi's option ``deleted_with``."""
    saved = stack.resources()
    if not DeployedSwarm.all(saved):
        return "", 0
    revisions = [roll_call.revision for roll_call in DeployedRollCall.all(saved)]
    digest = hashlib.sha256(json.dumps(revisions, sort_keys=True).encode()).hexdigest()
    return digest, sum(record.deleted_with is not None for record in Record.all(saved))
