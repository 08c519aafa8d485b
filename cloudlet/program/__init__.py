"""The Pulumi program, called by ``__main__.py``: it turns a lab config into Pulumi resources."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pulumi_docker import Provider

    from components.images.registry import Registry
    from components.phone import Phone
    from components.stack import Stack
    from components.swarm import Swarm


def deploy() -> Deployed:
    """Creates the lab that the Pulumi stack's configuration describes, and exports its outputs.

    The steps overlap: Pulumi creates a resource as soon as the resources it depends on are ready.
    """
    # Imported late: commands use modules of this package, too, and Pulumi loads slowly.
    from . import process

    with process.prepared():
        # Pulumi starts its providers during this import.
        from . import checks, host_names, later_stacks, outputs, resources

        # A mistake in the lab's config file or in a compose file ends the program here.
        lab, plan = checks.read()

        # Check that all phones are reachable, and lock the lab.
        roll_call = checks.roll_call(lab)
        lab = later_stacks.expect(lab, roll_call)

        # Install Docker on each phone.
        phones = resources.phones(lab, roll_call)
        images = resources.sent_images(lab, plan, phones)

        swarm = resources.swarm(lab, plan, phones)
        docker = resources.docker_provider(swarm)

        before = host_names.make(lab.names, lab.stacks, phones, swarm)
        registry = resources.registry(lab, phones)

        stacks = resources.stacks(lab, plan, swarm, docker, registry, images, before=before)
        resources.floating_address(lab, phones, swarm, stacks)
        outputs.export(lab, phones, swarm)
    return Deployed(phones=phones, swarm=swarm, stacks=stacks, docker=docker, registry=registry)


@dataclass(frozen=True, kw_only=True)
class Deployed:
    """A deployed lab. Use the provider ``docker`` to create your own resources on its swarm."""

    phones: Mapping[str, Phone]
    swarm: Swarm
    stacks: Mapping[str, Stack]
    docker: Provider
    """The lab's docker provider. Its resources start when every phone is a member."""
    registry: Registry | None = None
