"""Reads from Pulumi's state the phones and stacks that a program declares in code. Does no I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from pydantic import SecretStr

from components.compose.identifiers import ARCHITECTURE_LABEL, PHONE_LABEL
from components.config import LabConfig, StackConfig
from components.config.fields import from_root
from components.config.lab import RegistryConfig
from components.config.model import Battery, Configuration, Routing, WrittenSwarm
from components.config.model.phones import PhoneSsh, WrittenPhone, WrittenSsh
from components.config.resolving import resolve
from components.placement.constraints import Node
from components.remote.ssh import Host
from components.state import identities
from components.state.phones import DeployedCondition, DeployedPhone, PhoneComponent
from components.state.records import Saved, current
from components.state.stacks import DeployedService
from components.state.storage import DeployedCopies
from components.state.swarms import DeployedMember, DeployedRegistry, DeployedSwarm, SwarmComponent
from components.storage.folders.stack_paths import StackPaths

from .errors import OperationError
from .plain_file import HIDDEN


def has_members(saved: Saved) -> bool:
    """Returns whether the state has the managers of a swarm. After `restore`, it has not."""
    names = {phone.parent_name for phone in DeployedPhone.all(saved)}
    swarms = DeployedSwarm.all(current(saved))
    return bool(swarms) and all(names.issuperset(swarm.leaders) for swarm in swarms)


def is_encrypted(saved: Saved) -> bool:
    """Returns whether a phone's address is a secret, so that Pulumi must decrypt the state."""
    saved = current(saved)
    return any(one.is_encrypted for one in (*DeployedPhone.all(saved), *DeployedMember.all(saved)))


def hosts(saved: Saved, root: Path) -> dict[str, Host]:
    """Returns each phone's SSH host, with its recorded host key."""
    hosts_by_name: dict[str, Host] = {}
    for phone in DeployedPhone.all(current(saved)):
        host = Host.from_inputs(phone.login)
        key_file = str(from_root(root, host.key_file))
        hosts_by_name[host.name] = replace(host, key_file=key_file, host_key=phone.host_key)
    return hosts_by_name


def settings(name: str, saved: Saved, root: Path) -> LabConfig:
    """Returns those settings that commands use, as a lab's file would have them for this state.

    Raises:
        OperationError: the state has several swarms, or no manager.
    """
    saved = current(saved)
    swarms, logins = DeployedSwarm.all(saved), hosts(saved, root)
    if len(swarms) > 1:
        raise OperationError(
            f"the Pulumi stack {name} has {len(swarms)} swarms, but a command works on one; give "
            "each Swarm a Pulumi stack of its own"
        )
    members = {member.name: member for member in DeployedMember.all(saved)}
    # A first `up` may have failed before the swarm had members, and `shell` helps to find out why.
    roles = {key: member.role for key, member in members.items()}
    managers = [key for key in logins if not members or roles.get(key) == "manager"]
    if not managers:
        raise OperationError(
            f"the state of the Pulumi stack {name} has no manager; run `pulumi up`. If the state "
            "is in a different backend, run `pulumi login`, or set PULUMI_BACKEND_URL"
        )
    first = logins[managers[0]]
    written = Configuration.model_construct(
        phones={
            key: _phone(host, members.get(key), is_manager=key in managers)
            for key, host in logins.items()
        },
        ssh=WrittenSsh.model_construct(user=first.user, private_key_file=first.key_file),
        phone_passwords={
            phone.login["name"]: SecretStr(phone.password)
            for phone in DeployedPhone.all(saved)
            if phone.password is not None
        },
        battery=_battery(saved),
        routing=routing(saved),
        swarm=_swarm(swarms[0].settings if swarms else {}),
    )
    registries = (
        RegistryConfig(phone=one.phone, port=int(one.port), cache_mb=int(one.cache_mb))
        for one in DeployedRegistry.all(saved)
    )
    lab = resolve(written, root, plain={})
    return replace(
        lab,
        name=name,
        backup=lab.backup if DeployedCopies.all(saved) else None,
        declines_backup=not any(swarm.wants_backup for swarm in SwarmComponent.all(saved)),
        registry=next(registries, None),
        program_stacks=stacks(saved, root, every=True),
    )


def stacks(saved: Saved, root: Path, *, every: bool) -> dict[str, StackConfig]:
    """Returns the stacks that have keyword arguments. With ``every``, it also returns all other
    stacks, without their files."""
    composed = {one.parent for one in DeployedService.all(saved) if "image" in (one.storage or ())}
    configs: dict[str, StackConfig] = {}
    for name, stack in identities.components(current(saved)).items():
        source, variables = stack.source or {}, stack.variables or {}
        if source or every:
            configs[name] = StackConfig(
                name=name,
                files=tuple(from_root(root, file) for file in source.get("files", ())),
                compose=source.get("compose", stack.urn in composed),
                variables={
                    key: HIDDEN if text is None else text for key, text in variables.items()
                },
                lab_secrets=(),
            )
    return configs


def stack_paths(decrypted: Saved) -> dict[str, StackPaths]:
    """Returns the paths from which the last `up` loaded each stack that has recorded them."""
    stacks = identities.components(current(decrypted))
    return {name: StackPaths.from_json(one.paths) for name, one in stacks.items() if one.paths}


def with_members(lab: LabConfig, nodes: Sequence[Node]) -> LabConfig:
    """Returns the lab with only the phones of ``nodes``, in their roles. Without a known manager,
    as after a rename that is not deployed yet, the lab stays as it is."""
    known = {node.name: node for node in nodes}
    phones = {
        name: replace(phone, role=node.role, labels=node.labels, availability=node.availability)
        for name, phone in lab.phones.items()
        if (node := known.get(name))
    }
    changed = replace(lab, phones=phones)
    return changed if changed.managers else lab


def _phone(host: Host, member: DeployedMember | None, *, is_manager: bool) -> WrittenPhone:
    role = "manager" if is_manager else "worker"
    ssh = PhoneSsh.model_construct(host=host.host, port=host.port, user=host.user)
    if member is None:
        return WrittenPhone.model_construct(address=host.host, role=role, ssh=ssh)
    return WrittenPhone.model_construct(
        address=member.address or host.host,
        role=role,
        labels=_own_labels(member.labels or {}),
        availability=member.availability or "active",
        ssh=ssh,
    )


def routing(saved: Saved) -> Routing:
    """Returns ``host`` if any phone has it, as the Swarm does."""
    return "host" if any(phone.routing == "host" for phone in PhoneComponent.all(saved)) else "mesh"


def _swarm(stored: Mapping[str, Any]) -> WrittenSwarm:
    keys = ("address_pool", "address_pool_mask", "data_path_port")
    return WrittenSwarm().model_copy(update={key: stored[key] for key in keys if stored})


def _battery(saved: Saved) -> Battery:
    """Returns the highest ceiling, so that `status` blames no phone for having its own."""
    programs = [one.programs or {} for one in DeployedCondition.all(saved)]
    return Battery.model_construct(
        ceiling=max((program.get("battery.ceiling", 100) for program in programs), default=100),
    )


def _own_labels(labels: Mapping[str, str]) -> dict[str, str]:
    return {
        key: text for key, text in labels.items() if key not in (PHONE_LABEL, ARCHITECTURE_LABEL)
    }
