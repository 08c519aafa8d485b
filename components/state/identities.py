"""Finds the resources of a real phone, swarm or stack in a state, whatever their names. No I/O.

A secret address encrypts each input that has a phone. Ids, dependencies and the host key of a
``Contact`` are always readable.
"""

from collections.abc import Collection

from .phones import DeployedPhone, endpoint
from .records import Props, Record, Saved
from .stacks import DeployedStack, StackComponent
from .storage import DeployedVolumes
from .swarms import DeployedManagers, DeployedMember, DeployedSwarm


def contact(saved: Saved, id_: str | None, login: Props) -> DeployedPhone | None:
    """Returns the ``Contact`` that Pulumi has matched with a phone, given the resource's id."""
    phones = [phone for phone in DeployedPhone.all(saved) if phone.id == id_]
    # A new phone may have taken the first name of a renamed one.
    phones = [phone for phone in phones if login["host_key"] in ("", phone.host_key)]
    reached = [phone for phone in phones if phone.endpoint == endpoint(login)]
    return next((matches[0] for matches in (phones, reached) if len(matches) == 1), None)


def membership(saved: Saved, swarm_id: str | None, phone: DeployedPhone) -> list[DeployedMember]:
    """Returns a phone's ``Membership`` in a swarm, if it has one."""
    members = in_swarm(saved, DeployedMember, swarm_id)
    return [member for member in members if member.comes_from("phone", [phone])]


def has_swarm(saved: Saved, swarm_id: object) -> bool:
    """Returns whether the state is that of this swarm."""
    return any(swarm.id == swarm_id for swarm in DeployedSwarm.all(saved))


def in_swarm[R: Record](saved: Saved, kind: type[R], swarm_id: str | None) -> list[R]:
    """Returns one swarm's records of a class."""
    records = kind.all(saved)
    if kind.TYPES != DeployedVolumes.TYPES:
        return [record for record in records if swarm_id and record.swarm_id == swarm_id]
    # It is created before the swarm has an id.
    phones = [phone for phone in DeployedPhone.all(saved) if membership(saved, swarm_id, phone)]
    return [record for record in records if record.comes_from("phones", phones)]


def swarms_on(saved: Saved, marks: Collection[str]) -> list[DeployedManagers]:
    """Returns the ``KnownManagers`` that list a phone with one of these host keys or endpoints."""
    phones = [
        phone
        for phone in DeployedPhone.all(saved)
        if phone.host_key in marks or phone.endpoint in marks
    ]
    return [
        managers
        for managers in DeployedManagers.all(saved)
        # After `restore`, the state has no ``Contact``.
        if managers.comes_from("hosts", phones) or any(map(managers.lists, marks))
    ]


def stack(saved: Saved, swarm_id: object, name: str) -> Saved:
    """Returns the children of the ``Stack`` that deploys the Docker stack ``name`` to a swarm."""
    stacks, children = docker_stacks(saved), Record.all(of_stacks(saved, swarm_id))
    return [child.resource for child in children if stacks[child.parent] == name]


def of_stacks(saved: Saved, swarm_id: object) -> Saved:
    """Returns the children of each ``Stack`` of a swarm."""
    stacks = docker_stacks(saved)
    children = [child for child in Record.all(saved) if child.is_child_of(stacks)]
    in_the_swarm = {child.parent for child in children if (child.swarm_id or "") == swarm_id}
    return [child.resource for child in children if child.parent in in_the_swarm]


def docker_stacks(saved: Saved) -> dict[str, str]:
    """Returns the name in Docker of each ``Stack``, by its URN."""
    return {stack.parent: stack.name for stack in DeployedStack.all(saved)}


def components(saved: Saved) -> dict[str, StackComponent]:
    """Returns each ``Stack`` by its name in Docker."""
    by_urn = {component.urn: component for component in StackComponent.all(saved)}
    return {name: by_urn[urn] for urn, name in docker_stacks(saved).items()}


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
