"""Validates a running swarm that cloudlet is about to adopt, and lists its stacks."""

from collections.abc import Iterator, Mapping
from typing import Any, TypedDict

import pulumi

from components.compose.identifiers import NAMESPACE_LABEL
from components.dynamic import echo
from components.project.program_terms import lab_source, phone_setting, role_setting, setting_name
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_api import name_of, nodes_by_id, swarm_state
from components.remote.swarm_objects import NodeObject

_KINDS = ("services", "networks", "secrets", "configs")


class _MemberProps(TypedDict):
    address: pulumi.Input[str]
    labels: dict[str, str]


# By the phone's name in the lab's config file.
Members = Mapping[str, _MemberProps]


def check_made_by_hand(manager: Engine, members: Members) -> None:
    """Raises PhoneError if the lab's config file lacks a node or label of a hand-made swarm."""
    if lines := [*_unconfigured_nodes(manager, members)]:
        start = f"{manager.phone} manages a swarm that cloudlet did not make. To take it over:"
        end = f"Or, to delete that swarm, run `docker swarm leave --force` on {manager.phone}"
        raise PhoneError("\n".join([start, *lines, end]))


def refuse_worker(phone: Engine) -> None:
    """Raises PhoneError if the phone that would start a new swarm is a worker in another one."""
    if others := swarm_state(phone).get("RemoteManagers"):
        addresses = ", ".join(sorted(other["Addr"].rpartition(":")[0] for other in others))
        raise PhoneError(
            f"{phone.phone} is a worker in the swarm of {addresses}. To take that swarm over, "
            f"give that phone {role_setting('manager')} in {lab_source()}. Or, to start a new "
            f"swarm, run `docker swarm leave --force` on {phone.phone}"
        )


def _unconfigured_nodes(manager: Engine, members: Members) -> Iterator[str]:
    names = {member["address"]: name for name, member in members.items()}
    for node in nodes_by_id(manager).values():
        name = names.get(address_of(node))
        labels: dict[str, str] = node["Spec"].get("Labels") or {}
        if name is None and node["Status"]["State"] == "ready":
            yield (
                f"- write its node at {address_of(node)} into {setting_name('cloudlet:phones')}, "
                "because the lab's phones now accept new connections only from each other"
            )
        elif name is not None:
            # Removing a label would stop the tasks whose constraints need it.
            for key in sorted(labels.keys() - members[name]["labels"].keys()):
                setting = phone_setting(name, "labels")
                yield f'- write its label {key}: "{labels[key]}" into {setting}'


def list_stacks(manager: Engine, members: Members, services: list[str] | None) -> list[str]:
    """Returns the swarm's stack names, and prints the nodes and services that the lab's config file
    lacks. ``services`` are the configured service names, or ``None`` if they are unknown."""
    specs_by_kind = {kind: [*map(_spec, manager.get(f"/{kind}"))] for kind in _KINDS}
    addresses = {member["address"] for member in members.values()}
    others = {
        "nodes": [
            f"{name_of(node)} ({address_of(node)})"
            for node in nodes_by_id(manager).values()
            if name_of(node) not in members and address_of(node) not in addresses
        ],
        "services": [
            spec["Name"]
            for spec in specs_by_kind["services"]
            if services is not None and spec["Name"] not in services
        ],
    }
    for kind, names in others.items():
        if names:
            echo(
                f"{lab_source().capitalize()} does not have these {kind} of the swarm, so they "
                f"stay as they are: {', '.join(sorted(names))}"
            )
    labels: list[dict[str, str]] = [
        spec.get("Labels") or {} for k in _KINDS for spec in specs_by_kind[k]
    ]
    return sorted(
        {spec_labels[NAMESPACE_LABEL] for spec_labels in labels if NAMESPACE_LABEL in spec_labels}
    )


def _spec(item: dict[str, Any]) -> dict[str, Any]:
    return item.get("Spec") or item


def address_of(node: NodeObject) -> str:
    """Returns the node's address. For the leader, only ``ManagerStatus`` has a usable one."""
    managing = node.get("ManagerStatus") or {}
    return managing.get("Addr", "").rpartition(":")[0] or node["Status"].get("Addr", "")
