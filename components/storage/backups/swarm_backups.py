"""Creates the Pulumi resources of a swarm's scheduled backups, and decides if it needs them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

import pulumi

from components.base.hook_threads import in_thread
from components.compose import StackSpec
from components.config import BackupConfig
from components.dynamic import aliases, program_state
from components.phone import Phone
from components.state.records import Record, Saved
from components.state.storage import DeployedCopies, DeployedGeneratedPassword, DeployedPasswords
from components.storage.cluster import Cluster

from . import backup_destinations
from .backup_destinations import Peer
from .generated_password import GeneratedPassword
from .password_changes import BackupPasswords
from .scheduled_backups import Copies, CopiesArgs


@dataclass(frozen=True, kw_only=True)
class Backups:
    """``copies`` has each phone's resource. The backups can be read once ``passwords`` is done,
    with the passwords in ``lent``."""

    copies: Sequence[Copies] = ()
    passwords: Sequence[BackupPasswords] = ()
    are_external: pulumi.Input[bool] = False
    lent: Sequence[pulumi.Input[str]] = ()


def default_settings(
    phones: Mapping[str, Phone], backup: BackupConfig
) -> tuple[dict[str, CopiesArgs], dict[str, pulumi.Output[str]]]:
    """Returns ``backup`` and ``ssh_places`` of ``StorageArgs``, for phones whose addresses may be
    Outputs."""
    peers = {name: _peer(name, phone) for name, phone in phones.items()}
    everyone = pulumi.Output.all(*peers.values())
    settings = {
        name: CopiesArgs(
            phones=[*phones],
            every=backup.every,
            keep=backup.keep,
            places=everyone.apply(partial(backup_destinations.places, backup, source=name)),
            copies=backup_destinations.copies(backup, len(phones), name),
            commands=(),
            password="",
            environment={},
        )
        for name in phones
    }
    return settings, {
        name: peer.apply(backup_destinations.ssh_place) for name, peer in peers.items()
    }


def _peer(name: str, phone: Phone) -> pulumi.Output[Peer]:
    host = phone.args.host
    return pulumi.Output.all(phone.args.address, host.host).apply(
        lambda known: Peer(name=name, address=known[0], ssh_host=known[1], ssh_port=host.port)
    )


async def are_needed(swarm: Cluster, stacks: Mapping[str, StackSpec]) -> bool:
    """Returns whether a swarm gets the default backups. Once it has them, it keeps them: a volume
    that is no longer used must still be restorable."""
    if backup_destinations.declared(stacks.values(), ""):
        return True
    saved = await in_thread(program_state.reader())
    if not DeployedCopies.all(saved):
        return False
    kept = [await _saved_copies(phone, saved) for phone in swarm.phones.values()]
    return any(kept)


def make(
    swarm: Cluster,
    settings: Mapping[str, CopiesArgs],
    ssh_places: Mapping[str, pulumi.Input[str]],
    prefix: str,
    parent: pulumi.Resource | None,
) -> Backups:
    """Creates the resources for each phone's ``settings``. An empty password is generated."""

    def options(
        kind: type[Record], name: str, find: aliases.Find, *after: pulumi.Resource
    ) -> pulumi.ResourceOptions:
        # Siblings of the swarm and the phones do not inherit their aliases.
        own = pulumi.ResourceOptions(parent=parent, depends_on=[*after])
        return own.merge(aliases.from_state(kind, name, parent, find))

    first = next(iter(settings.values()))
    password = first.password
    if is_generated := password == "":
        name, find = f"{prefix}backup-password", partial(_saved_generated, swarm)
        password = GeneratedPassword(name, options(DeployedGeneratedPassword, name, find)).password
    known_hosts = [
        pulumi.Output.concat(ssh_places[name], " ", phone.host["host_key"])
        for name, phone in swarm.phones.items()
    ]
    copies = [
        Copies(
            f"{name}-copies",
            replace(
                settings[name],
                phone=phone.host,
                known_hosts=known_hosts,
                password=password,
                is_generated=is_generated,
            ),
            options(DeployedCopies, f"{name}-copies", partial(_saved_copies, phone), phone),
        )
        for name, phone in swarm.phones.items()
    ]
    places = pulumi.Output.all(*(args.places for args in settings.values())).apply(
        lambda lists: sorted({place for one in lists for place in one})
    )
    # With a generated password, all destinations are phones, whose addresses may be unknown yet.
    are_external = False if is_generated else places.apply(backup_destinations.are_external)
    names = sorted({line.split()[1] for args in settings.values() for line in args.declared})
    passwords = BackupPasswords(
        name := f"{prefix}backup-passwords",
        phones={name: phone.host for name, phone in swarm.phones.items()},
        places=places,
        password=password,
        previous_passwords=first.previous_passwords,
        is_generated=is_generated,
        outside=pulumi.Output.from_input(are_external).apply(lambda has: names if has else []),
        opts=options(DeployedPasswords, name, partial(_saved_passwords, swarm), *copies),
    )
    lent = () if is_generated else (password, *first.previous_passwords)
    return Backups(copies=copies, passwords=[passwords], are_external=are_external, lent=lent)


async def _saved_copies(phone: Phone, saved: Saved) -> list[DeployedCopies]:
    contact = await phone.contact.saved()
    return [one for one in DeployedCopies.all(saved) if one.comes_from("phone", [contact])]


async def _saved_passwords(swarm: Cluster, saved: Saved) -> list[DeployedPasswords]:
    contacts = [await phone.contact.saved() for phone in swarm.phones.values()]
    return [one for one in DeployedPasswords.all(saved) if one.comes_from("phones", contacts)]


async def _saved_generated(swarm: Cluster, saved: Saved) -> list[DeployedGeneratedPassword]:
    users = await _saved_passwords(swarm, saved)
    return [
        generated
        for generated in DeployedGeneratedPassword.all(saved)
        if any(user.comes_from("password", [generated]) for user in users)
    ]
