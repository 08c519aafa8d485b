"""The component ``Stack``: the networks, secrets, configs and services of one compose file."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Unpack, overload

import pulumi
import pulumi_docker as docker

from .compose import StackSpec
from .compose.build import users_by_build
from .images import build_secrets, image_lock
from .images.build_context import Context
from .images.image_lock import Lock
from .images.registry import Registry
from .placement.pipeline import add_guards
from .project import run_limit
from .project.argument_errors import ArgumentValueError
from .project.arguments import check_one_form, check_plain
from .pulumi_compat import pass_on_aliases
from .services.early_start import EarlyStarts
from .services.stack_order import in_dependency_order
from .stacks.keywords import StackKeywords, stack_fields
from .stacks.lost_transforms import record_transforms
from .stacks.placeholders import Placeholders
from .stacks.stack_checks import StackChecks
from .stacks.stack_images import Images
from .stacks.stack_links import StackLinks
from .stacks.stack_objects import StackObjects
from .stacks.stack_scope import StackScope
from .stacks.stack_services import StackServices
from .storage.gates import Gate
from .swarm import Swarm

__all__ = ["Gate", "Stack", "StackArgs", "in_dependency_order"]


@dataclass(frozen=True, kw_only=True)
class StackArgs:
    """The arguments of :class:`Stack`. Raises ValueError if a service's ``build:`` is unusable."""

    spec: StackSpec
    """The compose file, from :func:`compose.load`."""
    swarm: Swarm
    """The swarm to deploy to. The stack starts when all phones have joined."""
    docker_provider: docker.Provider | None = None
    """The provider for pulumi-docker's resources; by default, ``swarm.docker_provider``."""
    secret_values: frozenset[str] = frozenset()
    """Secrets as plain text. Every text that contains one becomes a Pulumi secret."""
    lock: Lock = field(default_factory=dict[str, image_lock.Locked])
    """The image digests from a lock file. A manager looks up the digests of all other images."""
    registry: Registry | None = None
    """The lab's registry, which stores built images and caches images from Docker Hub."""
    contexts: Mapping[str, Context] = field(default_factory=dict[str, Context])
    """The build context of each service with ``build``."""
    registry_auth: Mapping[str, pulumi.Input[str]] = field(
        default_factory=dict[str, pulumi.Input[str]]
    )
    """The header ``X-Registry-Auth`` for each private registry, by its host."""
    links: StackLinks = field(default_factory=StackLinks)
    """Pass the same object to all stacks that share networks, secrets or configs."""
    sent_images: pulumi.CustomResource | None = None
    """The resource that sends images to the phones. Without it, each phone pulls them."""
    volume_labels: pulumi.Input[pulumi.Resource] | None = None
    """The resource that labels the phone of each volume. Without it, no service is pinned to the
    phone that has its data."""
    gate: Gate | None = None
    """A function that receives each service's image reference, and returns a resource for which
    each service must wait. Both mappings use the services' names in Swarm."""
    guard_data: bool = False
    """Whether the swarm ties each volume to a phone, backs it up for a new image, and refuses an
    image that is older than its data. It then supplies ``volume_labels`` and ``gate``."""
    placeholders: Placeholders = field(default_factory=Placeholders)
    """The Outputs for which ``spec`` has placeholders."""
    source: Mapping[str, Any] | None = None
    """The files and folders from which ``spec`` was read. `backup` finds them in the state."""

    def __post_init__(self) -> None:
        check_plain("StackArgs", vars(self), "volume_labels")
        for key in users_by_build(self.spec.services):
            if self.registry is None or key not in self.contexts:
                raise ArgumentValueError(
                    f"services.{key} has build; give StackArgs registry and contexts"
                )


class Stack(pulumi.ComponentResource):
    """A deployed compose file, complete when every service runs and is healthy.

    Each service starts after those it depends on. Before anything changes, the component checks
    that external networks, secrets and configs exist, and that each image supports the processors
    of the phones that may run it.
    """

    service_ids: pulumi.Output[dict[str, str]]
    """Docker's id of each service, by its key in the compose file; known when all services run."""
    ports: pulumi.Output[dict[str, list[int]]]
    """The published ports of each service, without those whose number Swarm chooses."""
    prerequisites: Sequence[pulumi.Input[pulumi.Resource]]
    """The checks, networks, secrets and configs that must exist before the services."""
    running_ids: Mapping[str, pulumi.Output[str]]
    """The same ids as in ``service_ids``, but each is known as soon as its own service runs."""
    unblocked: pulumi.Output[Any]
    """Known as soon as the stack no longer waits for its ``depends_on``, or for an Output."""

    @overload
    def __init__(
        self,
        name: str,
        *,
        opts: pulumi.ResourceOptions | None = None,
        **keywords: Unpack[StackKeywords],
    ) -> None: ...
    @overload
    def __init__(
        self, name: str, args: StackArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None: ...
    def __init__(
        self,
        name: str,
        args: StackArgs | None = None,
        opts: pulumi.ResourceOptions | None = None,
        **keywords: Any,
    ) -> None:
        check_one_form(args, StackArgs, keywords)
        args = args or StackArgs(**stack_fields(name, keywords))
        # A spec that a program has loaded itself has passed no such check.
        if refused := build_secrets.problems(args.spec, args.secret_values):
            raise pulumi.RunError("\n".join(refused))
        super().__init__("cloudlet:index:Stack", name, None, opts)
        pass_on_aliases(self)
        record_transforms(self, opts)
        if run_limit.current().waits(args.spec.name):
            self._wait(args)
            return
        args = self._with_storage(args)
        spec = args.spec
        swarm, conceal = args.swarm, partial(_conceal, args.secret_values)
        contents = (*spec.secrets.values(), *spec.configs.values())
        swarm.inventory.add(spec, [one for one in contents if args.placeholders.used_in(one)])
        scope = StackScope(
            name=name,
            parent=self,
            spec=spec,
            swarm=swarm,
            provider=args.docker_provider or swarm.docker_provider,
            links=args.links,
            conceal=conceal,
            placeholders=args.placeholders,
            secret_values=args.secret_values,
        )
        images = Images(scope, args.lock, args.registry, args.contexts, args.registry_auth)
        checks = StackChecks(scope, images)
        early = EarlyStarts(spec, swarm.access, args.sent_images)
        objects = StackObjects(scope, checks, early)
        services = StackServices(
            scope,
            images,
            objects,
            early,
            gate=args.gate,
            volume_labels=args.volume_labels,
        )

        self.prerequisites = [*objects.before_services, *objects.networks]
        self.unblocked = pulumi.Output.all(self.urn, *args.placeholders.outputs)
        self.running_ids = {key: rollout.running_id for key, rollout in services.rollouts.items()}
        self.service_ids = pulumi.Output.from_input(dict[str, Any](self.running_ids))
        swarm.inventory.ends_after(self.service_ids)
        self.ports = self.service_ids.apply(lambda _: _published_ports(spec))
        # The rollouts already have the ids and the ports.
        self.register_outputs({"source": args.source} if args.source else {})

    def _wait(self, args: StackArgs) -> None:
        """Declares no resource, so that nothing is looked up, built, checked or sent for the stack.
        The command has excluded those of the state. The other stacks must still fit this one."""
        spec, swarm = args.spec, args.swarm
        swarm.stacks.add(spec, guard_data=args.guard_data)
        swarm.inventory.add(spec, [])
        if args.guard_data:
            swarm.storage.add_waiting(self, spec)
        self.prerequisites, self.unblocked = [], self.urn
        self.running_ids = dict.fromkeys(spec.services, pulumi.Output.from_input(""))
        self.service_ids = pulumi.Output.from_input(dict[str, Any](self.running_ids))
        self.ports = self.service_ids.apply(lambda _: _published_ports(spec))

    def _with_storage(self, args: StackArgs) -> StackArgs:
        # Needed only for a spec that has not been through `place`.
        (spec,) = add_guards({args.spec.name: args.spec}).values()
        spec = replace(spec, secret_values=args.secret_values | spec.secret_values)
        args.swarm.stacks.add(spec, guard_data=args.guard_data)
        if args.guard_data:
            labels, gate = args.swarm.storage.add(self, spec)
            args = replace(args, volume_labels=labels, gate=gate)
        elif args.volume_labels is None:
            spec = _without_volume_constraints(spec)
        return replace(args, spec=spec, secret_values=spec.secret_values)


def _conceal(secret_values: frozenset[str], text: str) -> pulumi.Input[str]:
    if any(value in text for value in secret_values if value):
        return pulumi.Output.secret(text)
    return text


def _published_ports(spec: StackSpec) -> dict[str, list[int]]:
    return {
        key: sorted({port.published for port in service.ports if port.published})
        for key, service in spec.services.items()
    }


def _without_volume_constraints(spec: StackSpec) -> StackSpec:
    """Returns the stack without the constraints that pin services to their volumes' phones. No
    phone satisfies them if ``StackArgs.volume_labels`` is not set."""
    for key, service in spec.services.items():
        if (service.pinned_volumes or service.pinned_folders) and not service.placement.constraints:
            pulumi.warn(
                f"stacks.{spec.name}: services.{key}: without StackArgs.volume_labels, Swarm may "
                "move the service away from its volume; write a constraint for its phone"
            )
    services = {
        key: replace(service, pinned_volumes=(), pinned_folders=())
        for key, service in spec.services.items()
    }
    return replace(spec, services=services)
