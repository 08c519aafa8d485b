"""Joins many phones into one swarm."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import pulumi

from .compose.names import ARCHITECTURE_LABEL, PHONE_LABEL
from .members.known_managers import KnownManagers
from .members.membership import Membership, MembershipArgs
from .members.swarm_end import SwarmEnd
from .members.swarm_init import SwarmInit, SwarmSettings
from .phone import Phone
from .remote.swarm_api import Access

# cloudlet remembers so many phones, managers first. A worker of today may manage the swarm when
# today's managers are gone.
MAX_KNOWN_PHONES = 5


@dataclass(frozen=True, kw_only=True)
class Member:
    """A phone and its role, manager or worker. ``labels`` are those of the lab's file.

    ``availability`` is active, pause (no new tasks) or drain (no tasks).
    """

    phone: Phone
    role: str
    labels: Mapping[str, str]
    availability: str = "active"


@dataclass(frozen=True, kw_only=True)
class SwarmArgs:
    """``members`` by phone name; the swarm starts on the first manager.

    No phone becomes a member, or gets another role or label, before ``after``. ``services`` are the
    names of the lab's services; if the swarm runs already, `up` names its other ones.
    """

    members: Mapping[str, Member]
    settings: SwarmSettings
    after: tuple[pulumi.Resource, ...] = ()
    services: Sequence[str] | None = None


class Swarm(pulumi.ComponentResource):
    """The swarm and the membership of each phone.

    ``worker_token`` and ``manager_token`` are secret. Resources that depend on this component start
    when every phone is a member, and are deleted before the first one leaves.
    """

    access: Access
    init: SwarmInit
    """If this is deleted, so is everything in the swarm: for Pulumi's ``deleted_with``."""
    end: SwarmEnd
    """If this is deleted, it stops all tasks, and all phones leave: for ``deleted_with``, too."""
    worker_token: pulumi.Output[str]
    manager_token: pulumi.Output[str]
    nodes: list[dict[str, pulumi.Input[Any]]]
    """Each phone's properties of a :class:`constraints.Node`."""
    hosts: dict[str, pulumi.Output[dict[str, Any]]]
    """How each phone is reached."""
    node_ids: dict[str, pulumi.Output[str]]
    """The node of each phone."""

    def __init__(
        self, name: str, args: SwarmArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__("cloudlet:index:Swarm", name, None, opts)
        self._after = args.after
        self.node_ids = {}
        self._managers = [key for key, member in args.members.items() if member.role == "manager"]
        managing = [args.members[key].phone for key in self._managers]
        others = [member.phone for member in args.members.values() if member.role != "manager"]
        reach = [*managing, *others[: max(0, MAX_KNOWN_PHONES - len(managing))]]
        known = KnownManagers(
            f"{name}-managers",
            hosts=[
                pulumi.Output.all(phone.host, phone.address).apply(
                    lambda known: {**known[0], "address": known[1]}
                )
                for phone in reach
            ],
            managers=self._managers,
            opts=pulumi.ResourceOptions(parent=self),
        )
        self.init = SwarmInit(
            f"{name}-init",
            reachable_through=known.hosts,
            managers=self._managers,
            settings=args.settings,
            members={
                key: {"address": member.phone.address, "labels": dict(member.labels)}
                for key, member in args.members.items()
            },
            services=args.services,
            opts=pulumi.ResourceOptions(parent=self, depends_on=managing),
        )
        self.access = Access(swarm_id=self.init.id, reachable_through=known.hosts)
        self.worker_token = pulumi.Output.secret(self.init.worker_token)
        self.manager_token = pulumi.Output.secret(self.init.manager_token)

        self.nodes = [
            {
                "name": key,
                "role": member.role,
                "labels": dict(member.labels),
                "availability": member.availability,
                "architecture": member.phone.facts["architecture"],
            }
            for key, member in args.members.items()
        ]

        self.hosts = {key: member.phone.host for key, member in args.members.items()}

        self.end = SwarmEnd(
            f"{name}-end",
            phones=[member.phone.host for member in args.members.values()],
            access=self.access,
            taken_over=self.init.taken_over,
            opts=pulumi.ResourceOptions(parent=self),
        )

        # Managers first, so that new ones vote before an old one becomes a worker.
        managers: list[pulumi.Resource] = [
            self._membership(name, phone_name, member, [self.init])
            for phone_name, member in args.members.items()
            if member.role == "manager"
        ]
        for phone_name, member in args.members.items():
            if member.role != "manager":
                self._membership(name, phone_name, member, managers)
        self.register_outputs({"swarm_id": self.init.id})

    def _membership(
        self, name: str, phone_name: str, member: Member, after: list[pulumi.Resource]
    ) -> Membership:
        labels = pulumi.Output.all(member.phone.facts).apply(
            lambda known: {
                **member.labels,
                PHONE_LABEL: phone_name,
                ARCHITECTURE_LABEL: known[0]["architecture"],
            }
        )
        made = Membership(
            f"{name}-{phone_name}",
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
                depends_on=[member.phone, *after, *self._after],
                deleted_with=self.end,
            ),
        )
        self.node_ids[phone_name] = made.id
        return made
