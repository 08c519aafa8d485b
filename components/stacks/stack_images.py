"""Looks up or builds the images of one stack, and pulls them into the lab's registry cache."""

import base64
from collections.abc import Mapping, Sequence
from typing import Any

import pulumi

from components.compose import Build, Service
from components.compose.folders.data_folders import RELEASE_LABEL
from components.compose.image_references import registry_of
from components.compose.keys.build import users_by_build
from components.compose.secret_marks import marked_values
from components.images.architecture import platforms_to_build
from components.images.builds.build_context import Context
from components.images.builds.build_secrets import secrets_in
from components.images.builds.built_image import BuiltImage, BuiltImageArgs
from components.images.cached_image import CachedImage
from components.images.image import Image
from components.images.image_cleanup import ImageCleanup, ImageCleanupProvider
from components.images.registry import Registry
from components.images.registry_login import header_for
from components.images.registry_place import repository
from components.images.versions import image_lock
from components.images.versions.image_lock import Lock
from components.images.versions.locked_images import LockedImages
from components.placement.constraints import Node

from .stack_scope import StackScope


class Images:
    """A stack's images. ``references`` (with digests) and ``platforms`` are keyed by service.

    ``lock`` has the digests from the lock file. ``contexts`` has the build contexts; built images
    go into ``registry``. ``registry_auth`` has the logins of private registries
    (:func:`registry_login.headers`). A stack that is taken over keeps its running versions.
    """

    def __init__(
        self,
        scope: StackScope,
        lock: Lock,
        registry: Registry | None,
        contexts: Mapping[str, Context],
        registry_auth: Mapping[str, pulumi.Input[str]],
    ) -> None:
        self._scope, self._stack, self._swarm = scope, scope.spec.name, scope.swarm
        self._lock, self._contexts = lock, contexts
        self._registry, self._registry_auth = registry, registry_auth
        self.references: dict[str, pulumi.Input[str]] = {}
        self.platforms: dict[str, pulumi.Input[list[str]]] = {}
        builds = users_by_build(scope.spec.services)
        self._builds = {key: self._built(key, users) for key, users in builds.items()}
        for key, service in scope.spec.services.items():
            self.references[key], self.platforms[key] = self._find(self._name(service), service)

    def _name(self, service: Service) -> str:
        # The fillers of a folder's versions share one lookup, so that an edit needs no registry.
        key = service.mounts[0].source if RELEASE_LABEL in service.labels else service.name
        return f"{self._scope.name}-{key}"

    def login(self, service: Service) -> pulumi.Input[str]:
        """Returns the header ``X-Registry-Auth`` for the service's image; empty if it is public."""
        image = self._scope.placeholders.fill(service.image)
        if isinstance(image, str) or not self._registry_auth:
            return header_for(service.image, self._registry_auth)
        return image.apply(lambda name: header_for(name, self._registry_auth))

    def shown_name(self, service: Service) -> str:
        """Returns the image's name and tag for the plan; empty if it is built or secret."""
        if service.build or not isinstance(self._scope.text(service.image), str):
            return ""
        return image_lock.reference(self._lock, service.image).partition("@")[0]

    def _find(
        self, name: str, service: Service
    ) -> tuple[pulumi.Input[str], pulumi.Input[list[str]]]:
        """Returns the service's image reference with its digest, and the image's platforms."""
        if service.build is not None:
            return self._builds[service.build.owner or service.name]
        locked = image_lock.find(self._lock, service.image)
        if locked is not None:
            return locked.reference(service.image), list(locked.platforms)
        image = Image(
            f"{name}-image",
            image=self._scope.text(service.image),
            key=f"stacks.{self._stack}: services.{service.name}.image",
            service=service.name,
            access=self._swarm.access,
            auth=self.login(service),
            running=self._scope.is_taken_over.apply(
                lambda yes: f"{self._stack}_{service.name}" if yes else None
            ),
            opts=pulumi.ResourceOptions(parent=self._scope.parent, depends_on=[self._scope.after]),
        )
        return image.reference, image.platforms

    def locked(self) -> list[pulumi.Resource]:
        """Returns a resource that verifies the services' image digests from the lock file."""
        references = sorted(
            {
                locked.reference(service.image)
                for service in self._scope.spec.services.values()
                if service.build is None and (locked := image_lock.find(self._lock, service.image))
            }
        )
        if not references:
            return []
        return [
            LockedImages(
                f"{self._scope.name}-locked-images",
                images=[self._scope.conceal(reference) for reference in references],
                logins=[header_for(reference, self._registry_auth) for reference in references],
                phones=list(self._swarm.hosts.values()),
                access=self._swarm.access,
                opts=pulumi.ResourceOptions(parent=self._scope.parent, depends_on=[self._swarm]),
            )
        ]

    def cleanup(self) -> ImageCleanup:
        """Creates the resource that removes the stack's old images from the phones. When the whole
        lab is destroyed, the lab's setting `cleanup` decides instead whether images are removed."""
        swarm, known = self._swarm, pulumi.Output.all(*self.references.values())
        digests = known.apply(
            lambda names: sorted({name.partition("@")[2] for name in names} - {""})
        )
        inputs = {"stack": self._stack, "digests": digests, **swarm.access.to_inputs()}
        opts = pulumi.ResourceOptions(
            self._scope.parent, depends_on=[swarm], deleted_with=swarm.end
        )
        return ImageCleanup(
            ImageCleanupProvider(), f"{self._scope.name}-image-cleanup", inputs, opts
        )

    def cached(
        self, service: Service, after: Sequence[pulumi.Input[pulumi.Resource]]
    ) -> list[pulumi.Resource]:
        """Returns the resource that pulls the image into the lab's registry cache before the
        service starts; empty if no cache applies. Docker uses such a cache only for Docker Hub."""
        if self._registry is None or service.build is not None or registry_of(service.image):
            return []
        if self._scope.placeholders.used_in(service.image):
            return []
        return [
            CachedImage(
                f"{self._name(service)}-cached",
                reference=self.references[service.name],
                platforms=self._platforms([service], Build(context=".")),
                registry=self._registry,
                opts=pulumi.ResourceOptions(
                    parent=self._scope.parent, depends_on=[self._registry, *after]
                ),
            )
        ]

    def _built(
        self, owner: str, users: Sequence[Service]
    ) -> tuple[pulumi.Input[str], pulumi.Input[list[str]]]:
        build = users[0].build
        assert self._registry is not None
        assert build is not None
        # The platforms are known before the build, so an unsupported phone prevents the build.
        platforms = self._platforms(users, build)
        content = {key: secret.data or b"" for key, secret in build.secrets.items()}
        secrets = {
            key: pulumi.Output.secret(base64.b64encode(data).decode())
            for key, data in content.items()
        }
        marked = marked_values(users, "build")
        args = {
            key: pulumi.Output.secret(self._scope.conceal(argument))
            if secrets_in([argument], marked)
            else self._scope.conceal(argument)
            for key, argument in build.args.items()
        }
        hidden = [
            *secrets_in(build.args.values(), self._scope.secret_values | marked),
            *(data.decode(errors="replace") for data in content.values()),
        ]
        image = BuiltImage(
            f"{self._scope.name}-{owner}-build",
            BuiltImageArgs(
                stack=self._stack,
                service=owner,
                repository=repository(self._stack, owner),
                context=self._contexts[owner],
                build=build,
                users=[f"{self._stack}_{service.name}" for service in users],
                args=args,
                secrets=secrets,
                hidden=pulumi.Output.secret(hidden) if hidden else [],
                platforms=platforms,
                registry=self._registry,
                logins=self._registry_auth,
            ),
            pulumi.ResourceOptions(
                parent=self._scope.parent, depends_on=[self._registry], deleted_with=self._registry
            ),
        )
        return image.reference, platforms

    def _platforms(self, users: Sequence[Service], build: Build) -> pulumi.Input[list[str]]:
        def chosen(nodes: list[dict[str, Any]]) -> list[str]:
            known = [Node(**node) for node in nodes]
            choices = [platforms_to_build(build, user.placement, known) for user in users]
            if idle := [
                platform
                for platform in choices[0][1]
                if all(platform in unused for _, unused in choices)
            ]:
                pulumi.warn(
                    f"stacks.{self._stack}: services.{users[0].name}.build.platforms: no phone "
                    f"of the lab has {', '.join(idle)}. To build less, remove this platform from "
                    "the list"
                )
            return [*dict.fromkeys(platform for platforms, _ in choices for platform in platforms)]

        decided = pulumi.Output.from_input(self._swarm.nodes).apply(chosen)
        # Platforms in the compose file are known before any phone's processor is.
        return list(build.platforms) or decided
