"""Deletes the networks whose name or subnet a new network needs, after stopping their services."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from threading import Lock
from typing import Any

from components.base.polling import wait_until
from components.compose import Network
from components.compose.identifiers import CREATED_EXTERNAL_LABEL, NAMESPACE_LABEL
from components.project.hints import hint
from components.remote import host_cache
from components.remote.engine_api import Engine
from components.remote.parallel import map_all
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import manager_of
from components.run import shared
from components.services import held_spec, leftovers
from components.services.held_spec import OldNetworks
from components.storage.unfinished.decision import Resume, decide
from components.storage.unfinished.snapshot import Snapshot

from . import predecessors
from .network_plan import overlap, own_subnets


@dataclass(frozen=True, kw_only=True)
class Lab:
    """``removed`` has the ids of the networks that may be deleted. Only ``services`` may be
    stopped; the ``staying`` ones are still in the files."""

    access: Mapping[str, Any]
    hosts: Mapping[str, Host]
    removed: Collection[str]
    services: Collection[str]
    staying: Collection[str]
    guarded_stacks: Collection[str]


class _Turn:
    """Two new networks may have the same predecessor."""

    def __init__(self) -> None:
        self.mutex = Lock()


def clear_for(network: Network, lab: Lab) -> None:
    """Deletes the network's predecessors. Raises PhoneError, and then leaves no service stopped."""
    with shared(_Turn).mutex, manager_of(lab.access) as manager:
        blockers = [old for old in manager.get("/networks") if _blocks(old, network, lab.removed)]
        if not blockers:
            return
        users = sorted(
            {name for old in blockers for name in leftovers.users_of(old["Id"], manager)}
        )
        if foreign := [name for name in users if name not in lab.services]:
            raise PhoneError(_in_use(network, blockers, ", ".join(foreign)))
        host_cache.remember_all(lab.hosts)
        staying = [name for name in users if name in lab.staying]
        predecessors.refuse_data_loss(manager, staying, lab.guarded_stacks)

        names_by_id = {old["Id"]: [old["Name"], network.name] for old in blockers}
        try:
            map_all(partial(_detach, lab.access, names_by_id), users)
            for old in blockers:
                _delete(manager, old, network)
        except PhoneError:
            _resume(manager, users)
            raise


def _blocks(old: Mapping[str, Any], network: Network, removed: Collection[str]) -> bool:
    labels: Mapping[str, str] = old.get("Labels") or {}
    # The state also knows external networks that the user has created.
    if old["Id"] not in removed or not labels.keys() & {NAMESPACE_LABEL, CREATED_EXTERNAL_LABEL}:
        return False
    ipam: Mapping[str, Any] = old.get("IPAM") or {}
    pools: Sequence[Mapping[str, str]] = ipam.get("Config") or []
    subnets = [pool["Subnet"] for pool in pools if pool.get("Subnet")]
    return old["Name"] == network.name or overlap(subnets, own_subnets(network))


def _detach(access: Mapping[str, Any], networks: OldNetworks, service: str) -> None:
    with manager_of(access) as manager:
        predecessors.detach(manager, service, networks)


def _delete(manager: Engine, old: Mapping[str, Any], network: Network) -> None:
    if users := leftovers.users_of(old["Id"], manager):
        raise PhoneError(
            f"the old network {old['Name']} stays, because {min(users)} uses it again after a "
            f"different failure; `{hint('up')}` tries the change again"
        )
    delete = partial(leftovers.try_delete, manager, "networks", old)
    if not wait_until(delete, leftovers.RELEASE_TIMEOUT_SECONDS):
        raise PhoneError(_in_use(network, [old], "a container outside of the lab"))


def _resume(manager: Engine, services: Collection[str]) -> None:
    # The caller's error is the one to report, and `status` names what is still stopped.
    with suppress(PhoneError):
        specs = predecessors.all_specs(manager)
        # Rollouts run in a different process, so any successor may be in the middle of one.
        for action in decide(Snapshot(specs=specs, coming=held_spec.successors_in(specs))):
            if isinstance(action, Resume) and action.service in services:
                with suppress(PhoneError):
                    action.run(manager)


def _in_use(network: Network, blockers: Sequence[Mapping[str, Any]], user: str) -> str:
    names = " and ".join(old["Name"] for old in blockers)
    is_name = any(old["Name"] == network.name for old in blockers)
    return (
        f"the old network {names} must be deleted before {network.name} can be created, but "
        f"{user} uses it. Disconnect that, or write a different "
        f"{'`name:`' if is_name else 'subnet'} for the new network"
    )
