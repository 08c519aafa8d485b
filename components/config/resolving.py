"""Builds a ``LabConfig`` from validated settings: resolves paths, units and derived values."""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from types import MappingProxyType

from components.compose.model import Resources
from components.compose.units import parse_cpus, parse_size

from .fields import compose_files, from_root, megabytes, seconds
from .lab import (
    BackupConfig,
    LabConfig,
    PhoneConfig,
    RegistryConfig,
    RegistryLogin,
    SshConfig,
    StackConfig,
    StaticConfig,
    WifiConfig,
)
from .model import (
    Configuration,
    PhoneSsh,
    WrittenLimits,
    WrittenRegistry,
    WrittenStack,
    WrittenStatic,
)
from .model.stacks import NoBackup, WrittenBackup
from .names import Names, Target, port_numbers
from .setting_warnings import warnings_for


def resolve(written: Configuration, root: Path, *, plain: dict[str, frozenset[str]]) -> LabConfig:
    """Builds the ``LabConfig`` from validated settings. ``plain`` names each stack's variables
    that are not Pulumi secrets."""
    wifi = None
    if written.wifi is not None and written.wifi_password is not None:
        wifi = WifiConfig(
            ssid=written.wifi.ssid,
            password=written.wifi_password,
            forget=tuple(written.wifi.forget),
            static=_static(written.wifi.static),
        )
    phones = {name: _phone(name, written, wifi) for name in sorted(written.phones, key=_natural)}
    managers = [phone for phone in phones.values() if phone.role == "manager"]
    return LabConfig(
        phones=MappingProxyType(phones),
        ssh=SshConfig(
            user=written.ssh.user,
            private_key_file=from_root(root, written.ssh.private_key_file),
            allow_passwords=written.ssh.allow_passwords,
            admins=MappingProxyType(written.ssh.admins),
        ),
        password=written.password,
        wifi=wifi,
        stacks=MappingProxyType(
            {
                name: StackConfig(
                    name=name,
                    files=tuple(_files(stack, root)),
                    compose=stack.compose is not None,
                    variables=MappingProxyType(stack.variables),
                    plain_variables=plain.get(name, frozenset()),
                    secrets=MappingProxyType(written.stack_secrets.get(name, {})),
                    lab_secrets=_lab_secrets(stack, has_own=name in written.stack_secrets),
                    sandbox=stack.sandbox,
                    allow=tuple(stack.allow),
                    failover=stack.failover,
                    failover_mb=megabytes(stack.failover_size),
                    limits=_limits(stack.limits),
                    hold=tuple(stack.hold),
                    auto_update=stack.auto_update,
                    builds_from=stack.builds_from,
                    imports=tuple(stack.imports),
                    local_files=tuple(from_root(root, file) for file in stack.local_files),
                    stopped=stack.stopped,
                )
                for name, stack in sorted(written.stacks.items())
            }
        ),
        lock=None if written.lock is None else from_root(root, written.lock),
        secrets=MappingProxyType(dict(sorted(written.secrets.items()))),
        routing=written.routing,
        entry_address=(written.entry_address or written.floating_address or managers[0].address),
        floating_address=written.floating_address,
        engine=written.engine,
        battery=written.battery,
        registry=_registry(written.registry),
        logins=MappingProxyType(
            {
                name: RegistryLogin(username=login.username, password=login.password)
                for name, login in sorted(written.logins.items())
            }
        ),
        backup=_backup(written),
        declines_backup=isinstance(written.backup, NoBackup),
        swarm=written.swarm,
        token_epoch=written.token_epoch,
        cleanup=frozenset(written.cleanup),
        warnings=warnings_for(written, managers),
        names=_names(written),
        acme=written.acme,
        dns_token=written.dns_token,
        timezone=written.timezone,
    )


def _limits(written: WrittenLimits | None) -> Resources | None:
    if written is None:
        return None
    return Resources(
        limit_memory=parse_size(written.memory) if written.memory else None,
        limit_nano_cpus=parse_cpus(written.cpus) if written.cpus else None,
        limit_pids=written.pids or 0,
    )


def _lab_secrets(stack: WrittenStack, *, has_own: bool) -> tuple[str, ...] | None:
    if stack.lab_secrets is None and not has_own and not stack.sandbox:
        return None
    return tuple(stack.lab_secrets or ())


def _names(written: Configuration) -> Names | None:
    if not written.names:
        return None
    targets = {
        name: replace(
            Target.of(entry.service),
            paths={path: Target.of(target) for path, target in entry.paths.items()},
            public=entry.public,
            login=entry.login,
            force=entry.force,
            keep_port=entry.keep_port is True,
            kept_ports=port_numbers(() if isinstance(entry.keep_port, bool) else entry.keep_port),
            sticky=entry.sticky,
        )
        for name, entry in sorted(written.names.items())
    }
    return Names(
        targets=targets,
        is_shared=written.proxy_network == "shared",
        image=written.proxy_image,
        domain=written.domain or "",
        authority=written.authority,
        certificate=written.certificate,
        passwords=written.name_passwords,
    )


def _static(written: WrittenStatic | None) -> StaticConfig | None:
    if written is None:
        return None
    return StaticConfig(
        gateway=written.gateway,
        prefix=written.prefix,
        dns=tuple(written.dns) or (written.gateway,),
    )


def _registry(written: WrittenRegistry | None) -> RegistryConfig | None:
    if written is None:
        return None
    return RegistryConfig(
        phone=written.phone,
        port=written.port,
        cache_mb=megabytes(written.cache_size),
    )


def default_backup() -> BackupConfig:
    """Returns the scheduled backups of a lab that does not mention them."""
    return replace(_schedule(WrittenBackup()), is_default=True)


def _schedule(written: WrittenBackup) -> BackupConfig:
    places = dict.fromkeys(written.to)
    return BackupConfig(
        every=int(seconds(written.every)),
        keep=written.keep,
        phones=tuple(place for place in places if ":" not in place),
        addresses=tuple(place for place in places if ":" in place),
        password=None,
    )


def _backup(written: Configuration) -> BackupConfig | None:
    if isinstance(written.backup, NoBackup):
        return None
    return replace(
        _schedule(written.backup) if written.backup else default_backup(),
        password=written.backup_password,
        previous_passwords=tuple(
            value
            for key, value in sorted(written.previous_secrets.items())
            if key.rpartition(".")[0] == "backupPassword"
        ),
    )


def _files(written: WrittenStack, root: Path) -> Sequence[Path]:
    if isinstance(written.compose, str):
        return compose_files(from_root(root, written.compose))
    paths = [written.file] if written.file else written.files or written.compose or []
    return [from_root(root, path) for path in paths]


def _phone(name: str, lab: Configuration, wifi: WifiConfig | None) -> PhoneConfig:
    written = lab.phones[name]
    ssh = written.ssh or PhoneSsh()
    if wifi and written.wifi:
        ssid = written.wifi.ssid
        forget = tuple(other for other in wifi.forget if other != ssid)
        wifi = replace(wifi, ssid=ssid, forget=forget) if ssid else None
    return PhoneConfig(
        name=name,
        address=written.address,
        role=written.role,
        ssh_host=ssh.host or written.address,
        ssh_port=ssh.port,
        user=ssh.user or lab.ssh.user,
        password=lab.phone_passwords.get(name, lab.password),
        wifi=wifi,
        host_key=written.host_key,
        labels=MappingProxyType(dict(sorted(written.labels.items()))),
        availability=written.availability,
        graphical_interface=written.graphical_interface,
    )


def _natural(name: str) -> tuple[tuple[int, str], ...]:
    parts = re.findall(r"[0-9]+|[^0-9]+", name)
    return tuple((int(part), "") if part.isdigit() else (-1, part) for part in parts)
