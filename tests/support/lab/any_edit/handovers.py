"""Says what an edit passes from an old object to a new one. Does no I/O.

The result selects and counts edits. No check depends on it.
"""

from collections.abc import Iterator

from tests.support.lab.any_edit.files import held_ports
from tests.support.lab.any_edit.model import Resource, Service, Site, kind_of, subnet_parts

HANDOVERS = ("port", "host port", "subnet", "name", "memory", "volume")


def handovers(before: Site, after: Site) -> list[str]:
    """Returns the kinds of things that the new files need, and that a removed object holds."""
    staying = {_identity(after, member) for member in after.members()}
    removed = [member for member in before.members() if _identity(before, member) not in staying]
    needed = {thing for member in after.members() for thing in _held(after, member)}
    found = {kind for member in removed for kind, _ in needed.intersection(_held(before, member))}
    ports = {port for number in after.services for port in held_ports(after, number)}
    old_services = []
    for number, service in before.services.items():
        if _identity(before, service) in staying:
            continue
        old_services.append(service)
        if ports.intersection(held_ports(before, number)):
            found.add("host port" if service.is_on_host else "port")
    if sum(service.memory_percent for service in (*old_services, *after.services.values())) > 100:
        found.add("memory")
    return [kind for kind in HANDOVERS if kind in found]


def _identity(site: Site, member: Service | Resource) -> tuple[object, ...]:
    """Swarm cannot change a resource, so one with other settings is a different resource."""
    place = (kind_of(member), site.stacks[member.stack].name, member.key)
    if isinstance(member, Service):
        return place
    return (*place, member.fixed_name, member.subnet, member.content)


def _held(site: Site, member: Service | Resource) -> Iterator[tuple[str, object]]:
    if isinstance(member, Service):
        yield "name", ("service", site.docker_name(member))
        for resource in map(site.resources.__getitem__, member.resources):
            if resource.kind == "volume":
                yield "volume", site.docker_name(resource)
        return
    yield from (("subnet", part) for part in subnet_parts(member.subnet))
    # Other secrets and configs have a hash of their content in their name.
    if member.kind == "network" or (member.fixed_name and member.kind != "volume"):
        yield "name", (member.kind, site.docker_name(member))
