"""Warns of settings that are valid, but probably not what the user wants. Does no I/O."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from urllib.parse import urlsplit

from components.base import quorum

from .addresses import private_block
from .fields import seconds
from .lab import (
    PhoneConfig,
)
from .model import (
    Configuration,
)
from .model.stacks import NoBackup


def warnings_for(written: Configuration, managers: Sequence[PhoneConfig]) -> tuple[str, ...]:
    """Returns the warnings about a lab's settings. Each one starts with its key."""
    return (
        *_manager_warnings(managers, len(written.phones)),
        *_mixed_addresses(written),
        *_proxy_warnings(written),
        *_unused_passwords(written),
        *_unknown_lab_secrets(written),
        *_sizes_without_failover(written),
        *_floating_address_warnings(written),
        *_heartbeat_warnings(written),
        *_mirror_warnings(written),
        *_backup_warnings(written),
        *_unused_settings(written),
    )


def _manager_warnings(managers: Sequence[PhoneConfig], phones: int) -> Iterator[str]:
    if cost := quorum.count_warning(len(managers), phones=phones):
        yield f"phones: {cost}"
    managers_per_user = Counter(phone.user for phone in managers)
    if max(managers_per_user.values()) < len(managers) / 2:
        yield (
            "phones: fewer than half of the managers have the same SSH user, so `up` may fail "
            "while one of them is off; give more managers the same user"
        )


def _mixed_addresses(written: Configuration) -> Iterator[str]:
    public = [name for name, phone in written.phones.items() if not private_block(phone.address)]
    if 0 < len(public) < len(written.phones):
        yield (
            f"phones: {' and '.join(public)} {'has' if len(public) == 1 else 'have'} no private "
            "address, unlike the other phones. Each phone admits the swarm only from its own "
            "network; to use a rented server, remove it here, and set up an SSH tunnel "
            "(docs/guides/public-access.md)"
        )


def _proxy_warnings(written: Configuration) -> Iterator[str]:
    if "caddy" not in written.proxy_image:
        yield (
            "proxyImage: must be Caddy, because cloudlet configures no other proxy; unless it "
            "is your own build of Caddy, remove this key"
        )


def _unused_passwords(written: Configuration) -> Iterator[str]:
    for phone in sorted(written.phone_passwords):
        if phone not in written.phones:
            yield f"phonePasswords.{phone}: is not used, because phones has no {phone}"
    for name, entry in written.names.items():
        if name in written.name_passwords and entry.login is None:
            yield f"namePasswords.{name}: has no effect alone; write login: true under names.{name}"


def _unknown_lab_secrets(written: Configuration) -> Iterator[str]:
    for name, stack in written.stacks.items():
        for secret in stack.lab_secrets or ():
            if secret not in written.secrets:
                yield (
                    f"stacks.{name}.labSecrets: the lab has no secret {secret}; correct the name, "
                    "or remove it"
                )


def _sizes_without_failover(written: Configuration) -> Iterator[str]:
    for name, stack in written.stacks.items():
        # A user who has written `failover: false` knows that the size has no effect.
        if "failover_size" in stack.model_fields_set and "failover" not in stack.model_fields_set:
            yield f"stacks.{name}.failoverSize has no effect alone; write failover: true beside it"


def _floating_address_warnings(written: Configuration) -> Iterator[str]:
    if not written.floating_address:
        return
    possible_holders = [
        phone
        for phone in written.phones.values()
        if phone.role == "manager" and phone.availability != "drain"
    ]
    if len(possible_holders) < 2:
        yield (
            "floatingAddress: needs two managers that are not drained; with fewer, no phone can "
            "take the address over"
        )
    if written.entry_address not in (None, written.floating_address):
        yield (
            f"entryAddress: browsers use {written.entry_address}, which may die with its phone; to "
            "use floatingAddress instead, remove entryAddress"
        )


def _heartbeat_warnings(written: Configuration) -> Iterator[str]:
    if seconds(written.swarm.heartbeat) > seconds("1m"):
        yield (
            "swarm.heartbeat: Swarm notices a dead phone only after three times "
            f"{written.swarm.heartbeat}; 30s is enough for a bad wifi"
        )


def _mirror_warnings(written: Configuration) -> Iterator[str]:
    if not written.engine.registry_mirror:
        return
    host = urlsplit(written.engine.registry_mirror).hostname or ""
    if host == "localhost" or host.startswith("127."):
        yield (
            f"engine.registryMirror: to a phone, {host} is the phone itself; write the mirror's "
            "address on the phones' network"
        )


def _backup_warnings(written: Configuration) -> Iterator[str]:
    """Yields no errors, because other destinations may work."""
    if written.backup is None or isinstance(written.backup, NoBackup):
        return
    places = written.backup.to
    missing = [
        name
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
        if name not in written.secrets
    ]
    if missing and any(place.startswith("s3:") for place in places):
        yield f"backup.to: the bucket needs a login; write {' and '.join(missing)} under secrets"
    for place in places:
        if re.fullmatch("s3:https?://[^/]*", place):
            yield f"backup.to: {place} names no bucket; write {place}/BUCKET"
        if server := re.match("(sftp://[^/]*)/~", place):
            yield f"backup.to: SFTP expands no ~ in {place}; write {server[1]}//ABSOLUTE/PATH"


def _unused_settings(written: Configuration) -> Iterator[str]:
    if written.wifi_password and not written.wifi:
        yield "wifiPassword: is not used, because wifi is missing"
    if written.backup_password and isinstance(written.backup, NoBackup):
        yield "backupPassword: is not used, because backup is false"
    if written.domain and not written.names:
        yield "domain: is not used, because names is missing"
    if written.acme and not written.names:
        yield "acme: is not used, because names is missing"
    if written.dns_token and not written.acme:
        yield "dnsToken: is not used, because acme is missing"
