"""The component ``Swarm``, which joins phones into one Docker Swarm."""

import asyncio
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Required, TypedDict, Unpack, cast, overload

import pulumi
import pulumi_docker as docker

from .base.argument_errors import ArgumentValueError
from .base.arguments import check_choice, check_keywords, check_one_form, check_plain, check_type
from .compose.identifiers import ARCHITECTURE_LABEL, PHONE_LABEL
from .config import fields
from .config.keywords import check_setting
from .config.model import Availability, Role
from .dynamic import aliases, program_state
from .images.versions.image_facts import Registries
from .members.docker_host import provider
from .members.known_managers import KnownManagers
from .members.layout import Endpoint, SwarmLayout
from .members.membership import Membership, MembershipArgs
from .members.swarm_end import SwarmEnd
from .members.swarm_init import SwarmInit, SwarmSettings
from .phone import Phone
from .phones.admitted import Admitted
from .phones.encryption.resource import Encryption
from .placement.constraints import Node
from .placement.groups import volume_groups
from .pulumi_compat import is_mocked, pass_on_aliases
from .remote import pace
from .remote.swarm_api import Access
from .services.provider_retries import retry_hooks
from .services.specs import privileges
from .state import identities, retired
from .state.phones import endpoint
from .state.records import Saved
from .state.swarms import DeployedMember, DeployedSwarm
from .storage.cluster import Cluster
from .storage.declaration import DECLARATION, Declaration
from .storage.declared_stacks import DeclaredStacks
from .storage.swarm_storage import Storage, StorageArgs
from .unrecorded.inventory import Inventory

# The state records at most this many phones, managers first. Workers are included, because one may
# be a manager after all recorded managers have been removed.
MAX_KNOWN_PHONES = 5


@dataclass(frozen=True, kw_only=True)
class Member:
    """One phone of a swarm. Raises ValueError for an unknown role or availability."""

    phone: Phone
    """The phone joins when it is ready."""
    role: Role
    """Managers need a quorum, so an odd number of them is best. They run tasks, too."""
    labels: Mapping[str, str] = frozendict()
    """The node's labels, for constraints. cloudlet adds ``cloudlet.phone`` and ``.arch``."""
    availability: Availability = "active"
    """``pause`` starts no new task on the phone; ``drain`` also moves its tasks away."""

    def __post_init__(self) -> None:
        check_plain("Member", vars(self))
        check_choice("Member.role", self.role, Role)
        check_choice("Member.availability", self.availability, Availability)


@dataclass(frozen=True, kw_only=True)
class SwarmArgs:
    """The arguments of :class:`Swarm`. Raises ValueError if no member is a manager."""

    members: Mapping[str, Member]
    """The members, by the phone's name. The swarm is initialized on the first manager."""
    settings: SwarmSettings = field(default_factory=SwarmSettings)
    """The swarm's settings, with the same defaults as in a lab's config file."""
    after: tuple[pulumi.Resource, ...] = ()
    """No phone joins, or gets a different role or label, before these resources exist."""
    services: Sequence[str] | None = None
    """The names of the program's services. When `up` takes over a running swarm, it prints the
    services that are not in this list."""
    backup: bool = True
    """Whether volumes get scheduled backups; a single phone keeps them itself."""
    storage: StorageArgs | None = None
    """A lab's settings for volumes and backups, which replace ``backup``."""

    def __post_init__(self) -> None:
        check_plain("SwarmArgs", vars(self), "services")
        check_type("SwarmArgs.settings", self.settings, SwarmSettings)
        check_type("SwarmArgs.backup", self.backup, bool)
        check_type("SwarmArgs.members", self.members, Mapping)
        for name, member in self.members.items():
            check_type(f"SwarmArgs.members[{name!r}]", member, Member)
        if not any(member.role == "manager" for member in self.members.values()):
            raise ArgumentValueError(
                "SwarmArgs.members has no manager; write role='manager' for one"
            )


class SwarmKeywords(TypedDict, total=False):
    """The keyword arguments of :class:`Swarm`."""

    managers: Required[Sequence[Phone]]
    """An odd number is best. With ``routing="host"``, the first one publishes the ports."""
    workers: Sequence[Phone]
    labels: Mapping[str, Mapping[str, str]]
    """The nodes' labels, by the phone's name."""
    availability: Mapping[str, Availability]
    """``pause`` or ``drain``, by the phone's name."""
    settings: SwarmSettings
    backup: bool
    """Whether volumes get scheduled backups; a single phone keeps them itself. True by default."""


class Swarm(pulumi.ComponentResource):
    """The swarm and the membership of each phone.

    Resources that depend on this component start when every phone is a member, and are deleted
    before the first one leaves.
    """

    access: Access
    """The swarm's id, and the phones through which resources reach the swarm."""
    init: SwarmInit
    """For Pulumi's ``deleted_with``: deleting this resource deletes all objects in the swarm."""
    end: SwarmEnd
    """For ``deleted_with``, too: deleting this resource stops all tasks and removes all nodes."""
    takes_objects: pulumi.Input[pulumi.Resource]
    """After this resource, a stack may create objects that run no task. It is the swarm itself,
    except in a first `up`, where the docker provider starts and sleeps while the phones join."""
    worker_token: pulumi.Output[str]
    manager_token: pulumi.Output[str]
    """Both join tokens are secret."""
    nodes: list[dict[str, pulumi.Input[Any]]]
    """For each phone, the fields of :class:`constraints.Node`."""
    hosts: dict[str, pulumi.Output[dict[str, Any]]]
    """The SSH settings of each phone, by name."""
    node_ids: dict[str, pulumi.Output[str]]
    """The node id of each phone."""
    phones: dict[str, Phone]
    """The members' phones, by name."""
    proxied_ports: dict[str, set[int]]
    """The ports that each phone opens to the HTTPS proxy, for the stacks after ``deploy()``."""
    stacks: DeclaredStacks
    """The stacks that the program has declared for this swarm."""
    inventory: Inventory
    """Adopts or removes the stacks' objects that Pulumi's state lacks."""
    retry_hooks: pulumi.ResourceHookBinding | None
    """Repeat the docker provider's steps for a stack's objects; ``None`` under Pulumi's mocks."""
    storage: Storage
    """Ties the volumes of the swarm's stacks to phones."""

    @overload
    def __init__(
        self,
        name: str,
        *,
        opts: pulumi.ResourceOptions | None = None,
        **keywords: Unpack[SwarmKeywords],
    ) -> None: ...
    @overload
    def __init__(
        self, name: str, args: SwarmArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None: ...
    def __init__(
        self,
        name: str,
        args: SwarmArgs | None = None,
        opts: pulumi.ResourceOptions | None = None,
        **keywords: Any,
    ) -> None:
        check_one_form(args, SwarmArgs, keywords)
        args = args or _from_keywords(cast("SwarmKeywords", keywords))
        _check_addresses(args.members)
        _check_firewalls(args)
        super().__init__("cloudlet:index:Swarm", name, None, opts)
        pass_on_aliases(self)
        self.name, self.args = name, args
        self.phones = {key: member.phone for key, member in args.members.items()}
        self.hosts = {key: phone.host for key, phone in self.phones.items()}
        self.nodes = [_node(key, member) for key, member in args.members.items()]
        self.node_ids = {}
        self.proxied_ports = {key: set() for key in self.phones}
        self._memberships: list[Membership] = []
        self._managers = [key for key, member in args.members.items() if member.role == "manager"]
        workers = [key for key in args.members if key not in self._managers]

        # First, because a resource waits only for those parts of a phone that exist by then.
        admitted = self._admitted()
        closed = {key: phone.admit_only(admitted) for key, phone in self.phones.items()}
        known = self._known_managers(workers)
        self.init = self._initialize(known, after=[closed[key] for key in self._managers])
        self.access = Access(swarm_id=self.init.id, reachable_through=known.hosts)
        # A hook's name must be unique, and two swarms under different parents may share theirs.
        hook_name = f"{name}/{self.phones[self._managers[0]].name}"
        self.retry_hooks = None if is_mocked() else retry_hooks(hook_name, self.access)
        if not pulumi.runtime.is_dry_run():
            pace.allow_stalls()
        self.worker_token = pulumi.Output.secret(self.init.worker_token)
        self.manager_token = pulumi.Output.secret(self.init.manager_token)
        storage = args.storage or self._usual_storage()
        self.stacks = DeclaredStacks(storage.plan.order if storage.plan else None)
        # After `init`, which refuses a swarm with nodes that the links would cut off.
        encrypted = self._encrypt(admitted, after=[*closed.values()])
        # A destroy undoes the managers' steps after the swarm's end. In a first `up`, `init` does
        # not wait for all of them.
        is_first_up = program_state.is_first_up()
        set_up = [self.phones[key] for key in self._managers] if is_first_up else []
        self.end = SwarmEnd(
            f"{name}-end",
            phones=[*self.hosts.values()],
            access=self.access,
            taken_over=self.init.taken_over,
            opts=pulumi.ResourceOptions(parent=self, depends_on=[*set_up, *encrypted]),
        )

        # As an Output, so that Pulumi waits for it, and reports its errors.
        pulumi.Output.from_input(self._serve_stacks())
        self.inventory = Inventory(self.access, self.stacks, self.node_ids)

        # The volumes' phones are chosen first, so that they can refuse a change of a member.
        self.storage = Storage(name, self._cluster(), storage, opts and opts.parent)
        volumes = pulumi.Output.from_input(self._volumes())

        # Managers first, so that new ones vote before an old one becomes a worker.
        managers = [self._join(key, [self.init, *encrypted, volumes]) for key in self._managers]
        for key in workers:
            self._join(key, [*managers, *encrypted, volumes])
        self.takes_objects = self
        if is_first_up:
            self.takes_objects = pulumi.Output.from_input(self._first_member())
        # Commands cannot read an own program, but `status` must know whether it wants backups.
        backup = {"backup": True} if storage.backup_is_default else {}
        self.register_outputs({"swarm_id": self.init.id, **backup})

    @cached_property
    def docker_provider(self) -> docker.Provider:
        """The provider for pulumi-docker's resources on this swarm, created on first use."""
        opts = pulumi.ResourceOptions(
            parent=self,
            depends_on=[*self._memberships],
            aliases=[retired.docker_provider_alias()],
        )
        return provider(f"{self.name}-docker", access=self.access, opts=opts)

    @cached_property
    def layout(self) -> SwarmLayout:
        """The nodes, the routing and the reserved ports, which a stack must fit."""
        members = self.args.members
        phones = {name: member.phone.args for name, member in members.items()}
        return SwarmLayout.of(
            [
                Node(
                    name=name,
                    role=member.role,
                    labels=member.labels,
                    availability=member.availability,
                )
                for name, member in members.items()
            ],
            {
                name: Endpoint(phone.address, phone.host.host, phone.host.port)
                for name, phone in phones.items()
            },
            routing="host" if any(phone.routing == "host" for phone in phones.values()) else "mesh",
            data_path_port=self.args.settings.data_path_port,
            encrypt=self.args.settings.encrypt,
            registry=phones[self._managers[0]].registry,
        )

    def _usual_storage(self) -> StorageArgs:
        first = self.phones[self._managers[0]].args
        # The cache of an own registry comes before the mirror.
        mirrors: Sequence[str] = first.daemon_keys.get("registry-mirrors", ())
        registries = Registries(mirror=mirrors[-1] if mirrors else None)
        return StorageArgs(registries=registries, backup_is_default=self.args.backup)

    def _admitted(self) -> Admitted:
        settings = self.args.settings
        return Admitted(
            phones=[phone.args.address for phone in self.phones.values()],
            others=settings.admit,
            data_path_port=settings.data_path_port,
            registry=self.phones[self._managers[0]].args.registry,
            encrypt=settings.encrypt,
        )

    def _encrypt(self, admitted: Admitted, after: Sequence[pulumi.Resource]) -> list[Encryption]:
        """Returns the resource after which the phones' links are encrypted, if there is one."""
        if admitted.wireguard != "needed":
            return []

        async def proxied_ports() -> list[str]:
            await self.stacks.complete
            proxied = (
                port
                for key, phone in self.phones.items()
                for port in (*phone.args.open_ports.proxied, *self.proxied_ports[key])
            )
            return [*map(str, sorted({*proxied}))]

        encryption = Encryption(
            f"{self.name}-encryption",
            phones=[*self.hosts.values()],
            admitted=admitted,
            proxied_ports=proxied_ports(),
            swarm_id=self.init.id,
            opts=pulumi.ResourceOptions(parent=self, depends_on=after),
        )
        return [encryption]

    def _known_managers(self, workers: Sequence[str]) -> KnownManagers:
        names = [*self._managers, *workers[: max(0, MAX_KNOWN_PHONES - len(self._managers))]]
        return KnownManagers(
            f"{self.name}-managers",
            hosts=[
                pulumi.Output.all(self.hosts[key], self.phones[key].address).apply(
                    lambda known: {**known[0], "address": known[1]}
                )
                for key in names
            ],
            managers=self._managers,
            endpoints=[
                pulumi.Output.all(**self.phones[key].args.host.to_inputs()).apply(endpoint)
                for key in names
            ],
            opts=pulumi.ResourceOptions(parent=self),
        )

    def _initialize(self, known: KnownManagers, after: Sequence[pulumi.Resource]) -> SwarmInit:
        return SwarmInit(
            f"{self.name}-init",
            reachable_through=known.hosts,
            managers=self._managers,
            settings=self.args.settings,
            members={
                key: {"address": member.phone.address, "labels": dict(member.labels)}
                for key, member in self.args.members.items()
            },
            services=self.args.services,
            opts=pulumi.ResourceOptions(parent=self, depends_on=after),
        )

    def _cluster(self) -> Cluster:
        return Cluster(
            component=self,
            phones=self.phones,
            stacks=self.stacks,
            access=self.access,
            end=self.end,
            manager_token=self.manager_token,
            nodes=self.nodes,
            hosts=self.hosts,
            node_ids=self.node_ids,
        )

    async def _serve_stacks(self) -> None:
        await self.stacks.complete
        if not self.stacks.may_lack_stacks:
            for node in self.layout.nodes:
                proxied = self.proxied_ports[node.name]
                self.phones[node.name].serve(self.stacks.specs.values(), node, proxied)
        if file := os.environ.get(DECLARATION):
            groups = volume_groups(self.stacks.specs.values())
            Declaration(nodes=self.layout.nodes, groups=groups).write(file)

    async def _volumes(self) -> pulumi.Resource:
        return homes.volumes if (homes := await self.storage.homes) else self.init

    async def _first_member(self) -> pulumi.Resource:
        # In an adopted swarm, a membership may demote the manager that a request has reached. This
        # wait is no dependency, because a saved plan cannot know it.
        if not await self.init.is_new.future():
            await asyncio.gather(*(node_id.future() for node_id in self.node_ids.values()))
        return self._memberships[0]

    def _join(self, phone_name: str, after: Sequence[pulumi.Input[pulumi.Resource]]) -> Membership:
        member = self.args.members[phone_name]
        labels = pulumi.Output.all(member.phone.facts).apply(
            lambda known: {
                **member.labels,
                PHONE_LABEL: phone_name,
                ARCHITECTURE_LABEL: known[0]["architecture"],
            }
        )

        async def before_rename(saved: Saved) -> Sequence[DeployedMember]:
            contact, swarm_id = await member.phone.contact.saved(), await self.init.id.future()
            return identities.membership(saved, swarm_id, contact) if contact else ()

        made = Membership(
            name := f"{self.name}-{phone_name}",
            MembershipArgs(
                phone=member.phone.host,
                address=member.phone.address,
                access=self.access,
                role=member.role,
                labels=labels,
                availability=member.availability,
                managers=self._managers,
            ),
            pulumi.ResourceOptions(
                parent=self,
                depends_on=[member.phone, *after, *self.args.after],
                deleted_with=self.end,
            ).merge(aliases.from_state(DeployedMember, name, self, before_rename)),
        )
        self.node_ids[phone_name] = made.id
        self._memberships.append(made)
        return made


def _node(name: str, member: Member) -> dict[str, pulumi.Input[Any]]:
    return {
        "name": name,
        "role": member.role,
        "labels": dict(member.labels),
        "availability": member.availability,
        "architecture": member.phone.facts["architecture"],
        "can_encrypt": member.phone.facts.apply(lambda facts: facts.get("can_encrypt") != "no"),
        "has_old_docker": member.phone.facts.apply(
            lambda facts: privileges.is_too_old(facts.get("docker_version", ""))
        ),
    }


def _from_keywords(given: SwarmKeywords) -> SwarmArgs:
    check_keywords("Swarm", given, SwarmKeywords)
    check_plain("Swarm", given)
    labels, availability = given.get("labels", {}), given.get("availability", {})
    check_setting("Swarm.labels", labels, Mapping[str, Mapping[fields.Label, fields.LabelValue]])
    members: dict[str, Member] = {}
    for role in ("manager", "worker"):
        phones = given["managers"] if role == "manager" else given.get("workers", ())
        check_type(f"Swarm.{role}s", phones, Sequence)
        for number, phone in enumerate(phones):
            check_type(f"Swarm.{role}s[{number}]", phone, Phone)
            if phone.name in members:
                raise ArgumentValueError(
                    f"Swarm.{role}s: {phone.name} is a member already; list it once"
                )
            members[phone.name] = Member(
                phone=phone,
                role=role,
                labels=labels.get(phone.name, {}),
                availability=availability.get(phone.name, "active"),
            )
    if not given["managers"]:
        raise ArgumentValueError("Swarm.managers is empty; write at least one phone")
    for key, by_phone in (("labels", labels), ("availability", availability)):
        if unknown := sorted(by_phone.keys() - members):
            raise ArgumentValueError(
                f"Swarm.{key}: {unknown[0]} is no member; write {' or '.join(members)}"
            )
    usual = SwarmSettings(data_path_port=given["managers"][0].args.data_path_port)
    backup = given.get("backup", True)
    check_type("Swarm.backup", backup, bool)
    return SwarmArgs(members=members, settings=given.get("settings", usual), backup=backup)


def _check_firewalls(args: SwarmArgs) -> None:
    """Only warns if the swarm runs already, as it can on phones without a firewall."""
    port = args.settings.data_path_port
    others = [
        name for name, member in args.members.items() if member.phone.args.data_path_port != port
    ]
    if not others:
        return
    message = (
        f"Swarm: its data_path_port is {port}, but the firewall of {', '.join(others)} opens a "
        f"different one; write data_path_port={port} for each Phone"
    )
    if not DeployedSwarm.all(program_state.reader()()):
        raise pulumi.RunError(message)
    pulumi.warn(message)


def _check_addresses(members: Mapping[str, Member]) -> None:
    owners: dict[str, str] = {}
    for name, member in members.items():
        address = member.phone.args.address
        if isinstance(address, str) and (owner := owners.setdefault(address, name)) != name:
            raise ArgumentValueError(
                f"Swarm: {owner} and {name} have the same address; give each its own"
            )
