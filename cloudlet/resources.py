"""The resources of a lab: configuration → phones → swarm → stacks → outputs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import pulumi
import pulumi_docker as docker
from pulumi.runtime import config as given

from components import config
from components.copies import Copies
from components.docker_host import provider
from components.floating_address import FloatingAddress, FloatingAddressArgs
from components.images.registry_login import header_for, header_for_cache, host_of
from components.images.wanted import wanted
from components.lost_volumes import LostVolumes
from components.phone import Phone
from components.phones.copy_places import are_away, volumes_of
from components.registry import Registry, RegistryArgs
from components.roll_call import RollCall
from components.sent_images import SentImages
from components.services import stack_order
from components.services.placement import Node
from components.stack import Stack, StackArgs, in_order
from components.stack_links import StackLinks
from components.swarm import Member, Swarm, SwarmArgs

from . import interruption, lab_edge, outputs

# The highest one that keepalived gives to a phone that does not own the address.
HIGHEST_PRIORITY = 254


def make() -> tuple[dict[str, Phone], Swarm, dict[str, Stack], docker.Provider]:
    """Makes the resources, and exports the lab's outputs."""
    with interruption.told_once():
        lab, plan = _read()
    for warning in (*lab.warnings, *plan.warnings):
        pulumi.warn(warning)
    for note in (note for spec in lab.stacks.values() for note in spec.notes):
        pulumi.info(note)

    roll_call = RollCall(
        "roll-call", hosts=[args.host for args in lab.phones.values()], password=lab.password
    )
    phones = {
        name: Phone(name, replace(args, after=(roll_call,))) for name, args in lab.phones.items()
    }
    images = _images(lab, plan, phones)
    lost = _copies(lab, phones)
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
            after=lost,
        ),
    )
    _floating_address(lab, phones, swarm)
    docker_provider = provider("entry", access=swarm.access, after=swarm)
    stacks = _stacks(lab, plan, swarm, docker_provider, _registry(lab, phones), images)

    pulumi.export("pages", outputs.pages(lab.stacks.values(), lab.entry_address))
    pulumi.export("phones", {name: outputs.phone(phone) for name, phone in phones.items()})
    pulumi.export("swarmId", swarm.access.swarm_id)
    pulumi.export("workerJoinToken", swarm.worker_token)
    pulumi.export("managerJoinToken", swarm.manager_token)
    return phones, swarm, stacks, docker_provider


def _read() -> tuple[lab_edge.LabArgs, stack_order.Plan]:
    project = pulumi.get_project()
    values = {**given.get_config_env(), **given.CONFIG.get()}
    namespace = config.namespace(values, project)
    if namespace != project:
        # Those are for resources of the project's own.
        values = {key: value for key, value in values.items() if not key.startswith(f"{project}:")}
    lab = lab_edge.read(
        values,
        encrypted={key for key in values if given.is_config_secret(key)},
        project=namespace,
        root=Path.cwd(),
    )
    try:
        return lab, stack_order.arrange(lab.stacks)
    except stack_order.CircleError as error:
        raise pulumi.RunError(str(error)) from None


def _images(
    lab: lab_edge.LabArgs, plan: stack_order.Plan, phones: Mapping[str, Phone]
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
    services = [each for name in plan.order for each in in_order(lab.stacks[name].services)]
    images = [
        each
        for each in wanted(services, nodes, lab.lock)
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


def _copies(lab: lab_edge.LabArgs, phones: Mapping[str, Phone]) -> tuple[pulumi.Resource, ...]:
    """Lets the phones copy their volumes, and brings lost ones back. A service must not start
    before that, so the swarm waits for the result."""
    if not lab.backup:
        return ()
    known_hosts = [
        phone.host.apply(lambda host, place=lab.ssh_places[name]: f"{place} {host['host_key']}")
        for name, phone in phones.items()
    ]
    made = [
        Copies(
            f"{name}-copies",
            replace(lab.backup[name], phone=phone.host, known_hosts=known_hosts),
            pulumi.ResourceOptions(depends_on=[phone]),
        )
        for name, phone in phones.items()
    ]
    return (_lost_volumes(lab, phones, made),)


def _lost_volumes(
    lab: lab_edge.LabArgs, phones: Mapping[str, Phone], copies: Sequence[pulumi.Resource]
) -> LostVolumes:
    return LostVolumes(
        "lost-volumes",
        phones=[
            pulumi.Output.all(phone.host, phone.facts).apply(
                lambda known, name=name: {
                    "name": name,
                    "host": known[0],
                    "role": lab.roles[name],
                    "labels": dict(lab.labels[name]),
                    "availability": lab.availability[name],
                    "architecture": known[1]["architecture"],
                }
            )
            for name, phone in phones.items()
        ],
        volumes=[
            {
                "name": volume,
                "stack": stack.name,
                "constraints": list(service.placement.constraints),
            }
            for stack in lab.stacks.values()
            for service in stack.services.values()
            if service.mode == "replicated"
            for volume in volumes_of(service)
        ],
        away=any(are_away(args.places) for args in lab.backup.values()),
        opts=pulumi.ResourceOptions(depends_on=copies),
    )


def _floating_address(lab: lab_edge.LabArgs, phones: Mapping[str, Phone], swarm: Swarm) -> None:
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
            ),
            pulumi.ResourceOptions(depends_on=[swarm, *first]),
        )
        # Otherwise another manager may take the address first and keep it for three minutes.
        first = first or [made]


def _registry(lab: lab_edge.LabArgs, phones: Mapping[str, Phone]) -> Registry | None:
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
    lab: lab_edge.LabArgs,
    plan: stack_order.Plan,
    swarm: Swarm,
    docker_provider: docker.Provider,
    registry: Registry | None,
    images: SentImages | None,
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
            ),
            pulumi.ResourceOptions(depends_on=[swarm]),
        )
        for name in plan.order
    }
