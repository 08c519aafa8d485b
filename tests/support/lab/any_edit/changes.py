"""Each change that an edit may have. Does no I/O.

A change may leave an invalid site, and raises IndexError if the site has nothing to which it
applies. The generator then tries another one. The pools of names are small, and overlap once
they are joined with a stack's name, so that new objects often get the names of old ones.
"""

from collections.abc import Callable, Iterable
from copy import deepcopy
from functools import partial
from random import Random
from typing import TypeVar

from tests.support.lab.any_edit.model import (
    JOB_MODES,
    MODES,
    RESOURCE_KINDS,
    Resource,
    Service,
    Site,
    Stack,
)

STACK_NAMES = ("a", "a_b", "a-b", "c", "d")
KEYS = {
    "service": ("web", "b_web", "b-web", "api", "db"),
    "network": ("back", "b_back", "b-back", "front"),
    "volume": ("data", "b_data", "files"),
    "secret": ("token", "b_token", "password"),
    "config": ("page", "b_page", "rules"),
}
HOSTNAMES = ("wiki", "shop", "blog")
RESERVED_PERCENTS = (0, 30, 60)
_MODE_WEIGHTS = (12, 2, 4, 1, 1)
_Item = TypeVar("_Item")


class Editor:
    """Changes ``site`` in place."""

    def __init__(self, site: Site, random: Random) -> None:
        self.site, self.random = site, random

    def add_stack(self) -> None:
        self.add_service(self._new_stack())

    def remove_stack(self) -> None:
        stack = self._pick(self.site.stacks)
        services = self.site.services.items()
        self.site.services = {number: each for number, each in services if each.stack != stack}

    def rename_stack(self) -> None:
        self._pick(self.site.stacks.values()).name = self._stack_name()

    def swap_stacks(self) -> None:
        first, second = self._pick_two(self.site.stacks.values())
        first.name, second.name = second.name, first.name

    def split_stack(self) -> None:
        moved, staying = self._pick_two(self.site.services.values())
        _require(moved.stack == staying.stack)
        moved.stack = self._new_stack()

    def merge_stacks(self) -> None:
        removed, staying = self._pick_two(self.site.stacks)
        for member in self.site.members():
            if member.stack == removed:
                member.stack = staying

    def change_stack_format(self) -> None:
        stack = self._pick(self.site.stacks.values())
        stack.is_compose = not stack.is_compose

    def add_service(self, stack: int = 0) -> None:
        stack = stack or self._pick(self.site.stacks)
        service = Service(
            stack=stack,
            key=self._pick(KEYS["service"]),
            text=self._text(),
            ports=[self._pick(self.site.port_pool)] if self._chance(0.9) else [],
            is_on_host=self._chance(0.2),
            keeps_ports=self._chance(0.5),
            resources=[number for number in self.site.resources if self._chance(0.3)],
            mode=self.random.choices(MODES, _MODE_WEIGHTS)[0],
        )
        if self.site.reserves_memory:
            service.memory_percent = self._pick(RESERVED_PERCENTS)
        if self.site.services and self._chance(0.3):
            service.depends_on = self._pick(self.site.services)
        self.site.services[self.site.next_number()] = service

    def remove_service(self) -> None:
        del self.site.services[self._pick(self.site.services)]

    def replace_service(self) -> None:
        """Another application takes the ports of a removed one."""
        removed = self.site.services.pop(self._pick(self.site.services))
        self.add_service(self._new_stack() if self._chance(0.5) else 0)
        self.site.services[self.site.counter].ports = removed.ports

    def split_service(self) -> None:
        old = self._pick(self.site.services.values())
        new = deepcopy(old)
        new.key, new.text = self._pick(KEYS["service"]), self._text()
        new.ports, old.ports = old.ports[:1], old.ports[1:] or [self._pick(self.site.port_pool)]
        new.resources = [number for number in old.resources if self._chance(0.5)]
        if self._chance(0.5):
            old.resources = [number for number in old.resources if number not in new.resources]
        old.memory_percent = new.memory_percent = old.memory_percent // 2
        self.site.services[self.site.next_number()] = new

    def merge_services(self) -> None:
        first, second = self._pick_two(self.site.services)
        removed, staying = self.site.services.pop(first), self.site.services[second]
        staying.ports += removed.ports
        staying.resources += removed.resources
        staying.memory_percent += removed.memory_percent
        staying.text = self._text()
        self.site.hostnames |= {
            name: second for name, to in self.site.hostnames.items() if to == first
        }

    def change_text(self) -> None:
        self._pick(self.site.services.values()).text = self._text()

    def change_port(self) -> None:
        self._pick(self.site.services.values()).ports = [self._pick(self.site.port_pool)]

    def swap_ports(self) -> None:
        first, second = self._pick_two(self.site.services.values())
        first.ports, second.ports = second.ports, first.ports

    def change_network_mode(self) -> None:
        service = self._pick(self.site.services.values())
        service.is_on_host = not service.is_on_host

    def change_mode(self, mode: str) -> None:
        service = self._pick(self.site.services.values())
        _require(service.mode != mode)
        if mode not in JOB_MODES and not service.ports:
            service.ports = [self._pick(self.site.port_pool)]
        # `up` refuses a job with the name of a running service, which costs a whole run.
        if mode == "job" and self._chance(0.8):
            service.key = self._pick(key for key in KEYS["service"] if key != service.key)
        service.mode = mode

    def leave_global_mode(self) -> None:
        """Pulumi must replace such a service, and few services are global."""
        service = self._pick(it for it in self.site.services.values() if it.mode == "global")
        service.mode = self._pick(("single", "replicated"))

    def swap_memory(self) -> None:
        _require(self.site.reserves_memory)
        first, second = self._pick_two(self.site.services.values())
        first.memory_percent, second.memory_percent = second.memory_percent, first.memory_percent

    def rename(self, kind: str) -> None:
        member = self._pick(self._members(kind))
        self._touch(member)
        member.key = self._pick(KEYS[kind])

    def swap(self, kind: str) -> None:
        """Two objects exchange their names, and keep everything else."""
        first, second = self._pick_two(self._members(kind))
        first.key, second.key = second.key, first.key
        if isinstance(first, Resource) and isinstance(second, Resource):
            first.fixed_name, second.fixed_name = second.fixed_name, first.fixed_name

    def move(self, kind: str) -> None:
        member = self._pick(self._members(kind))
        self._touch(member)
        stack = self._pick(self.site.stacks.keys() - {member.stack})
        self._put(member, stack)

    def move_with_same_name(self, kind: str) -> None:
        """`b_web` of the stack `a` becomes `web` of the stack `a_b`, or the reverse."""
        member = self._pick(self._members(kind))
        old_name = self.site.stacks[member.stack].name.removeprefix(self.site.prefix)
        if old_name == "a":
            _require(member.key[:2] in ("b_", "b-"))
            name, member.key = f"a{member.key[1]}b", member.key[2:]
        else:
            _require(old_name in ("a_b", "a-b") and member.key[:2] not in ("b_", "b-"))
            name, member.key = "a", f"b{old_name[1]}{member.key}"
        stacks = {stack.name: number for number, stack in self.site.stacks.items()}
        name = self.site.prefix + name
        self._put(member, stacks.get(name) or self._new_stack(name))

    def add_resource(self, kind: str) -> None:
        user = self._pick(self.site.services.values())
        number = self._new_resource(kind, user.stack)
        for service in self.site.services.values():
            if service is user or self._chance(0.3):
                service.resources.append(number)

    def remove_resource(self, kind: str) -> None:
        del self.site.resources[self._pick(self.site.of_kind(kind))]

    def split_resource(self, kind: str) -> None:
        """One user gets its own resource, which may take the subnet or the fixed name along."""
        number = self._pick(self.site.of_kind(kind))
        user, _ = self._pick_two(self.site.users(number))
        user.resources.remove(number)
        user.resources.append(self._new_resource(kind, user.stack))
        old, new = self.site.resources[number], self.site.resources[user.resources[-1]]
        if self._chance(0.5):
            new.subnet, old.subnet = old.subnet, new.subnet
            new.fixed_name, old.fixed_name = old.fixed_name, new.fixed_name

    def merge_resources(self, kind: str) -> None:
        removed, staying = self._pick_two(self.site.of_kind(kind))
        for service in self.site.users(removed):
            service.resources.append(staying)
        del self.site.resources[removed]

    def share_resource(self, kind: str) -> None:
        number = self._pick(self.site.of_kind(kind))
        service = self._pick(self.site.services.values())
        service.resources = sorted({*service.resources} ^ {number})

    def change_fixed_name(self, kind: str) -> None:
        resource = self._pick(self.site.of_kind(kind).values())
        names = ("", self.site.docker_name(resource), self._fixed_name(kind))
        resource.fixed_name = self._pick(names)

    def change_content(self, kind: str) -> None:
        self._pick(self.site.of_kind(kind).values()).content = self._text()

    def change_subnet(self) -> None:
        network = self._pick(self.site.of_kind("network").values())
        network.subnet = self._pick(["", *self.site.subnet_pool])

    def add_hostname(self) -> None:
        self.site.hostnames[self._free_hostname()] = self._pick(self.site.services)

    def remove_hostname(self) -> None:
        del self.site.hostnames[self._pick(self.site.hostnames)]

    def rename_hostname(self) -> None:
        name = self._free_hostname()
        self.site.hostnames[name] = self.site.hostnames.pop(self._pick(self.site.hostnames))

    def swap_hostnames(self) -> None:
        hostnames = self.site.hostnames
        first, second = self._pick_two(hostnames)
        hostnames[first], hostnames[second] = hostnames[second], hostnames[first]

    def move_hostname(self) -> None:
        self.site.hostnames[self._pick(self.site.hostnames)] = self._pick(self.site.services)

    def split_hostname(self) -> None:
        self.site.hostnames[self._free_hostname()] = self._pick(self.site.hostnames.values())

    def merge_hostnames(self) -> None:
        removed, staying = self._pick_two(self.site.hostnames)
        self.site.hostnames[staying] = self.site.hostnames.pop(removed)

    def _put(self, member: Service | Resource, stack: int) -> None:
        """A resource needs a user in its new stack: one of that stack, or an old one."""
        member.stack = stack
        services = [service for service in self.site.services.values() if service.stack == stack]
        for number, resource in self.site.resources.items():
            if resource is not member:
                continue
            if services and self._chance(0.5):
                self._pick(services).resources.append(number)
            else:
                self._pick(self.site.users(number)).stack = stack

    def _touch(self, member: Service | Resource) -> None:
        """Half of the renames also change a page, or keep the name in Docker with `name:`."""
        if self._chance(0.5):
            return
        if isinstance(member, Service):
            member.text = self._text()
        elif self._chance(0.5):
            member.fixed_name = self.site.docker_name(member)

    def _members(self, kind: str) -> list[Service | Resource]:
        table = self.site.services if kind == "service" else self.site.of_kind(kind)
        return [*table.values()]

    def _new_stack(self, name: str = "") -> int:
        number = self.site.next_number()
        is_compose = self._chance(0.15 if self.site.reserves_memory else 0.5)
        self.site.stacks[number] = Stack(name=name or self._stack_name(), is_compose=is_compose)
        return number

    def _new_resource(self, kind: str, stack: int) -> int:
        resource = Resource(kind=kind, stack=stack, key=self._pick(KEYS[kind]))
        if self._chance(0.3):
            resource.fixed_name = self._fixed_name(kind)
        if kind == "network" and self._chance(0.7):
            resource.subnet = self._pick(self.site.subnet_pool)
        if kind in ("secret", "config"):
            resource.content = self._text()
        number = self.site.next_number()
        self.site.resources[number] = resource
        return number

    def _stack_name(self) -> str:
        return self.site.prefix + self._pick(STACK_NAMES)

    def _fixed_name(self, kind: str) -> str:
        return f"{self.site.prefix}-{kind}-{self._pick('xy')}"

    def _free_hostname(self) -> str:
        names = (f"{self.site.prefix}{name}" for name in HOSTNAMES)
        return self._pick(name for name in names if name not in self.site.hostnames)

    def _text(self) -> str:
        return f"text-{self.site.number}-{self.site.next_number()}"

    def _chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def _pick(self, items: Iterable[_Item]) -> _Item:
        return self.random.choice(list(items))

    def _pick_two(self, items: Iterable[_Item]) -> list[_Item]:
        listed = list(items)
        _require(len(listed) >= 2)
        return self.random.sample(listed, 2)


def _require(condition: bool) -> None:
    if not condition:
        raise IndexError


def _for_kinds(
    verb: str, change: Callable[..., None], kinds: Iterable[str] = RESOURCE_KINDS
) -> dict[str, Callable[[Editor], None]]:
    return {f"{verb} {kind}": partial(change, kind=kind) for kind in kinds}


CHANGES: dict[str, Callable[[Editor], None]] = {
    "add stack": Editor.add_stack,
    "remove stack": Editor.remove_stack,
    "rename stack": Editor.rename_stack,
    "swap stack": Editor.swap_stacks,
    "split stack": Editor.split_stack,
    "merge stack": Editor.merge_stacks,
    "change format of stack": Editor.change_stack_format,
    "add service": Editor.add_service,
    "remove service": Editor.remove_service,
    "replace service": Editor.replace_service,
    "split service": Editor.split_service,
    "merge service": Editor.merge_services,
    "change text of service": Editor.change_text,
    "change port of service": Editor.change_port,
    "swap ports of service": Editor.swap_ports,
    "change network mode of service": Editor.change_network_mode,
    "swap memory of service": Editor.swap_memory,
    **{f"change mode to {mode}": partial(Editor.change_mode, mode=mode) for mode in MODES},
    "change mode of global service": Editor.leave_global_mode,
    **_for_kinds("rename", Editor.rename, KEYS),
    **_for_kinds("swap", Editor.swap, KEYS),
    **_for_kinds("move", Editor.move, KEYS),
    **_for_kinds("move, with the same name,", Editor.move_with_same_name, KEYS),
    **_for_kinds("add", Editor.add_resource),
    **_for_kinds("remove", Editor.remove_resource),
    **_for_kinds("split", Editor.split_resource),
    **_for_kinds("merge", Editor.merge_resources),
    **_for_kinds("change users of", Editor.share_resource),
    **_for_kinds("change fixed name of", Editor.change_fixed_name),
    **_for_kinds("change content of", Editor.change_content, ("secret", "config")),
    "change subnet of network": Editor.change_subnet,
    "add hostname": Editor.add_hostname,
    "remove hostname": Editor.remove_hostname,
    "rename hostname": Editor.rename_hostname,
    "swap hostname": Editor.swap_hostnames,
    "move hostname": Editor.move_hostname,
    "split hostname": Editor.split_hostname,
    "merge hostname": Editor.merge_hostnames,
}
