"""Reads a lab's settings and files into validated arguments, and reports all errors together."""

from collections.abc import Container, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import pulumi
from pydantic import SecretStr

from cloudlet.lab_file import lab_yaml
from components import config
from components.base.errors import CloudletError
from components.compose import ComposeError, StackSpec, secret_places
from components.compose.units import parse_duration
from components.config import plain_secrets
from components.config.paths import portable
from components.images import lab_images, pinned_builds, registry_login
from components.images.builds import builder_check
from components.images.builds.build_context import Contexts
from components.images.lab_images import registry_place
from components.images.registry_place import RegistryPlace
from components.images.versions import lock_file
from components.images.versions.image_facts import Registries
from components.images.versions.lock_file import LockFile
from components.members.swarm_init import SwarmSettings
from components.names import host_routes, public
from components.names.hostnames import Hostnames
from components.phone import FirewallPorts, PhoneArgs, Wifi
from components.phones.admission import Admission
from components.phones.login import ssh_login
from components.phones.wifi import Static
from components.placement import dns_port
from components.project import run_limit, stack_settings
from components.project.own_program import Form, record_form
from components.pulumi_compat import is_mocked
from components.remote.ssh import Host
from components.stacks import lost_credentials
from components.storage import planning
from components.storage.backups import backup_destinations
from components.storage.backups.backup_destinations import ssh_place
from components.storage.backups.scheduled_backups import CopiesArgs
from components.storage.folders import new_secret_files
from components.storage.folders.image_mounts import ImageMounts
from components.storage.swarm_storage import StorageArgs

from . import applications, host_names, key_in_git, other_stacks, public_passwords, stack_variables
from .stack_files import LabStacks, hostnames_of, read_stacks, text_of

# Secrets with this prefix are credentials for an S3 bucket that stores volume backups.
_BUCKET_SECRET_PREFIX = "AWS_"


@dataclass(frozen=True, kw_only=True)
class LabArgs:
    """The validated arguments of all components. Per-phone mappings are keyed by phone name.

    ``stacks`` are ready to deploy. ``contexts`` has the build contexts by stack and service.
    ``registry_auth`` has Docker's auth header for each private registry. ``secret_values`` are
    plain text: never print one. ``address_holders`` has the static IP of each manager that may hold
    the virtual IP ``floating_address``, preferred ones first.
    """

    phones: Mapping[str, PhoneArgs]
    password: pulumi.Output[str]
    members: Mapping[str, config.PhoneConfig]
    """Has each phone's role, labels and availability."""
    swarm: SwarmSettings
    stacks: Mapping[str, StackSpec]
    contexts: Contexts
    storage: StorageArgs
    registry: RegistryPlace | None
    cache_mb: int
    entry_address: str
    floating_address: str | None
    address_holders: Mapping[str, str]
    registry_auth: Mapping[str, pulumi.Output[str]]
    secret_values: frozenset[str]
    warnings: tuple[str, ...]
    names: host_names.LabNames | None = None
    applications: Mapping[str, Mapping[str, Any]] = frozendict()
    at_localhost: bool = False
    incomplete: tuple[Hostnames, LabStacks] | None = None
    """The sources of ``names``, if a hostname leads to a stack after ``deploy()``."""


def read(
    values: Mapping[str, str],
    *,
    encrypted: Container[str],
    project: str,
    root: Path,
    is_inline: bool = False,
) -> LabArgs:
    """Reads the lab that Pulumi's configuration describes.

    Args:
        values: every key of the stack's configuration, with its namespace.
        encrypted: those of the keys that Pulumi holds as secrets.
        project: the namespace of cloudlet's keys.
        root: the folder of ``Pulumi.yaml``, to which file paths are relative.
        is_inline: whether the program is a function, as in a test, and not ``__main__.py``.

    Raises:
        pulumi.RunError: with one line for each mistake; Pulumi shows it without a traceback.
    """
    record_form(Form.LAB_FILE, on_disk=not is_mocked())
    try:
        lab = _lab(values, encrypted=encrypted, project=project, root=root)
    except CloudletError as error:
        raise pulumi.RunError(str(error)) from None
    try:
        lock, mounts = _lock(lab, root), _image_mounts(lab, root)
        # With mocks, nothing has checked that the shell's passphrase is this lab's.
        if not is_mocked():
            public_passwords.check(lab, root, mounts.last.services)
        hostnames = hostnames_of(lab, root, is_inline=is_inline)

        def read_only(names: Container[str]) -> tuple[LabStacks, Contexts]:
            some = read_stacks(lab, root, mounts, lock, hostnames, names)
            if lost := lost_credentials.problems(some.specs.values(), mounts.last):
                raise ComposeError(tuple(lost))
            first_files = {name: stack.files[0] for name, stack in lab.stacks.items()}
            new_secret_files.ignore(first_files, some.specs, root)
            found = lab_images.lab_contexts(lab, some.specs, root, lock.rebuilt)
            return some, pinned_builds.apply(found, lock)

        stacks, contexts = other_stacks.read(lab.stacks, read_only)
        builder_check.check(contexts)
        specs, warnings = stacks.specs, stacks.warnings
        names = host_names.read(lab, stacks)
        warnings = [*warnings, *lab_images.warnings(contexts)]
        unlocked = _lock_warnings(lock, specs, portable(lab.lock, root)) if lab.lock else []
    except CloudletError as error:
        raise pulumi.RunError(lab.masked(str(error))) from None
    warnings += secret_places.masked(unlocked, specs.values())
    if not is_mocked():
        warnings += key_in_git.warnings(lab.ssh.private_key_file, root)
    return LabArgs(
        phones=_phones(lab, root, stacks),
        password=_password(lab.password),
        members=lab.phones,
        swarm=SwarmSettings(
            address_pool=lab.swarm.address_pool,
            address_pool_mask=lab.swarm.address_pool_mask,
            certificate_expiry=parse_duration(lab.swarm.certificate_expiry),
            heartbeat=parse_duration(lab.swarm.heartbeat),
            data_path_port=lab.swarm.data_path_port,
            token_epoch=lab.token_epoch,
            admit=tuple(lab.swarm.admit),
            encrypt=lab.swarm.encrypt,
        ),
        stacks=specs,
        contexts=contexts,
        storage=StorageArgs(
            prefix="",
            lock=lock,
            registries=Registries(mirror=lab.engine.registry_mirror, logins=lab.logins),
            backup=backup_args(lab, specs),
            backup_is_default=bool(lab.backup and lab.backup.is_default),
            stores=lab.stores,
            ssh_places={name: ssh_place(phone) for name, phone in lab.phones.items()},
        ),
        registry=registry_place(lab),
        cache_mb=lab.registry.cache_mb if lab.registry else 0,
        entry_address=lab.entry_address,
        at_localhost=stack_variables.is_at_localhost(lab),
        floating_address=lab.floating_address,
        address_holders={phone.name: phone.address for phone in lab.address_holders},
        registry_auth=registry_login.headers(lab.logins),
        secret_values=lab.secret_values.union(
            login.password.get_secret_value() for login in lab.logins.values()
        ),
        warnings=(*lab.warnings, *map(lab.masked, warnings)),
        names=names,
        incomplete=(hostnames, stacks) if hostnames and hostnames.awaited else None,
        applications=applications.describe(lab, stacks),
    )


def _lab(
    values: Mapping[str, str], *, encrypted: Container[str], project: str, root: Path
) -> config.LabConfig:
    prefix = f"{project}:"
    project_keys = [key for key in values if key.startswith(prefix)]
    problems = config.stray_keys(values, project)
    settings = {key.removeprefix(prefix): values[key] for key in project_keys}
    secret_keys = {key.removeprefix(prefix) for key in project_keys if key in encrypted}
    if routing := run_limit.current().routing:
        settings["routing"] = routing
    name = pulumi.get_stack()
    file = stack_settings.file_of(root, name)
    if lost := lab_yaml.lost_value(file):
        raise config.ConfigError([lost])
    try:
        lab = config.load(settings, root=root, encrypted=secret_keys, name=name)
        # Not in `load`, because such a lab can still be inspected, backed up and restored.
        plain_secrets.refuse(settings, secret_keys, file)
    except config.ConfigError as error:
        raise config.ConfigError([*problems, *error.problems]) from None
    if problems:
        raise config.ConfigError(problems)
    return lab


def _phones(lab: config.LabConfig, root: Path, stacks: LabStacks) -> dict[str, PhoneArgs]:
    specs, ssh = stacks.specs, lab.ssh
    admission = Admission(cable_only=ssh.allow_passwords == "cable", admins=ssh.admins)
    ssh_login.check(ssh.private_key_file, admission)
    return {
        name: PhoneArgs(
            host=Host(
                name=name,
                host=phone.ssh_host,
                port=phone.ssh_port,
                user=phone.user,
                key_file=portable(ssh.private_key_file, root),
                host_key=phone.host_key or "",
            ),
            address=phone.address,
            password=_password(phone.password),
            admission=admission,
            wifi=_wifi(phone.wifi, phone.address),
            graphical_interface=phone.graphical_interface,
            routing=lab.routing,
            registry=registry_place(lab),
            data_path_port=lab.swarm.data_path_port,
            cleanup=tuple(sorted(lab.cleanup)),
            dns_port=dns_port.SPARE_PORT if dns_port.is_wanted(specs.values()) else 0,
            closed_to_tunnels=public.closed_to_tunnels(lab, specs),
            open_ports=FirewallPorts(
                proxied=host_routes.proxied_ports(stacks.routes, phone.address),
                proxies=tuple(manager.address for manager in lab.managers),
            ),
            # Each of these settings is the field of the same name.
            **dict(lab.engine),
            **dict(lab.battery),
        )
        for name, phone in lab.phones.items()
    }


def backup_args(lab: config.LabConfig, specs: Mapping[str, StackSpec]) -> dict[str, CopiesArgs]:
    """Returns each phone's settings for scheduled backups; empty if the lab makes none."""
    backup = lab.backup
    if backup is None:
        return {}
    phones = list(lab.phones.values())
    commands = backup_destinations.commands(specs)
    environment = {
        name: secret.get_secret_value()
        for name, secret in lab.secrets.items()
        if name.startswith(_BUCKET_SECRET_PREFIX)
    }
    return {
        name: CopiesArgs(
            phones=list(lab.phones),
            every=backup.every,
            keep=backup.keep,
            places=backup_destinations.places(backup, phones, name),
            copies=backup_destinations.copies(backup, len(phones), name),
            targets=len(backup.phones) + len(backup.addresses),
            commands=commands,
            password=backup.password.get_secret_value() if backup.password else "",
            previous_passwords=[old.get_secret_value() for old in backup.previous_passwords],
            environment=environment,
        )
        for name in lab.phones
    }


def _wifi(wifi: config.WifiConfig | None, address: str) -> Wifi | None:
    if wifi is None:
        return None
    static = wifi.static and Static(
        address=address,
        prefix=wifi.static.prefix,
        gateway=wifi.static.gateway,
        dns=wifi.static.dns,
    )
    return Wifi(ssid=wifi.ssid, password=_secret(wifi.password), forget=wifi.forget, static=static)


def _image_mounts(lab: config.LabConfig, root: Path) -> ImageMounts:
    login = partial(registry_login.login_for, logins=lab.logins)
    return planning.image_mounts(root, lab.engine.registry_mirror, login)


def _lock(lab: config.LabConfig, root: Path) -> LockFile:
    if lab.lock is None or not lab.lock.exists():
        return LockFile()
    return lock_file.read(text_of(lab.lock, root), source=portable(lab.lock, root))


def _lock_warnings(lock: LockFile, stacks: Mapping[str, StackSpec], name: str) -> list[str]:
    unfinished = [lock_file.unfinished(stack) for stack in stacks if lock.own(stack).update]
    return [*unfinished, *lock_file.warnings(lock, stacks, source=name)]


def _password(password: SecretStr | None) -> pulumi.Output[str]:
    return _secret(password) if password else pulumi.Output.secret("")


def _secret(value: SecretStr) -> pulumi.Output[str]:
    return pulumi.Output.secret(value.get_secret_value())
