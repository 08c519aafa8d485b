"""Detects and replaces a Pulumi state that lacks the latest changes made to the running lab."""

import json
import os
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from typing import Any

from cloudlet.operations.backup import backup_passwords
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from cloudlet.operations.swarm import carry_over, moved
from cloudlet.pulumi_run.environment import pulumi_environment
from components.base import atomic_file
from components.dynamic import outdated_state
from components.phones.roll_call import if_a_phone_is_off
from components.project import ownership
from components.project.layout import current_layout
from components.remote.parallel import query_all
from components.remote.ssh import AuthenticationError, Host, OtherLabError, connect
from components.state import state_edits
from components.state.saved_state import resources_in
from components.storage.backups import password_changes

# Longer than the connect timeout, so that the error says that the phone is off.
PROBE_TIMEOUT_SECONDS = 20.0


def refuse_old(state: Mapping[str, Any]) -> None:
    """Locks the lab against other cloudlet runs. Raises PhoneError if one of them has the lock, or
    if the lab has a change that this Pulumi state lacks."""
    backend = pulumi_environment(current_layout())["PULUMI_BACKEND_URL"]
    outdated_state.refuse(resources_in(state), backend)


def allow_other_labs_phones(lab: DeployedLab, echo: Callable[[str], None], *, yes: bool) -> None:
    """Lets this command and its `up` use the lab's phones that belong to a different lab. Raises
    OperationError if the user declines."""

    def log_in(host: Host) -> None:
        # The other lab may have a different SSH key.
        password = lab.configured.phones[host.name].password
        with connect(host, password.get_secret_value() if password else None):
            pass

    answers = query_all(log_in, lab.hosts, PROBE_TIMEOUT_SECONDS)
    owners = {
        name: answer.owner for name, answer in answers.items() if isinstance(answer, OtherLabError)
    }
    if not owners:
        return
    for name, owner in owners.items():
        echo(f"{name} belongs to the lab {owner}")
    confirm(
        f"This gives these phones to the lab {lab.stack.name}, with their volumes and any swarm "
        "that they manage. Their present lab can then neither change nor remove them.",
        yes=yes,
    )
    os.environ[ownership.TAKE_OVER] = "1"


def forget_state(lab: DeployedLab, echo: Callable[[str], None], *, yes: bool) -> None:
    """Empties Pulumi's state after confirmation, so the next `up` rebuilds it from the running lab.
    If all managers have a new address, it also dissolves their swarm, so `up` creates a new one.

    Raises:
        OperationError: a phone is off or shows a different host key, or the user declined.
    """
    state = lab.stack.read_state()
    has_state = bool(resources_in(state))
    if has_state:
        _check_phones(lab)
    question = (
        f"This replaces your state of the lab {lab.stack.name} by a new one, which comes from the "
        f"running lab. Then it changes the lab as your {lab.stack.file.name} says. If your files "
        "are older than those of a different admin, this undoes that admin's work."
    )
    swarm = moved.find(lab)
    kept = carry_over.collect(lab, swarm)
    if lines := ([swarm.question()] if swarm else []) + [question] * has_state:
        confirm("\n".join([*lines, *kept.describe()]), yes=yes)
    kept.save(echo)
    if swarm:
        moved.end(lab, swarm, echo)
    if not has_state:
        return
    copy = (
        current_layout().generated
        / f"{lab.stack.name}-state-{datetime.now(UTC):%Y%m%d-%H%M%S}.json"
    )
    backup_passwords.keep_deployed(lab.stack)
    if lab.configured.backup and lab.configured.backup.addresses:
        password_changes.remember_repositories(lab.hosts, resources_in(state))
    atomic_file.write(copy, json.dumps(state))
    lab.stack.replace_state(state_edits.emptied(state))
    echo(f"Your old state is in {copy}")


def _check_phones(lab: DeployedLab) -> None:
    """Verifies each phone's identity over SSH, while Pulumi's state still has the host keys."""
    problems = query_all(_log_in, lab.hosts, PROBE_TIMEOUT_SECONDS).values()
    # A phone that is new in the lab's config file does not accept the key yet.
    if lines := [
        str(error) for error in problems if error and type(error) is not AuthenticationError
    ]:
        raise OperationError("\n".join([*lines, f"Nothing was done. {if_a_phone_is_off()}"]))


def _log_in(host: Host) -> None:
    with connect(host):
        pass
