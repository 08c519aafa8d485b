"""A site is a small lab of two or three stacks. Sites share no name, port or subnet, so one `up`
can deploy an edit of each. Does no I/O.

Objects refer to each other by number, so a rename changes only one field.
"""

from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass, field
from graphlib import CycleError, TopologicalSorter
from typing import Any, Self

RESOURCE_KINDS = ("network", "volume", "secret", "config")
JOB_MODES = ("job", "scheduled job")
MODES = ("single", "replicated", "global", *JOB_MODES)
MAX_SITES = 50
MAX_STACKS, MAX_SERVICES, MAX_RESOURCES, MAX_HOSTNAMES = 3, 4, 5, 2
# The first site always reserves so much of the phone's memory that little more would fit.
MEMORY_PERCENTS = range(75, 96)
# Every port of a site is in this range, and no other port of a phone.
PORTS = range(21000, 21000 + 20 * MAX_SITES)


@dataclass(kw_only=True)
class Stack:
    name: str
    is_compose: bool = False


@dataclass(kw_only=True)
class Service:
    """A web server, or a job that exits at once. A server's page has ``text``, and the content of
    its secrets and configs."""

    stack: int
    key: str
    text: str
    ports: list[int] = field(default_factory=list)
    is_on_host: bool = False
    keeps_ports: bool = True
    """Whether the ports stay published while the service has a hostname."""
    memory_percent: int = 0
    resources: list[int] = field(default_factory=list)
    depends_on: int | None = None
    mode: str = "single"
    crashes: bool = False

    @property
    def is_job(self) -> bool:
        return self.mode in JOB_MODES

    @property
    def replicas(self) -> int:
        return 2 if self.mode == "replicated" else 1


@dataclass(kw_only=True)
class Resource:
    """A network, volume, secret or config. Other stacks than its own declare it `external`."""

    kind: str
    stack: int
    key: str
    fixed_name: str = ""
    subnet: str = ""
    content: str = ""


@dataclass(kw_only=True)
class Site:
    number: int
    stacks: dict[int, Stack] = field(default_factory=dict)
    services: dict[int, Service] = field(default_factory=dict)
    resources: dict[int, Resource] = field(default_factory=dict)
    hostnames: dict[str, int] = field(default_factory=dict)
    counter: int = 0

    @property
    def prefix(self) -> str:
        """The start of each name that Docker or the proxy gets."""
        return f"site{self.number}"

    @property
    def port_pool(self) -> range:
        """No two are neighbours, which the firewall would join into a range."""
        return PORTS[20 * self.number :][:12:2]

    @property
    def subnet_pool(self) -> list[str]:
        """The last one overlaps the first two."""
        ends = ("0.0/24", "1.0/24", "2.0/24", "0.0/23")
        return [f"10.{100 + self.number}.{end}" for end in ends]

    @property
    def reserves_memory(self) -> bool:
        """A phone's memory cannot be divided among sites, so the first site has all of it."""
        return self.number == 0

    def next_number(self) -> int:
        self.counter += 1
        return self.counter

    def docker_name(self, member: Service | Resource) -> str:
        fixed_name = member.fixed_name if isinstance(member, Resource) else ""
        return fixed_name or f"{self.stacks[member.stack].name}_{member.key}"

    def members(self) -> list[Service | Resource]:
        return [*self.services.values(), *self.resources.values()]

    def users(self, resource: int) -> list[Service]:
        return [service for service in self.services.values() if resource in service.resources]

    def of_kind(self, kind: str) -> dict[int, Resource]:
        return {number: each for number, each in self.resources.items() if each.kind == kind}

    def to_data(self) -> dict[str, Any]:
        return asdict(self)

    @classmethod
    def from_data(cls, data: dict[str, Any]) -> Self:
        classes = {"stacks": Stack, "services": Service, "resources": Resource}
        tables: dict[str, Any] = {
            table: {number: kind(**fields) for number, fields in data[table].items()}
            for table, kind in classes.items()
        }
        return cls(**data | tables)


def kind_of(member: Service | Resource) -> str:
    return member.kind if isinstance(member, Resource) else "service"


def tidy(site: Site) -> None:
    """Removes what a change has left without a purpose, as the file's author would."""
    for service in site.services.values():
        # With `routing: host`, two tasks on one phone cannot have the same port.
        if service.is_job or service.replicas > 1:
            service.ports, service.is_on_host = [], False
        # A global service has a volume on each phone, among which a later edit must choose.
        unfit = {"network": service.is_on_host, "volume": service.mode == "global"}
        usable = {number for number, each in site.resources.items() if not unfit.get(each.kind)}
        service.resources = sorted(usable.intersection(service.resources))
        needed = site.services.get(service.depends_on or 0)
        if needed is None or needed.stack != service.stack or needed.is_job:
            service.depends_on = None
    if site.reserves_memory:
        _share_memory(site)
    servers = {number for number, service in site.services.items() if not service.is_job}
    site.hostnames = {name: to for name, to in site.hostnames.items() if to in servers}
    site.resources = {number: each for number, each in site.resources.items() if site.users(number)}
    # A stack creates only what one of its own services uses.
    for number, resource in site.resources.items():
        stacks = [service.stack for service in site.users(number)]
        if resource.stack not in stacks:
            resource.stack = stacks[0]
    used = {service.stack for service in site.services.values()}
    site.stacks = {number: stack for number, stack in site.stacks.items() if number in used}


def _share_memory(site: Site) -> None:
    sharing = []
    for service in site.services.values():
        # Under `compose:`, cloudlet drops reservations. A job's would last only for its run.
        if site.stacks[service.stack].is_compose or service.is_job:
            service.memory_percent = 0
        else:
            sharing.append(service)
    if sum(service.memory_percent for service in sharing) not in MEMORY_PERCENTS:
        weights = [service.memory_percent or 10 for service in sharing]
        for service, weight in zip(sharing, weights, strict=True):
            service.memory_percent = 90 * weight // sum(weights)


def is_valid(site: Site) -> bool:
    """Whether the site is small, and a blank lab could deploy it."""
    services = site.services.values()
    return (
        2 <= len(site.stacks) <= MAX_STACKS
        and len(services) <= MAX_SERVICES
        and len(site.resources) <= MAX_RESOURCES
        and len(site.hostnames) <= MAX_HOSTNAMES
        and all(service.ports for service in services if service.is_on_host)
        and _are_distinct(_exclusive_things(site))
        and not _has_cycle(_stack_needs(site))
        and not _has_cycle({number: {each.depends_on} for number, each in site.services.items()})
    )


def subnet_parts(subnet: str) -> list[str]:
    """The /24 networks of which a subnet from a site's pool consists."""
    if subnet.endswith("/23"):
        return [subnet.replace("0.0/23", end) for end in ("0.0/24", "1.0/24")]
    return [subnet] if subnet else []


def _exclusive_things(site: Site) -> Iterator[object]:
    for stack in site.stacks.values():
        yield "stack", stack.name
    for member in site.members():
        yield kind_of(member), "Docker", site.docker_name(member)
        yield kind_of(member), "Pulumi", f"{site.stacks[member.stack].name}-{member.key}"
    for service in site.services.values():
        yield from service.ports
    for resource in site.resources.values():
        yield from subnet_parts(resource.subnet)


def _stack_needs(site: Site) -> dict[int, set[Any]]:
    needs: dict[int, set[Any]] = {number: set() for number in site.stacks}
    for service in site.services.values():
        owners = {site.resources[number].stack for number in service.resources}
        needs[service.stack] |= owners - {service.stack}
    return needs


def _are_distinct(things: Iterable[object]) -> bool:
    listed = list(things)
    return len(listed) == len(set(listed))


def _has_cycle(needs: dict[int, set[Any]]) -> bool:
    try:
        TopologicalSorter(needs).prepare()
    except CycleError:
        return True
    return False
