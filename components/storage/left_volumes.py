"""Warns in a plain `pulumi preview` of each volume that the change leaves behind.

The provider of ``Volumes`` cannot do this. It does not know all mounts, and when a swarm loses its
last volume, Pulumi plans the resource's deletion without calling the provider.
"""

from collections.abc import Collection, Iterable, Iterator

import pulumi

from components.base.hook_threads import in_thread
from components.compose import StackSpec
from components.dynamic import program_state
from components.project import run_options
from components.state import identities
from components.state.storage import DeployedVolumes


def warn(
    name: str,
    parent: pulumi.Resource | None,
    swarm_id: pulumi.Input[str],
    stacks: Iterable[StackSpec],
) -> None:
    """Compares a swarm's ``stacks`` with what the state has for its ``Volumes`` resource, which has
    this ``name`` and ``parent``."""
    # cloudlet's own plan has a row for such a volume.
    if not pulumi.runtime.is_dry_run() or run_options.current().for_plan:
        return
    services = [service for stack in stacks for service in stack.services.values()]
    mounted = {mount.source for service in services for mount in service.mounts}
    read_state = program_state.reader()

    async def compare(urn: str) -> None:
        state = await in_thread(read_state)
        records = [one for one in DeployedVolumes.all(state) if one.urn == urn]
        if not records:
            # The swarm may have a new name or parent.
            known_id = await pulumi.Output.from_input(swarm_id).future()
            records = identities.in_swarm(state, DeployedVolumes, known_id)
        for record in records:
            for warning in _warnings(record, mounted):
                pulumi.warn(warning)

    pulumi.create_urn(name, DeployedVolumes.TYPES[0], parent).apply(compare)


def _warnings(record: DeployedVolumes, mounted: Collection[str]) -> Iterator[str]:
    homes, groups = record.homes or {}, record.groups or ()
    for volume in sorted(volume for group in groups for volume in group["volumes"]):
        if volume not in mounted:
            phones = ", ".join(homes.get(volume, ())) or "its phone"
            yield f"the volume {volume} is no longer used; its data stays on {phones}"
