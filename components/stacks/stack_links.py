"""Lets stacks of one lab use each other's networks, and wait for each other's services."""

from collections.abc import Mapping

import pulumi

from components.compose import Service, StackSpec
from components.project import run_limit
from components.services.stack_order import ObjectKey, StackOrder, closest_name, objects_by_kind
from components.swarm import Swarm

from .external import External, ManagedObject
from .shared_object import SharedObject


class StackLinks:
    """The networks, secrets, configs and rollouts that a lab's stacks share.

    ``plan`` is the stacks' deployment order. Without it, external objects are looked up in Swarm.
    """

    def __init__(self, plan: StackOrder | None = None) -> None:
        self._plan = plan or StackOrder()
        self._made: dict[ObjectKey, tuple[ManagedObject, pulumi.Resource]] = {}
        self._running: dict[str, pulumi.Resource] = {}

    def externals(
        self, name: str, spec: StackSpec, *, parent: pulumi.Resource, swarm: Swarm
    ) -> dict[tuple[str, str], External]:
        """Returns the stack's external networks, secrets and configs, by kind and compose key."""
        return {
            (kind, key): self._external(
                f"{name}-{key}-external-{kind.removesuffix('s')}",
                (kind, item.name),
                key=f"stacks.{spec.name}: {kind}.{key}",
                parent=parent,
                swarm=swarm,
            )
            for kind, items in objects_by_kind(spec).items()
            for key, item in items.items()
            if item.external
        }

    def _external(
        self, name: str, object_key: ObjectKey, *, key: str, parent: pulumi.Resource, swarm: Swarm
    ) -> External:
        made, shared = self._made.get(object_key, (None, None))
        if borrowed := run_limit.current().borrowed.get("/".join(object_key)):
            made = ManagedObject(stack=borrowed[0], docker_id=borrowed[1], name=borrowed[2])
        return External(
            name,
            kind=object_key[0],
            object_name=object_key[1],
            key=key,
            access=swarm.access,
            made=made,
            meant=closest_name(object_key[1], self._plan.offers.get(object_key[0], ())),
            opts=pulumi.ResourceOptions(
                parent=parent,
                depends_on=[swarm, *([shared] if shared else [])],
                deleted_with=swarm.init,
            ),
        )

    def is_retained(self, kind: str, name: str) -> bool:
        """Returns whether a :class:`SharedObject` deletes a network, secret or config."""
        return kind != "networks" or (kind, name) in self._plan.makers

    def offer(
        self,
        name: str,
        spec: StackSpec,
        *,
        parent: pulumi.Resource,
        swarm: Swarm,
        made: Mapping[tuple[str, str], tuple[pulumi.Input[str], pulumi.Input[str]]],
    ) -> list[pulumi.Resource]:
        """Makes this stack's networks, secrets and configs available to later stacks, and returns
        the resources on which its own services must depend.

        ``made`` maps each object's kind and compose key to its Docker id and its name in Swarm.
        """
        offered: list[pulumi.Resource] = []
        for (kind, key), (docker_id, full) in made.items():
            object_key = (kind, objects_by_kind(spec)[kind][key].name)
            if not self.is_retained(*object_key):
                continue
            shared = SharedObject(
                f"{name}-{key}-shared-{kind.removesuffix('s')}",
                kind=kind,
                docker_id=docker_id,
                object_name=object_key[1],
                access=swarm.access,
                opts=pulumi.ResourceOptions(
                    parent=parent, depends_on=[swarm], deleted_with=swarm.init
                ),
            )
            if self._plan.makers.get(object_key) == spec.name:
                managed = ManagedObject(stack=spec.name, docker_id=docker_id, name=full)
                self._made[object_key] = (managed, shared)
            offered.append(shared)
        return offered

    def runs(self, service: str, rollout: pulumi.Resource) -> None:
        """Registers a rollout for later stacks to wait for. ``service`` is the name in Swarm."""
        self._running[service] = rollout

    def awaited_names(self, stack: str, service: Service) -> tuple[str, ...]:
        return self._plan.awaited.get((stack, service.name), ())

    def awaited(self, stack: str, service: Service) -> list[pulumi.Resource]:
        wanted = self.awaited_names(stack, service)
        return [self._running[name] for name in wanted if name in self._running]
