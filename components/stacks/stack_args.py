"""The arguments of a stack, for a lab's file and for both forms of ``Stack`` in a program."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import pulumi
import pulumi_docker as docker

from components.base.argument_errors import ArgumentValueError
from components.base.arguments import check_plain
from components.compose import StackSpec
from components.compose.keys.build import users_by_build
from components.images.builds.build_context import Context
from components.images.registry import Registry
from components.images.versions import image_lock
from components.images.versions.image_lock import Lock
from components.storage.gates import Gate
from components.swarm import Swarm

from .placeholders import Placeholders
from .stack_links import StackLinks


@dataclass(frozen=True, kw_only=True)
class StackArgs:
    """The arguments of :class:`Stack`. Raises ValueError if a service's ``build:`` is unusable."""

    spec: StackSpec
    """The compose file, from :func:`compose.load`. Its ports and constraints stay as written."""
    is_placed: bool = False
    """Whether ``spec`` has a volume for each ``VOLUME`` of its images, and pins each service to its
    data, as the stacks of a lab's file do. Otherwise, the ``Stack`` adds both."""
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
    contexts: Mapping[str, Context] = frozendict()
    """The build context of each service with ``build``."""
    registry_auth: Mapping[str, pulumi.Input[str]] = frozendict()
    """The header ``X-Registry-Auth`` for each private registry, by its host."""
    links: StackLinks = field(default_factory=StackLinks)
    """Pass the same object to all stacks that share networks, secrets or configs."""
    sent_images: pulumi.CustomResource | None = None
    """The resource that sends images to the phones. Without it, each phone pulls them."""
    volume_labels: pulumi.Input[pulumi.Resource] | None = None
    """A further resource for which each service with local data waits."""
    gate: Gate | None = None
    """A function that receives each service's image reference, and returns a further resource for
    which each service waits. Both mappings use the services' names in Swarm."""
    guard_data: bool = True
    """``False`` only prints a warning: the swarm always ties each volume to a phone, backs it up
    for a new image, and refuses an image that is older than its data."""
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
