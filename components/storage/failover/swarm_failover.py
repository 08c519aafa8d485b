"""Creates the Pulumi resources for a lab's Docker stacks that have ``failover: true``."""

import os
from collections.abc import Mapping, Sequence

import pulumi

from components.placement.groups import VolumeGroup
from components.storage.cluster import Cluster
from components.storage.volumes.volume_homes import Volumes

from . import failover_package, failover_resources
from .failover_resources import Failover, StackProps, Standby


def make(
    swarm: Cluster,
    volumes: Volumes,
    groups: Sequence[VolumeGroup],
    stores: Mapping[str, int],
    ssh_places: Mapping[str, str],
) -> list[Standby]:
    """Installs the failover program on the phones. Returns a Pulumi resource for each stack with
    failover, which replicates its volumes to a standby phone. Services wait for these resources."""
    stacks = {
        group.stack: StackProps(
            volumes=sorted(group.volumes),
            constraints=sorted(
                {
                    constraint
                    for constraints in group.services.values()
                    for constraint in constraints
                }
            ),
            megabytes=stores[group.stack],
        )
        for group in groups
        if group.failover
    }
    if not stacks:
        return []
    common = {"phones": swarm.hosts, **swarm.access.to_inputs()}
    inputs = {
        "places": dict(ssh_places),
        # Failover does not depend on these facts, so a refresh that finds one must plan no update.
        "nodes": [
            {key: node[key] for key in node if key not in ("can_encrypt", "has_old_docker")}
            for node in swarm.nodes
        ],
        "stacks": stacks,
        # This token already lets its holder become a manager, so deriving keys from it adds no
        # risk.
        "secret": swarm.manager_token,
        # All timers of the failover program are multiples of this. Tests shorten it.
        "tick": os.environ.get("CLOUDLET_FAILOVER_TICK", "10"),
        "scripts": failover_package.digest(),
    }
    after = pulumi.ResourceOptions(depends_on=[swarm.component])
    programs = Failover(failover_resources.FailoverProvider(), "failover", common | inputs, after)
    after = pulumi.ResourceOptions(depends_on=[programs])

    def standby(name: str, stack: StackProps) -> Standby:
        names = stack["volumes"]
        standby_inputs = common | {
            "stack": name,
            "settings": stack,
            "homes": volumes.settled_homes.apply(lambda homes: homes.get(names[0], [])),
            "generations": volumes.generations.apply(
                lambda known: {key: known[key] for key in names if key in known}
            ),
        }
        return Standby(
            failover_resources.StandbyProvider(), f"{name}-standby", standby_inputs, after
        )

    return [standby(name, stack) for name, stack in stacks.items()]
