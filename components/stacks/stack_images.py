"""Looks up or builds the images of one stack, and fills the lab's cache with them."""

from __future__ import annotations

import base64
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import pulumi

from components.compose import Build, Service
from components.compose.image_names import familiar, registry_of
from components.images import image_lock
from components.images.architecture import platform_of, to_build
from components.images.build_context import Context
from components.images.build_secrets import held
from components.images.built_image import BuiltImage, BuiltImageArgs
from components.images.cached_image import CachedImage
from components.images.delivered_image import DeliveredImage
from components.images.image import Image
from components.images.image_lock import Lock
from components.images.locked_images import LockedImages
from components.images.registry import Registry
from components.images.registry_login import header_for
from components.images.registry_place import repository
from components.placement.constraints import Node, candidates
from components.services.service_args import Conceal
from components.swarm import Swarm


@dataclass(frozen=True, kw_only=True)
class Images:
    """Makes the resources for a stack's images, all as children of ``parent``.

    ``lock`` has the digests from the lock file. ``contexts`` has the build contexts; built images
    go into ``registry``. ``conceal`` marks a text as secret if it contains a secret.
    ``secret_values`` are the lab's secrets, which a builder must not print. ``registry_auth`` has
    the logins of private registries (:func:`registry_login.headers`). If the stack
    ``is_taken_over``, each service keeps the version of its image.
    """

    parent: pulumi.Resource
    stack: str
    swarm: Swarm
    lock: Lock
    registry: Registry | None
    contexts: Mapping[str, Context]
    conceal: Conceal
    secret_values: frozenset[str]
    is_taken_over: pulumi.Input[bool] = False
    registry_auth: Mapping[str, pulumi.Input[str]] = field(
        default_factory=dict[str, pulumi.Input[str]]
    )

    def of(self, name: str, service: Service) -> tuple[pulumi.Input[str], pulumi.Input[list[str]]]:
        """The reference with which the service runs its image, and the image's platforms."""
        if service.build is not None:
            # The platforms are known before the build. So a phone without a build stops it.
            platforms = self._platforms(service, service.build)
            return self._built(name, service, service.build, platforms).reference, platforms
        locked = image_lock.find(self.lock, service.image)
        if locked is not None:
            return f"{familiar(service.image)}@{locked.digest}", list(locked.platforms)
        image = Image(
            f"{name}-image",
            image=self.conceal(service.image),
            key=f"stacks.{self.stack}: services.{service.name}.image",
            access=self.swarm.access,
            auth=header_for(service.image, self.registry_auth),
            running=pulumi.Output.from_input(self.is_taken_over).apply(
                lambda yes: f"{self.stack}_{service.name}" if yes else None
            ),
            opts=pulumi.ResourceOptions(parent=self.parent, depends_on=[self.swarm]),
        )
        return image.reference, image.platforms

    def locked(self, name: str, services: Iterable[Service]) -> list[pulumi.Resource]:
        """The check of those images whose digests come from the lock file, if there are any."""
        references = sorted(
            {
                f"{familiar(service.image)}@{locked.digest}"
                for service in services
                if service.build is None and (locked := image_lock.find(self.lock, service.image))
            }
        )
        if not references:
            return []
        return [
            LockedImages(
                f"{name}-locked-images",
                images=[self.conceal(each) for each in references],
                logins=[header_for(each, self.registry_auth) for each in references],
                phones=list(self.swarm.hosts.values()),
                access=self.swarm.access,
                opts=pulumi.ResourceOptions(parent=self.parent, depends_on=[self.swarm]),
            )
        ]

    def cached(
        self,
        name: str,
        service: Service,
        reference: pulumi.Input[str],
        after: Sequence[pulumi.Input[pulumi.Resource]],
    ) -> list[pulumi.Resource]:
        """Resources that download the image once for all phones. The service waits for them."""
        registry = self.registry
        if registry is None or service.build is not None:
            return []
        opts = pulumi.ResourceOptions(parent=self.parent, depends_on=[registry, *after])
        if not (elsewhere := registry_of(service.image)):
            return [
                CachedImage(
                    f"{name}-cached",
                    reference=reference,
                    platforms=self._platforms(service, Build(context=".")),
                    registry=registry,
                    opts=opts,
                )
            ]
        alone = service.mode == "replicated" and service.replicas < 2
        # An image on localhost is different on every phone, and the lab's registry already has its
        # own images.
        if alone or elsewhere.partition(":")[0] in ("localhost", registry.place.address):
            return []
        return [
            DeliveredImage(
                f"{name}-delivered",
                reference=reference,
                phones=self._phones(service),
                registry=registry,
                auth=header_for(service.image, self.registry_auth),
                opts=opts,
            )
        ]

    def _phones(self, service: Service) -> pulumi.Output[list[dict[str, Any]]]:
        """The phones that may run the service, if at least half of them will run it. Otherwise
        empty."""

        def chosen(nodes: list[dict[str, Any]], hosts: dict[str, Any]) -> list[dict[str, Any]]:
            where = candidates(service.placement, [Node(**node) for node in nodes]) or []
            if service.mode == "replicated" and 2 * service.replicas < len(where):
                return []
            return [
                {**hosts[node.name], "platform": platform_of(node.architecture)} for node in where
            ]

        known: pulumi.Output[Any] = pulumi.Output.all(self.swarm.nodes, self.swarm.hosts)
        return known.apply(lambda all_: chosen(all_[0], all_[1]))

    def _built(
        self, name: str, service: Service, build: Build, platforms: pulumi.Input[list[str]]
    ) -> BuiltImage:
        assert self.registry is not None
        content = {key: each.data or b"" for key, each in build.secrets.items()}
        secrets = {
            key: pulumi.Output.secret(base64.b64encode(data).decode())
            for key, data in content.items()
        }
        hidden = [
            *held(build.args.values(), self.secret_values),
            *(data.decode(errors="replace") for data in content.values()),
        ]
        return BuiltImage(
            f"{name}-build",
            BuiltImageArgs(
                stack=self.stack,
                service=service.name,
                repository=repository(self.stack, service.name),
                context=self.contexts[service.name],
                target=build.target,
                args={key: self.conceal(value) for key, value in build.args.items()},
                secrets=secrets,
                hidden=pulumi.Output.secret(hidden) if hidden else [],
                platforms=platforms,
                registry=self.registry,
                phones=list(self.swarm.hosts.values()),
                logins=self.registry_auth,
            ),
            pulumi.ResourceOptions(
                parent=self.parent, depends_on=[self.registry], deleted_with=self.registry
            ),
        )

    def _platforms(self, service: Service, build: Build) -> pulumi.Input[list[str]]:
        def chosen(nodes: list[dict[str, Any]]) -> list[str]:
            known = [Node(**node) for node in nodes]
            platforms, idle = to_build(build, service.placement, known)
            if idle:
                pulumi.warn(
                    f"stacks.{self.stack}: services.{service.name}.build.platforms: no phone of "
                    f"the lab has {', '.join(idle)}. To build less, remove this platform from the "
                    "list"
                )
            return platforms

        decided = pulumi.Output.from_input(self.swarm.nodes).apply(chosen)
        # The platforms in the file are known before any phone is.
        return list(build.platforms) or decided
