"""The resources of a lab: phones → swarm → stacks → outputs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import pulumi
import pulumi_docker as docker

from components.images.registry import Registry, RegistryArgs
from components.images.registry_login import header_for, header_for_cache, host_of
from components.images.sent_images import SentImages
from components.images.wanted import plan_transfers
from components.members.docker_host import provider
from components.names import proxy
from components.names.acme import Acme
from components.names.floating_address import FloatingAddress, FloatingAddressArgs
from components.phone import Phone
from components.phones.copy_places import are_external
from components.phones.roll_call import RollCall
from components.placement.constraints import Node
from components.placement.groups import VolumeGroup, volume_groups
from components.services import stack_order
from components.stack import Stack, StackArgs, in_dependency_order
from components.stacks.stack_links import StackLinks
from components.swarm import Member, Swarm, SwarmArgs
from components.volumes.copies import Copies
from components.volumes.volume_homes import Volumes
from components.volumes.volume_labels import VolumeLabels

from . import doubts, failover, host_names, inputs, outputs

# The highest one that keepalived gives to a phone that does not own the address.
HIGHEST_PRIORITY = 254


def make(
    lab: inputs.LabArgs, plan: stack_order.StackOrder, roll_call: RollCall
) -> tuple[dict[str, Phone], Swarm, dict[str, Stack], docker.Provider]:
    """Makes the resources that follow the roll call, and exports the lab's outputs."""
    phones = {
        name: Phone(name, replace(args, after=(roll_call,))) for name, args in lab.phones.items()
    }
    images = _images(lab, plan, phones)
    copies = _copies(lab, phones)
    linked = volume_groups(lab.stacks.values(), lab.secret_values, lab.stores)
    volumes = _volumes(lab, phones, linked, copies) if linked else None
    swarm = Swarm(
        "swarm",
        SwarmArgs(
            members={
                name: Member(
                    phone=phone,
                    role=lab.roles[name],
                    labels=lab.labels[name],
                    availability=lab.availability[name],
                )
                for name, phone in phones.items()
            },
            settings=lab.swarm,
            after=(volumes,) if volumes else (),
            services=[
                f"{each.name}_{key}" for each in lab.stacks.values() for key in each.services
            ],
        ),
    )
    docker_provider = provider("entry", access=swarm.access, after=swarm)
    gates = None
    if volumes:
        labels = _volume_labels(lab, swarm, linked, volumes)
        gates = doubts.Gates(lab.stacks, plan, volumes, labels)
    ordered: list[pulumi.Resource] = []
    if lab.names and lab.names.acme:
        for name in lab.names.managers:
            ordered += [Acme(name, phones[name].host, lab.names.acme, after=[swarm, *ordered])]
    # So a failed order changes neither names nor stacks.
    before = dict.fromkeys(lab.stacks, ordered)
    before[proxy.STACK] = host_names.make(lab.names, phones, ordered)
    registry = _registry(lab, phones)
    stacks = _stacks(lab, plan, swarm, docker_provider, registry, images, gates, before=before)
    if gates:
        gates.stacks |= stacks
    _floating_address(lab, phones, swarm, [stacks[proxy.STACK]] if lab.names else [])

    named = lab.names.pages if lab.names else None
    pulumi.export("pages", outputs.pages(lab.stacks.values(), lab.entry_address, named))
    if lab.applications:
        pulumi.export("applications", lab.applications)
    pulumi.export("phones", {name: outputs.phone(phone) for name, phone in phones.items()})
    pulumi.export("swarmId", swarm.access.swarm_id)
    pulumi.export("workerJoinToken", swarm.worker_token)
    pulumi.export("managerJoinToken", swarm.manager_token)
    return phones, swarm, stacks, docker_provider


def _images(
    lab: inputs.LabArgs, plan: stack_order.StackOrder, phones: Mapping[str, Phone]
) -> SentImages | None:
    """Sends images to the phones while these join the swarm."""
    nodes = [
        Node(
            name=name,
            role=lab.roles[name],
            labels=lab.labels[name],
            availability=lab.availability[name],
        )
        for name in phones
    ]
    services = [
        each for name in plan.order for each in in_dependency_order(lab.stacks[name].services)
    ]
    images = [
        each
        for each in plan_transfers(services, nodes, lab.lock)
        if not any(secret in each.image for secret in lab.secret_values if secret)
    ]
    if not images:
        return None
    return SentImages(
        "images",
        images=images,
        logins={
            each.image: header_for(each.image, lab.registry_auth)
            for each in images
            if host_of(each.image) in lab.registry_auth
        },
        # The facts are known as soon as Docker runs. The other steps of a phone may take longer.
        phones=[
            pulumi.Output.all(phone.host, phone.facts).apply(lambda known: known[0])
            for phone in phones.values()
        ],
        mirror=lab.upstream or "",
    )


def _copies(lab: inputs.LabArgs, phones: Mapping[str, Phone]) -> list[Copies]:
    if not lab.backup:
        return []
    known_hosts = [
        phone.host.apply(lambda host, place=lab.ssh_places[name]: f"{place} {host['host_key']}")
        for name, phone in phones.items()
    ]
    return [
        Copies(
            f"{name}-copies",
            replace(lab.backup[name], phone=phone.host, known_hosts=known_hosts),
            pulumi.ResourceOptions(depends_on=[phone]),
        )
        for name, phone in phones.items()
    ]


def _volumes(
    lab: inputs.LabArgs,
    phones: Mapping[str, Phone],
    linked: Sequence[VolumeGroup],
    copies: Sequence[Copies],
) -> Volumes:
    return Volumes(
        "volumes",
        phones=[
            {
                "name": name,
                "host": phone.host,
                "address": lab.phones[name].address,
                "role": lab.roles[name],
                "labels": dict(lab.labels[name]),
                "availability": lab.availability[name],
            }
            for name, phone in sorted(phones.items())
        ],
        groups=linked,
        copies=bool(lab.backup),
        away=any(are_external(args.places) for args in lab.backup.values()),
        opts=pulumi.ResourceOptions(depends_on=[*phones.values(), *copies]),
    )


def _volume_labels(
    lab: inputs.LabArgs, swarm: Swarm, linked: Sequence[VolumeGroup], volumes: Volumes
) -> VolumeLabels:
    standbys = failover.make(lab, swarm, volumes, linked)
    # The record also has the volumes of removed stacks.
    used = {volume for group in linked for volume in group.volumes}
    return VolumeLabels(
        "volume-labels",
        homes=volumes.settled_homes.apply(lambda it: {key: it[key] for key in it if key in used}),
        nodes=[swarm.node_ids[name] for name in sorted(swarm.node_ids)],
        users=sorted(service for group in linked for service in group.services),
        services=[f"{stack.name}_{key}" for stack in lab.stacks.values() for key in stack.services],
        access=swarm.access,
        protected=sorted(name for group in linked if group.failover for name in group.volumes),
        opts=pulumi.ResourceOptions(depends_on=[swarm, *standbys]),
    )


def _floating_address(
    lab: inputs.LabArgs, phones: Mapping[str, Phone], swarm: Swarm, proxies: Sequence[Stack]
) -> None:
    if lab.floating_address is None:
        return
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


def _registry(lab: inputs.LabArgs, phones: Mapping[str, Phone]) -> Registry | None:
    if lab.registry is None:
        return None
    holder = phones[lab.registry.phone]
    return Registry(
        "registry",
        RegistryArgs(
            place=lab.registry,
            phone=holder.host,
            cache_mb=lab.cache_mb,
            upstream=lab.upstream,
            login=header_for_cache(lab.upstream, lab.registry_auth),
        ),
        pulumi.ResourceOptions(depends_on=[holder]),
    )


def _stacks(
    lab: inputs.LabArgs,
    plan: stack_order.StackOrder,
    swarm: Swarm,
    docker_provider: docker.Provider,
    registry: Registry | None,
    images: SentImages | None,
    gates: doubts.Gates | None,
    *,
    before: Mapping[str, Sequence[pulumi.Resource]],
) -> dict[str, Stack]:
    links = StackLinks(plan)
    return {
        name: Stack(
            name,
            StackArgs(
                spec=lab.stacks[name],
                swarm=swarm,
                docker_provider=docker_provider,
                secret_values=lab.secret_values,
                lock=lab.lock,
                registry=registry,
                contexts=lab.contexts.get(name, {}),
                registry_auth=lab.registry_auth,
                links=links,
                sent_images=images,
                volume_labels=gates.of(name) if gates else None,
            ),
            pulumi.ResourceOptions(depends_on=[swarm, *before.get(name, ())]),
        )
        for name in plan.order
    }
