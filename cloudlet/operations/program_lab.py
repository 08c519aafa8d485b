"""Reads from Pulumi's state the phones and stacks that a program declares in code. Does no I/O."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

from pydantic import SecretStr

from components.compose.identifiers import ARCHITECTURE_LABEL, PHONE_LABEL
from components.config import LabConfig, StackConfig
from components.config.fields import from_root
from components.config.lab import RegistryConfig
from components.config.model import Battery, Configuration, Routing, WrittenSwarm
from components.config.model.phones import PhoneSsh, WrittenPhone, WrittenSsh
from components.config.resolving import resolve
from components.mounted_folders.stack_paths import StackPaths
from components.placement.constraints import Node
from components.remote.ssh import Host
from components.state.saved_state import SavedResource, of_type, plain

from .errors import OperationError
from .plain_file import HIDDEN

Saved = Sequence[SavedResource]


def has_members(saved: Saved) -> bool:
    """Returns whether the state has the managers of a swarm. After `restore`, it has not."""
    names = {contact["parent"].rpartition("::")[2] for contact in of_type(saved, "Contact")}
    swarms = _inputs(saved, "SwarmInit")
    return bool(swarms) and all(names.issuperset(swarm["leaders"]) for swarm in swarms)


def is_encrypted(saved: Saved) -> bool:
    """Returns whether a phone's address is a secret, so that Pulumi must decrypt the state."""
    all_inputs = [*_inputs(saved, "Contact"), *_inputs(saved, "Membership")]
    return '"ciphertext"' in json.dumps(
        [[inputs["phone"], inputs.get("address")] for inputs in all_inputs]
    )


def hosts(saved: Saved, root: Path) -> dict[str, Host]:
    """Returns each phone's SSH host, with its recorded host key."""
    hosts_by_name: dict[str, Host] = {}
    for contact in of_type(_living(saved), "Contact"):
        host = Host.from_inputs(_plain(contact["inputs"]["phone"]))
        key_file = str(from_root(root, host.key_file))
        hosts_by_name[host.name] = replace(
            host, key_file=key_file, host_key=contact["outputs"]["host_key"]
        )
    return hosts_by_name


def settings(name: str, saved: Saved, root: Path) -> LabConfig:
    """Returns those settings that commands use, as a lab's file would have them for this state.

    Raises:
        OperationError: the state has several swarms, or no manager.
    """
    swarms, logins = _inputs(saved, "SwarmInit"), hosts(saved, root)
    if len(swarms) > 1:
        raise OperationError(
            f"the Pulumi stack {name} has {len(swarms)} swarms, but a command works on one; give "
            "each Swarm a Pulumi stack of its own"
        )
    members = {member["phone"]["name"]: member for member in _inputs(saved, "Membership")}
    # A first `up` may have failed before the swarm had members, and `shell` helps to find out why.
    managers = [
        key for key in logins if not members or members.get(key, {}).get("role") == "manager"
    ]
    if not managers:
        raise OperationError(
            f"the state of the Pulumi stack {name} has no manager; run `pulumi up`. If the state "
            "is in a different backend, run `pulumi login`, or set PULUMI_BACKEND_URL"
        )
    first = logins[managers[0]]
    phones = {
        key: WrittenPhone.model_construct(
            address=members.get(key, {}).get("address", host.host),
            role="manager" if key in managers else "worker",
            labels=_own_labels(members.get(key, {}).get("labels", {})),
            availability=members.get(key, {}).get("availability", "active"),
            ssh=PhoneSsh.model_construct(host=host.host, port=host.port, user=host.user),
        )
        for key, host in logins.items()
    }
    passwords = {
        contact["phone"]["name"]: contact["password"] for contact in _inputs(saved, "Contact")
    }
    written = Configuration.model_construct(
        phones=phones,
        ssh=WrittenSsh.model_construct(user=first.user, private_key_file=first.key_file),
        phone_passwords={
            key: SecretStr(password) for key, password in passwords.items() if type(password) is str
        },
        battery=_battery(saved),
        routing=_routing(saved),
        swarm=_swarm(swarms[0]["settings"] if swarms else {}),
    )
    registries = (
        RegistryConfig(
            phone=registry["name"], port=int(registry["port"]), cache_mb=int(registry["cache_mb"])
        )
        for registry in _inputs(saved, "Registry")
    )
    lab = resolve(written, root, plain={})
    wants_backup = any(
        _outputs(resource).get("backup")
        for resource in _living(saved)
        if resource["type"] == "cloudlet:index:Swarm"
    )
    return replace(
        lab,
        name=name,
        backup=lab.backup if of_type(saved, "Copies") else None,
        declines_backup=not wants_backup,
        registry=next(registries, None),
        program_stacks=stacks(saved, root, every=True),
    )


def stacks(saved: Saved, root: Path, *, every: bool) -> dict[str, StackConfig]:
    """Returns the stacks that have keyword arguments. With ``every``, it also returns all other
    stacks, without their files."""
    rollouts = of_type(saved, "Rollout")
    composed = {
        rollout.get("parent")
        for rollout in rollouts
        if "image" in rollout["inputs"].get("storage", ())
    }
    configs: dict[str, StackConfig] = {}
    for name, urn, source in _sources(saved):
        if source or every:
            configs[name] = StackConfig(
                name=name,
                files=tuple(from_root(root, file) for file in source.get("files", ())),
                compose=source.get("compose", urn in composed),
                variables=_older_variables(source),
                lab_secrets=(),
            )
    return configs


def stack_paths(decrypted: Saved) -> dict[str, StackPaths]:
    """Returns the paths from which the last `up` loaded each stack that has recorded them."""
    return {
        name: StackPaths.from_json(plain(source["paths"]))
        for name, _, source in _sources(decrypted)
        if "paths" in source
    }


def _sources(saved: Saved) -> Iterator[tuple[str, str, Mapping[str, Any]]]:
    """Yields each Stack's name in Docker, its URN, and its output ``source``."""
    outputs = {resource.get("urn"): _outputs(resource) for resource in _living(saved)}
    for check in of_type(_living(saved), "Compatibility"):
        urn = check.get("parent", "")
        yield check["inputs"]["stack"], urn, outputs.get(urn, {}).get("source", {})


def _older_variables(source: Mapping[str, Any]) -> dict[str, str]:
    """Returns the variables that an older release stored in the place of ``paths``. Of most, it
    stored only the name."""
    return source.get("variables", {}) | dict.fromkeys(source.get("secrets", ()), HIDDEN)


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


def _routing(saved: Saved) -> Routing:
    """Returns ``host`` if any phone has it, as the Swarm does."""
    phones = (resource for resource in _living(saved) if resource["type"] == "cloudlet:index:Phone")
    stored = [_outputs(phone).get("routing") or _older_routing(phone, saved) for phone in phones]
    return "host" if "host" in stored else "mesh"


def _older_routing(phone: SavedResource, saved: Saved) -> Routing:
    """Returns the routing of a Phone from an older release, which has no such output. Its state
    has the routing only as the argument of the preflight script."""
    for resource in saved:
        if resource["type"] == "command:remote:Command" and resource["parent"] == phone["urn"]:
            command = str(resource["inputs"]["create"])
            if "/preflight-" in command and command.endswith(" host"):
                return "host"
    return "mesh"


def _outputs(resource: SavedResource) -> dict[str, Any]:
    return resource.get("outputs") or {}


def _swarm(stored: Mapping[str, Any]) -> WrittenSwarm:
    keys = ("address_pool", "address_pool_mask", "data_path_port")
    return WrittenSwarm().model_copy(update={key: stored[key] for key in keys if stored})


def _battery(saved: Saved) -> Battery:
    """Returns the highest ceiling, so that `status` blames no phone for having its own."""
    programs = [condition.get("programs", {}) for condition in _inputs(saved, "Condition")]
    return Battery.model_construct(
        ceiling=max((program.get("battery.ceiling", 100) for program in programs), default=100),
        untried_switches=any("battery.untriedSwitches" in program for program in programs),
    )


def _own_labels(labels: Mapping[str, str]) -> dict[str, str]:
    return {
        key: text for key, text in labels.items() if key not in (PHONE_LABEL, ARCHITECTURE_LABEL)
    }


def _living(saved: Saved) -> Saved:
    return [resource for resource in saved if not resource.get("delete")]


def _inputs(saved: Saved, noun: str) -> list[dict[str, Any]]:
    return [_plain(resource["inputs"]) for resource in of_type(_living(saved), noun)]


def _plain(value: Any) -> Any:
    if isinstance(value := plain(value), dict):
        return {key: _plain(member) for key, member in cast("dict[str, Any]", value).items()}
    return value
