"""The component ``Stack``: the networks, secrets, configs and services of one compose file."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Unpack, cast, overload

import pulumi

from .base.arguments import check_one_form
from .compose import StackSpec
from .images.builds import build_secrets
from .project import run_limit
from .pulumi_compat import pass_on_aliases
from .services.early_start import EarlyStarts
from .services.stack_order import in_dependency_order
from .stacks import data_guard
from .stacks.keywords import StackKeywords, read_keywords
from .stacks.lost_transforms import record_transforms
from .stacks.stack_args import StackArgs
from .stacks.stack_checks import StackChecks
from .stacks.stack_images import Images
from .stacks.stack_objects import StackObjects
from .stacks.stack_scope import StackScope
from .stacks.stack_services import StackServices
from .storage.gates import Gate
from .swarm import Swarm

__all__ = ["Gate", "Stack", "StackArgs", "in_dependency_order"]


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
        args = args or read_keywords(name, cast("StackKeywords", keywords))
        # A spec that a program has loaded itself has passed no such check.
        if refused := build_secrets.problems(args.spec, args.secret_values):
            raise pulumi.RunError("\n".join(refused))
        super().__init__("cloudlet:index:Stack", name, None, opts)
        pass_on_aliases(self)
        record_transforms(self, opts)
        spec = args.spec if args.is_placed else data_guard.guarded_spec(name, args)
        spec = replace(spec, secret_values=args.secret_values | spec.secret_values)
        swarm = args.swarm
        swarm.stacks.add(spec)
        if run_limit.current().waits(spec.name):
            self._wait(swarm, spec)
            return
        labels, gate = swarm.storage.add(self, spec)
        contents = (*spec.secrets.values(), *spec.configs.values())
        swarm.inventory.add(spec, [one for one in contents if args.placeholders.used_in(one)])
        scope = StackScope(
            name=name,
            parent=self,
            spec=spec,
            swarm=swarm,
            # The checks of data ask the swarm's members.
            after=swarm if gate or args.gate else swarm.takes_objects,
            provider=args.docker_provider or swarm.docker_provider,
            links=args.links,
            conceal=partial(_conceal, spec.secret_values),
            placeholders=args.placeholders,
            secret_values=spec.secret_values,
        )
        images = Images(scope, args.lock, args.registry, args.contexts, args.registry_auth)
        checks = StackChecks(scope, images)
        early = EarlyStarts(spec, swarm.access, args.sent_images, checks.before_tasks)
        objects = StackObjects(scope, checks, early)
        services = StackServices(
            scope,
            images,
            objects,
            early,
            gate=gate,
            stateless_gate=None if gate else swarm.storage.gates.add_stateless(spec),
            own_gate=args.gate,
            volume_labels=[labels] if args.volume_labels is None else [labels, args.volume_labels],
        )

        self.prerequisites = [*objects.before_services, *objects.networks]
        self.unblocked = pulumi.Output.all(self.urn, *args.placeholders.outputs)
        self.running_ids = {key: rollout.running_id for key, rollout in services.rollouts.items()}
        self.service_ids = pulumi.Output.from_input(dict[str, Any](self.running_ids))
        swarm.inventory.ends_after(self.service_ids)
        self.ports = self.service_ids.apply(lambda _: _published_ports(spec))
        # The rollouts already have the ids and the ports.
        self.register_outputs({"source": args.source} if args.source else {})

    def _wait(self, swarm: Swarm, spec: StackSpec) -> None:
        """Declares no resource, so that nothing is looked up, built, checked or sent for the stack.
        The command has excluded those of the state. The other stacks must still fit this one."""
        swarm.inventory.add(spec, [])
        swarm.storage.add_waiting(self, spec)
        self.prerequisites, self.unblocked = [], self.urn
        self.running_ids = dict.fromkeys(spec.services, pulumi.Output.from_input(""))
        self.service_ids = pulumi.Output.from_input(dict[str, Any](self.running_ids))
        self.ports = self.service_ids.apply(lambda _: _published_ports(spec))


def _conceal(secret_values: frozenset[str], text: str) -> pulumi.Input[str]:
    if any(value in text for value in secret_values if value):
        return pulumi.Output.secret(text)
    return text


def _published_ports(spec: StackSpec) -> dict[str, list[int]]:
    return {
        key: sorted({port.published for port in service.ports if port.published})
        for key, service in spec.services.items()
    }
