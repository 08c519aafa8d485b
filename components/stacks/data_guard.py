"""Finds the data of a program's own stack, so that its services stay with that data."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pulumi

from components.compose import StackSpec
from components.compose.identifiers import LEAVES_VOLUME_LABEL
from components.images import registry_login
from components.placement.pipeline import tie_to_data
from components.storage import planning
from components.storage.folders.image_mounts import ImageMounts, Lookup
from components.swarm import Swarm

from .placeholders import Placeholders
from .stack_args import StackArgs


def guarded_spec(component: str, args: StackArgs) -> StackSpec:
    """Returns a spec that the program has loaded itself, with its images' volumes and its pins."""
    if not args.guard_data:
        pulumi.warn(
            f"stacks.{args.spec.name}: guard_data=False has no effect; remove it. To let a service "
            f'move without its data, write {LEAVES_VOLUME_LABEL}: "true" under its deploy.labels'
        )
    logins = {
        host: registry_login.read(header)
        for host, header in args.registry_auth.items()
        if isinstance(header, str)
    }
    mounts = image_mounts(component, args.swarm, logins, args.placeholders)
    spec = mounts.add(args.spec, args.lock, Path.cwd())
    for warning in spec.warnings[len(args.spec.warnings) :]:
        pulumi.warn(warning)
    return tie_to_data(spec)


def image_mounts(
    component: str,
    swarm: Swarm,
    logins: Mapping[str, tuple[str, str] | None],
    placeholders: Placeholders,
) -> ImageMounts:
    """Returns what finds the ``VOLUME`` paths of each image whose name is no Output."""
    mounts = planning.image_mounts(
        Path.cwd(),
        swarm.storage.registries.mirror,
        lambda image: logins.get(registry_login.host_of(image)),
        component,
    )

    def if_known(query: Lookup) -> Lookup:
        return lambda image: None if placeholders.used_in(image) else query(image)

    query_unread = mounts.query_unread and if_known(mounts.query_unread)
    return replace(mounts, query=if_known(mounts.query), query_unread=query_unread)
