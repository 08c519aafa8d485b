"""Finds the resources of a real phone, swarm or stack in a state, whatever their names. No I/O.

A secret address encrypts each input that has a phone. Ids, dependencies and the host key of a
``Contact`` are always readable.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from .records import Saved
from .saved_state import SavedResource, of_type
from .stacks import StackComponent


def phone_name(contact: SavedResource) -> str:
    """Returns the name of a ``Contact``'s phone. Its id is the name that the phone had first."""
    return contact["urn"].rpartition("::")[2].removesuffix("-contact")


def endpoint(phone: Mapping[str, Any]) -> str:
    """Returns the SSH host and port among a phone's properties; empty if the host is hidden."""
    return f"{phone['host']}:{phone['port']:.0f}" if isinstance(phone.get("host"), str) else ""


def contact(saved: Saved, id_: str | None, phone: Mapping[str, Any]) -> SavedResource | None:
    """Returns the ``Contact`` that Pulumi has matched with a phone, given the resource's id."""
    contacts = [resource for resource in of_type(saved, "Contact") if resource["id"] == id_]
    # A new phone may have taken the first name of a renamed one.
    contacts = [
        resource
        for resource in contacts
        if phone["host_key"] in ("", resource["outputs"]["host_key"])
    ]
    reached = [
        resource
        for resource in contacts
        if endpoint(resource["inputs"]["phone"]) == endpoint(phone)
    ]
    return next((matches[0] for matches in (contacts, reached) if len(matches) == 1), None)


def membership(saved: Saved, swarm_id: str | None, phone: SavedResource) -> list[SavedResource]:
    """Returns the ``Membership`` in a swarm of the phone with this ``Contact``, if it has one."""
    members = in_swarm(saved, "Membership", swarm_id)
    return [member for member in members if phone["urn"] in _sources(member, "phone")]


def has_swarm(saved: Saved, swarm_id: object) -> bool:
    """Returns whether the state is that of this swarm."""
    return any(resource.get("id") == swarm_id for resource in of_type(saved, "SwarmInit"))


def in_swarm(saved: Saved, noun: str, swarm_id: str | None) -> list[SavedResource]:
    """Returns one swarm's dynamic resources of a type."""
    resources = of_type(saved, noun)
    if noun != "Volumes":
        return [
            resource
            for resource in resources
            if swarm_id and resource["inputs"].get("swarm_id") == swarm_id
        ]
    # It is created before the swarm has an id.
    phones = {
        phone["urn"] for phone in of_type(saved, "Contact") if membership(saved, swarm_id, phone)
    }
    return [resource for resource in resources if phones & _sources(resource, "phones")]


def made_from(
    saved: Saved, noun: str, key: str, sources: Iterable[SavedResource]
) -> list[SavedResource]:
    """Returns the dynamic resources of a type whose input ``key`` comes from one of ``sources``."""
    urns = {source["urn"] for source in sources}
    return [resource for resource in of_type(saved, noun) if urns & _sources(resource, key)]


def swarms_on(saved: Saved, marks: Collection[str]) -> list[SavedResource]:
    """Returns the ``KnownManagers`` that list a phone with one of these host keys or endpoints."""
    phones = {
        phone["urn"]
        for phone in of_type(saved, "Contact")
        if phone["outputs"]["host_key"] in marks or endpoint(phone["inputs"]["phone"]) in marks
    }
    return [
        managers
        for managers in of_type(saved, "KnownManagers")
        # After `restore`, the state has no ``Contact``.
        if phones & _sources(managers, "hosts")
        or any(f"'{one}'" in str(managers["inputs"]) for one in marks)
    ]


def stack(saved: Saved, swarm_id: object, name: str) -> list[SavedResource]:
    """Returns the children of the ``Stack`` that deploys the Docker stack ``name`` to a swarm."""
    stacks = docker_stacks(saved)
    return [child for child in of_stacks(saved, swarm_id) if stacks[child["parent"]] == name]


def of_stacks(saved: Saved, swarm_id: object) -> list[SavedResource]:
    """Returns the children of each ``Stack`` of a swarm."""
    stacks = docker_stacks(saved)
    children = [child for child in saved if child.get("parent") in stacks]
    stack_urns = {
        child["parent"]
        for child in children
        if child.get("inputs", {}).get("swarm_id", "") == swarm_id
    }
    return [child for child in children if child["parent"] in stack_urns]


def docker_stacks(saved: Saved) -> dict[str, str]:
    """Returns the name in Docker of each ``Stack``, by its URN."""
    return {check["parent"]: check["inputs"]["stack"] for check in of_type(saved, "Compatibility")}


def components(saved: Saved) -> dict[str, StackComponent]:
    """Returns each ``Stack`` by its name in Docker."""
    names = docker_stacks(saved)
    return {names[stack.urn]: stack for stack in StackComponent.all(saved) if stack.urn in names}


def missing_alias(old: str, new: str) -> str:
    """Returns the error for a component that lacks an alias, from its old and its new URN."""
    (*_, old_type, old_name), (*_, new_type, name) = old.split("::", 3), new.split("::", 3)
    arguments = [f'name="{old_name}"'] * (old_name != name)
    arguments += ["parent=pulumi.ROOT_STACK_RESOURCE"] * (old_type != new_type)
    had_parent = old_type != new_type and "$" in old_type
    alias = f'"{old}"' if had_parent else f"pulumi.Alias({', '.join(arguments)})"
    kind = new_type.rpartition(":")[2]
    return (
        f'{kind}("{name}") has a new name or parent, so Pulumi would remove the running '
        f"{kind.lower()}. To keep it, write aliases=[{alias}] in its pulumi.ResourceOptions"
    )


def _sources(resource: SavedResource, key: str) -> set[str]:
    by_input: Mapping[str, list[str] | None] = resource.get("propertyDependencies") or {}
    return {*(by_input.get(key) or ())}
