"""Builds a ``LabConfig`` from validated settings: resolves paths, units and derived values."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from types import MappingProxyType
from urllib.parse import urlsplit

from components.compose.model import Resources
from components.compose.units import parse_cpus, parse_size
from components.members import quorum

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
from .names import Names, Target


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
                    imports=tuple(stack.imports),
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
        swarm=written.swarm,
        token_epoch=written.token_epoch,
        cleanup=frozenset(written.cleanup),
        warnings=_warnings(written, managers),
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
            keep_port=entry.keep_port,
            sticky=entry.sticky,
        )
        for name, entry in sorted(written.names.items())
    }
    return Names(
        targets=targets,
        network=written.proxy_network,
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


def _backup(written: Configuration) -> BackupConfig | None:
    if written.backup is None or written.backup_password is None:
        return None
    places = dict.fromkeys(written.backup.to)
    return BackupConfig(
        every=int(seconds(written.backup.every)),
        keep=written.backup.keep,
        phones=tuple(place for place in places if ":" not in place),
        addresses=tuple(place for place in places if ":" in place),
        password=written.backup_password,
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


def _warnings(written: Configuration, managers: Sequence[PhoneConfig]) -> tuple[str, ...]:
    cost = quorum.even_count_warning(len(managers))
    warnings = [] if cost is None else [f"phones: {cost}"]
    users = [phone.user for phone in managers]
    if 2 * max(map(users.count, users)) < len(users):
        warnings.append(
            "phones: fewer than half of the managers have the same SSH user, so `up` may fail "
            "while one of them is off; give more managers the same user"
        )
    if "caddy" not in written.proxy_image:
        warnings.append(
            "proxyImage: must be Caddy, because cloudlet configures no other proxy; unless it "
            "is your own build of Caddy, remove this key"
        )
    warnings += [
        f"phonePasswords.{name}: is not used, because phones has no {name}"
        for name in sorted(written.phone_passwords.keys() - written.phones.keys())
    ]
    warnings += [
        f"namePasswords.{name}: has no effect alone; write login: true under names.{name}"
        for name, entry in written.names.items()
        if name in written.name_passwords and entry.login is None
    ]
    warnings += [
        f"stacks.{name}.labSecrets: the lab has no secret {each}; correct the name, or remove it"
        for name, stack in written.stacks.items()
        for each in stack.lab_secrets or ()
        if each not in written.secrets
    ]
    warnings += [
        f"stacks.{name}.failoverSize has no effect alone; write failover: true beside it"
        for name, stack in written.stacks.items()
        if "failover_size" in stack.model_fields_set and "failover" not in stack.model_fields_set
    ]
    ready = [phone for phone in written.phones.values() if phone.availability != "drain"]
    if written.floating_address and len([each for each in ready if each.role == "manager"]) < 2:
        warnings.append(
            "floatingAddress: needs two managers that are not drained; with fewer, no phone can "
            "take the address over"
        )
    if written.floating_address and written.entry_address not in (None, written.floating_address):
        warnings.append(
            f"entryAddress: browsers use {written.entry_address}, which may die with its phone; to "
            "use floatingAddress instead, remove entryAddress"
        )
    if seconds(written.swarm.heartbeat) > seconds("1m"):
        warnings.append(
            f"swarm.heartbeat: Swarm notices a dead phone only after three times "
            f"{written.swarm.heartbeat}; 30s is enough for a bad wifi"
        )
    mirror = urlsplit(written.engine.registry_mirror or "").hostname or ""
    if mirror == "localhost" or mirror.startswith("127."):
        warnings.append(
            f"engine.registryMirror: to a phone, {mirror} is the phone itself; write the mirror's "
            "address on the phones' network"
        )
    warnings += _backup_warnings(written)
    unused = {
        ("wifiPassword", "wifi"): written.wifi_password and not written.wifi,
        ("backupPassword", "backup"): written.backup_password and not written.backup,
        ("domain", "names"): written.domain and not written.names,
        ("acme", "names"): written.acme and not written.names,
        ("dnsToken", "acme"): written.dns_token and not written.acme,
    }
    warnings += [
        f"{key}: is not used, because {needed} is missing"
        for (key, needed), is_unused in unused.items()
        if is_unused
    ]
    return tuple(warnings)


def _backup_warnings(written: Configuration) -> Iterator[str]:
    """Yields no errors: other destinations may work, and a lab's last phone needs these settings to
    restore a lost phone's data."""
    places = written.backup.to if written.backup else []
    missing = [
        it for it in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY") if it not in written.secrets
    ]
    if missing and any(place.startswith("s3:") for place in places):
        yield f"backup.to: the bucket needs a login; write {' and '.join(missing)} under secrets"
    for place in places:
        if re.fullmatch("s3:https?://[^/]*", place):
            yield f"backup.to: {place} names no bucket; write {place}/BUCKET"
        if server := re.match("(sftp://[^/]*)/~", place):
            yield f"backup.to: SFTP expands no ~ in {place}; write {server[1]}//ABSOLUTE/PATH"
    if written.backup and len(written.phones) == 1 and {*places} <= {*written.phones}:
        yield (
            "backup.to: the lab has no second phone, so it makes no new backups; add a phone, or "
            "write an address such as sftp://user@host/folder"
        )


def _natural(name: str) -> tuple[tuple[int, str], ...]:
    parts = re.findall(r"[0-9]+|[^0-9]+", name)
    return tuple((int(part), "") if part.isdigit() else (-1, part) for part in parts)
