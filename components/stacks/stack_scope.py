"""What the images, checks, objects and services of one stack have in common."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import pulumi
import pulumi_docker as docker

from components.compose import StackSpec
from components.services.specs.docker_spec import Conceal
from components.swarm import Swarm
from components.unrecorded.free_name import free_name

from . import existing
from .placeholders import Placeholders
from .stack_links import StackLinks
from .succession import Succession


@dataclass(frozen=True, kw_only=True)
class StackScope:
    """One stack on its swarm. The names of its resources begin with ``name``, and those of its
    Docker objects with ``spec.name``. Each text of the compose file must pass ``conceal``.
    Its checks and objects wait for ``after``, and its tasks for the whole swarm."""

    name: str
    parent: pulumi.Resource
    spec: StackSpec
    swarm: Swarm
    after: pulumi.Input[pulumi.Resource]
    provider: docker.Provider
    links: StackLinks
    conceal: Conceal
    placeholders: Placeholders
    secret_values: frozenset[str]

    @cached_property
    def succession(self) -> Succession:
        """What the stack takes over from the objects in Pulumi's state."""
        return Succession(self.swarm, self.spec)

    @cached_property
    def adoption(self) -> pulumi.Output[existing.Adoption]:
        """Which of the stack's Docker objects are adopted. Known only after :attr:`succession`."""
        return self.succession.before(existing.adoption(self.spec, self.swarm))

    @cached_property
    def is_taken_over(self) -> pulumi.Output[bool]:
        """Whether the stack ran before the Pulumi state had it."""
        return self.adoption.apply(lambda adoption: adoption.is_taken_over)

    def text(self, written: str) -> pulumi.Input[str]:
        """Returns a text of the compose file as a resource's input."""
        return self.placeholders.fill_each(self.conceal(written), written)

    def docker_options(
        self,
        kind: str,
        docker_name: str,
        after: Sequence[pulumi.Input[pulumi.Resource]],
        when_cleared: Callable[[], None] | None,
        first: Callable[[], Awaitable[None]] | None = None,
        **more: Any,
    ) -> pulumi.ResourceOptions:
        """Returns the options for the resource of a service, network, secret or config.
        ``when_cleared`` is called just before it is created, when its name is free. ``first`` is
        called before that name is checked."""
        hooks = None
        # Pulumi's mocks cannot register a hook.
        if retries := self.swarm.retry_hooks:
            freed = free_name(
                kind,
                docker_name,
                self.spec.name,
                self.swarm.access,
                when_cleared,
                component=self.name,
                first=first,
            )
            hooks = pulumi.ResourceHookBinding.merge(freed, retries)
        return pulumi.ResourceOptions(
            parent=self.parent,
            provider=self.provider,
            depends_on=[*after],
            hooks=hooks,
            # If the whole swarm is deleted, its objects need not be deleted one by one.
            deleted_with=self.swarm.init,
            **more,
        )
