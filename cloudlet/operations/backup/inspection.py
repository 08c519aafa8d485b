"""Finds out what is left of a lab's phones and swarm, before a backup file is restored."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import (
    DeployedLab,
)
from cloudlet.operations.nodes import list_nodes_from
from components.project.hints import hint
from components.project.program_terms import by_form
from components.remote.engine_api import engine
from components.remote.parallel import query_all
from components.remote.ssh import (
    AuthenticationError,
    Host,
    HostKeyError,
    OtherLabError,
    PhoneError,
    PrivateKeyError,
    connect,
)
from components.remote.swarm_api import cluster_id, swarm_state
from components.state import state_edits
from components.state.saved_state import resources_in

from .archive import Backup

# Longer than the connect timeout, so that the error says that the phone is off.
PROBE_TIMEOUT_SECONDS = 20.0
# Docker itself waits 20 s for a leader.
SWARM_TIMEOUT_SECONDS = 45.0
LEADERLESS = "no leader"


@dataclass(frozen=True, kw_only=True)
class LabBeforeRestore:
    """What an inspection of the phones and the swarm has found before a backup is restored.

    ``shown`` has the SSH host keys of the reachable phones, and ``new_keys`` those that differ from
    the backup. ``unreachable`` has the error of each other phone. ``blank`` phones reject the lab's
    SSH key. ``alive`` is set if the backup's swarm, or the one in Pulumi's state, still has a
    leader. ``known`` counts the resources in Pulumi's state.
    """

    shown: Mapping[str, str]
    new_keys: Mapping[str, str]
    unreachable: Mapping[str, str]
    alive: bool
    known: int
    blank: Collection[str] = ()


def inspect_lab(lab: DeployedLab, backup: Backup) -> LabBeforeRestore:
    """Inspects the phones and the swarm before a restore. Changes nothing.

    Raises:
        OperationError: a phone manages a swarm without quorum, which `recover` could still save;
            or this computer has no usable SSH key, or one that the lab's own phones refuse.
        OtherLabError: a phone belongs to a different lab.
    """
    late = "accepts a connection but does not answer; reboot it"
    answers = query_all(_presented_host_key, lab.hosts, PROBE_TIMEOUT_SECONDS, late)
    _require_ssh_key(answers.values())
    shown = {name: key for name, key in answers.items() if not isinstance(key, PhoneError)}
    errors = {name: str(error) for name, error in answers.items() if name not in shown}
    new_keys = {
        name: key for name, key in shown.items() if lab.hosts[name].host_key not in ("", key)
    }
    # Replaced phones count, too: since the backup they may have joined a lab that still runs.
    hosts = {name: lab.hosts[name].with_host_key(key) for name, key in shown.items()}
    swarms = query_all(_swarm_of, hosts, SWARM_TIMEOUT_SECONDS)
    _refuse_other_labs([*answers.values(), *swarms.values()])
    state = lab.stack.read_state()
    # After `down` and `up`, the lab runs with a different swarm.
    alive = bool({backup.swarm_id, state_edits.swarm_id(state)} - {""} & {*swarms.values()})
    known = len(resources_in(state))
    blank = [name for name, swarm in swarms.items() if isinstance(swarm, AuthenticationError)]
    # If the swarm runs elsewhere, a manager without a leader is only partitioned from it.
    if not alive:
        _refuse_lost_quorum(backup, swarms)
        _require_access_to_known_phones(lab, backup, state, {name: shown[name] for name in blank})
    return LabBeforeRestore(
        shown=shown, new_keys=new_keys, unreachable=errors, alive=alive, known=known, blank=blank
    )


def _require_ssh_key(answers: Iterable[str | PhoneError]) -> None:
    for answer in answers:
        if isinstance(answer, PrivateKeyError):
            raise OperationError(
                "without an SSH key, cloudlet cannot tell whether the lab runs, so it restored "
                f"nothing on the phones. {answer}"
            )


def _refuse_other_labs(answers: Iterable[str | PhoneError]) -> None:
    for answer in answers:
        if isinstance(answer, OtherLabError):
            raise answer


def _refuse_lost_quorum(backup: Backup, swarms: Mapping[str, str | PhoneError]) -> None:
    for name, swarm in swarms.items():
        if swarm == LEADERLESS:
            raise OperationError(
                f"{name} still manages a swarm that has lost its quorum. This swarm is newer "
                "than the backup. To keep this swarm, run "
                f"`{hint('recover', phone=name, stack=backup.stack)}`; to use the backup instead, "
                f"run `docker swarm leave --force` on {name}"
            )


def _require_access_to_known_phones(
    lab: DeployedLab, backup: Backup, state: Mapping[str, Any], refusing: Mapping[str, str]
) -> None:
    """Raises OperationError if a phone that was not replaced refuses the SSH key.
    ``refusing`` has the host key of each phone that refuses it."""
    if not refusing:
        return
    # The lab's file and the state's outputs may already have the host key of a blank phone.
    recorded = {
        *state_edits.host_keys(backup.state).items(),
        *state_edits.contacted_host_keys(state).items(),
    }
    for name, key in refusing.items():
        if (name, key) in recorded:
            install = by_form(
                lab="install this one over USB, with "
                f"`{hint('adopt', phone=name, stack=backup.stack)}` and so on",
                program="add this one to their ~/.ssh/authorized_keys",
            )
            raise OperationError(
                f"{name} has its recorded host key, but refuses the SSH key "
                f"{lab.hosts[name].key_file}. cloudlet cannot tell whether the lab runs or has "
                "newer data, so it restored nothing on the phones. Use a key that the phones "
                f"accept, or {install}; then restore again"
            )


def with_host_keys(hosts: Mapping[str, Host], keys: Mapping[str, str]) -> dict[str, Host]:
    """Returns the hosts, with these SSH host keys instead of their own."""
    return {name: host.with_host_key(keys.get(name, host.host_key)) for name, host in hosts.items()}


def _presented_host_key(host: Host) -> str:
    """Returns the phone's SSH host key; empty if ``host`` has none pinned and the login fails."""
    try:
        with connect(host) as session:
            return session.host_key
    except HostKeyError as error:
        return error.shown
    except AuthenticationError:
        return host.host_key


def _swarm_of(host: Host) -> str:
    """Returns the id of the swarm that the phone manages; empty if it is not a manager."""
    with engine(host) as client:
        state = swarm_state(client)
    if not state["ControlAvailable"]:
        return ""
    try:
        list_nodes_from(host)
    except PhoneError:
        return LEADERLESS
    return cluster_id(state) or LEADERLESS
