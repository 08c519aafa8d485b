"""Creates the Pulumi resources for a lab's validated settings, in the order of :func:`deploy`."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import pulumi
import pulumi_docker as docker

from components.compose.model import services_by_name
from components.history import notes
from components.images.registry import Registry, RegistryArgs
from components.images.registry_login import header_for, header_for_cache, host_of
from components.images.sent_images import SentImages
from components.images.versions import image_lock, lock_file
from components.images.wanted import plan_transfers
from components.members.docker_host import provider
from components.names import proxy
from components.names.floating_address import FloatingAddress, FloatingAddressArgs
from components.phone import Phone
from components.phones.roll_call import RollCall
from components.placement.constraints import Node
from components.project import run_limit, run_log, run_options
from components.pulumi_compat import is_inline, is_mocked
from components.services.stack_order import StackOrder, in_dependency_order
from components.stack import Stack, StackArgs
from components.stacks.stack_links import StackLinks
from components.swarm import Member, Swarm, SwarmArgs

from . import later_stacks, stack_files
from .inputs import LabArgs

# keepalived's highest priority for a host that does not own the address.
HIGHEST_PRIORITY = 254


def phones(lab: LabArgs, after: RollCall) -> dict[str, Phone]:
    """Creates the resources that set up all phones, in parallel."""
    return {
        name: Phone(name, replace(args, after=(after, *args.after)))
        for name, args in lab.phones.items()
    }


def sent_images(lab: LabArgs, plan: StackOrder, phones: Mapping[str, Phone]) -> SentImages | None:
    """Creates the Pulumi resource that sends Docker images to phones while they join the swarm."""
    nodes = [
        Node(name=name, role=member.role, labels=member.labels, availability=member.availability)
        for name, member in lab.members.items()
    ]
    limit = run_limit.current()
    services = [
        replace(service, image=image_lock.reference(lab.storage.lock.of(name), service.image))
        for name in plan.order
        for service in in_dependency_order(lab.stacks[name].services)
        if service.image not in lab.stacks[name].secret_values
        if not limit.waits(name)
        or image_lock.reference(lab.storage.lock.of(name), service.image) in limit.sent_images
    ]
    images = [
        transfer
        for transfer in plan_transfers(services, nodes, {})
        if not any(secret in transfer.image for secret in lab.secret_values if secret)
    ]
    if not images:
        return None
    return SentImages(
        "images",
        images=images,
        logins={
            transfer.image: header_for(transfer.image, lab.registry_auth)
            for transfer in images
            if host_of(transfer.image) in lab.registry_auth
        },
        # The facts are known as soon as Docker runs. The other steps of a phone may take longer.
        phones=[
            pulumi.Output.all(phone.host, phone.facts).apply(lambda known: known[0])
            for phone in phones.values()
        ],
        mirror=lab.storage.registries.mirror or "",
    )


def swarm(lab: LabArgs, plan: StackOrder, phones: Mapping[str, Phone]) -> Swarm:
    """Joins each phone to the swarm, with the role and the node labels from the lab config."""
    members = {
        name: Member(
            phone=phones[name],
            role=entry.role,
            labels=entry.labels,
            availability=entry.availability,
        )
        for name, entry in lab.members.items()
    }
    services = list(services_by_name(lab.stacks))
    storage = replace(lab.storage, plan=plan)
    return Swarm(
        "swarm", SwarmArgs(members=members, settings=lab.swarm, services=services, storage=storage)
    )


def docker_provider(swarm: Swarm) -> docker.Provider:
    """Creates Pulumi's Docker provider, which connects through any reachable Swarm manager."""
    # A stack's tasks wait for all members by themselves. Those of a user's `docker.Service` would
    # all start on the first phone, and a program may declare one at any time, even in an `apply`.
    has_own_code = is_inline() or is_mocked() or stack_files.may_have_own_code(Path.cwd())
    after = swarm if has_own_code else swarm.takes_objects
    return provider("entry", access=swarm.access, after=after)


def registry(lab: LabArgs, phones: Mapping[str, Phone]) -> Registry | None:
    """Creates the lab's own image registry, if the lab's settings enable one."""
    if lab.registry is None:
        return None
    holder, upstream = phones[lab.registry.phone], lab.storage.registries.mirror
    return Registry(
        "registry",
        RegistryArgs(
            place=lab.registry,
            phone=holder.host,
            cache_mb=lab.cache_mb,
            upstream=upstream,
            login=header_for_cache(upstream, lab.registry_auth),
        ),
        pulumi.ResourceOptions(depends_on=[holder]),
    )


def stacks(
    lab: LabArgs,
    plan: StackOrder,
    swarm: Swarm,
    docker_provider: docker.Provider,
    registry: Registry | None,
    images: SentImages | None,
    *,
    before: Mapping[str, Sequence[pulumi.Resource]],
) -> dict[str, Stack]:
    """Deploys the lab's Docker stacks. ``before`` has extra Pulumi dependencies for each stack."""
    _note_failed_versions(lab)
    links, gates = StackLinks(plan), swarm.storage.gates
    waits = {
        **before,
        proxy.STACK: [*before.get(proxy.STACK, ()), *later_stacks.offer(lab, swarm, links)],
    }
    return {
        name: Stack(
            name,
            StackArgs(
                spec=lab.stacks[name],
                is_placed=True,
                swarm=swarm,
                docker_provider=docker_provider,
                secret_values=lab.secret_values,
                lock=lab.storage.lock.of(name),
                registry=registry,
                contexts=lab.contexts.get(name, {}),
                registry_auth=lab.registry_auth,
                links=links,
                sent_images=images,
            ),
            pulumi.ResourceOptions(
                depends_on=[
                    swarm.takes_objects,
                    *waits.get(name, ()),
                    *gates.turn_of(name),
                ]
            ),
        )
        for name in plan.order
    }


def _note_failed_versions(lab: LabArgs) -> None:
    """Passes on what the lock file says of rollbacks, so that every computer can report them."""
    lock = lab.storage.lock
    older = [name for name, spec in lab.stacks.items() if lock_file.rolled_back(lock, spec)]
    notes.add(notes.NoteKind.ROLLED_BACK, *older)
    # The lock file learns of an update's success only after this run.
    options = run_options.current()
    others = [name for name in lab.stacks if name != options.updating or not options.update_began]
    held_back = lock.held_back(others).items()
    notes.add(notes.NoteKind.HELD_BACK, {name: run_log.redacted(text) for name, text in held_back})


def floating_address(
    lab: LabArgs, phones: Mapping[str, Phone], swarm: Swarm, stacks: Mapping[str, Stack]
) -> None:
    """Sets up the floating (virtual) IP address on the managers, after the HTTPS proxy runs."""
    if lab.floating_address is None:
        return
    proxies = [stacks[proxy.STACK]] if lab.names else []
    first: list[pulumi.Resource] = []
    for number, (name, own_address) in enumerate(lab.address_holders.items()):
        made = FloatingAddress(
            f"{name}-floating-address",
            FloatingAddressArgs(
                phone=phones[name].host,
                address=lab.floating_address,
                own_address=own_address,
                priority=max(HIGHEST_PRIORITY - number, 1),
                others=[other for other in lab.address_holders.values() if other != own_address],
                swarm_id=swarm.access.swarm_id,
                needs_proxy=bool(proxies),
            ),
            pulumi.ResourceOptions(depends_on=[swarm, *proxies, *first]),
        )
        # Otherwise another manager may take the address first and keep it for three minutes.
        first = first or [made]
