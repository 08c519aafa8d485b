"""Finds conflicts between the settings of a lab's config file.

The checks skip values that have already failed validation, so each mistake is reported once and
hides no other.
"""

from collections.abc import Callable, Collection, Iterator
from ipaddress import IPv4Address, IPv4Network
from typing import cast

from pydantic import SecretStr

from components.project import http_bind
from components.project.hints import set_secret

from . import fields
from .addresses import DEFAULT_PREFIX, private_block
from .document import Document
from .keys import SECRET_KEYS
from .model import WrittenSwarm
from .problems import ConfigProblem

PORTAINER_PASSWORD = "PORTAINER_ADMIN_PASSWORD"
# The path that `pulumi config set` needs for a secret inside a map.
_AS_PATHS = {
    "secrets": "cloudlet:secrets.NAME",
    "stackSecrets": "cloudlet:STACK.NAME",
    "previousSecrets": "cloudlet:secrets.NAME",
    "removedStacks": "cloudlet:secrets.NAME",
    "phonePasswords": "cloudlet:phonePasswords.PHONE",
    "namePasswords": "cloudlet:namePasswords.NAME",
    "logins": 'cloudlet:logins["REGISTRY"].password',
}


def check_across_keys(
    written: Document, *, encrypted: Collection[str] | None
) -> Iterator[ConfigProblem]:
    """Yields each conflict between settings. ``encrypted`` lists the config keys that Pulumi stores
    as secrets, or is ``None`` if the caller does not know which those are."""
    yield from _members(written)
    yield from _duplicate_addresses(written)
    yield from _duplicate_ssh(written)
    yield from _pool(written)
    yield from _wifi(written)
    yield from _static(written)
    yield from _floating_address(written)
    yield from _registry(written)
    yield from _builds_from(written)
    yield from _backup(written)
    yield from _secrets(written, encrypted)
    yield from _http_bind(written)


def _members(written: Document) -> Iterator[ConfigProblem]:
    if written.at("phones") is None:
        return
    names = written.names("phones")
    if not names:
        yield ConfigProblem(path=("phones",), text="is empty; write at least one phone")
    elif all(written.is_valid("phones", name, "role") for name in names) and not any(
        written.at("phones", name, "role") == "manager" for name in names
    ):
        yield ConfigProblem(
            path=("phones",), text="no phone is a manager; write role: manager for at least one"
        )


def _duplicate_addresses(written: Document) -> Iterator[ConfigProblem]:
    for name, address, first in _duplicates(
        written, lambda phone: written.text("phones", phone, "address")
    ):
        yield ConfigProblem(
            path=("phones", name, "address"),
            text=f"{first} already has {address}; write a different address",
        )


def _duplicate_ssh(written: Document) -> Iterator[ConfigProblem]:
    def place(phone: str) -> str | None:
        host = written.text("phones", phone, "ssh", "host")
        port = written.at("phones", phone, "ssh", "port")
        if not written.is_valid("phones", phone, "ssh", "port"):
            return None
        if written.is_valid("phones", phone, "ssh", "host") and host is None:
            # If two phones have the same address, one message is enough.
            host = _first_with(written, phone)
        return None if host is None else f"{host.lower()}:{port or 22}"

    for name, where, first in _duplicates(written, place):
        yield ConfigProblem(
            path=("phones", name, "ssh"),
            text=f"SSH already reaches {first} at {where}; write a different host or port",
        )


def _first_with(written: Document, phone: str) -> str | None:
    """Returns the phone's address, or ``None`` if an earlier phone has the same address."""
    address = written.text("phones", phone, "address")
    for other in written.names("phones"):
        if other == phone:
            return address
        if written.text("phones", other, "address") == address:
            break
    return None


def _duplicates(
    written: Document, what: Callable[[str], str | None]
) -> Iterator[tuple[str, str, str]]:
    """Yields (phone, value, earlier phone) for phones with an equal value of ``what(phone)``."""
    owners: dict[str, str] = {}
    for name in written.names("phones"):
        value = what(name)
        if value is not None and owners.setdefault(value, name) != name:
            yield name, value, owners[value]


def _pool(written: Document) -> Iterator[ConfigProblem]:
    if not written.is_valid("swarm", "addressPool"):
        return
    default = WrittenSwarm()
    given = written.text("swarm", "addressPool")
    pool = IPv4Network(given or default.address_pool)
    shown = f"{pool}" if given else f"{pool} (the default)"
    inside = [
        name
        for name in written.names("phones")
        if (address := written.text("phones", name, "address")) and IPv4Address(address) in pool
    ]
    if inside:
        owners = f"address of {inside[0]}" if len(inside) == 1 else f"addresses of {_list(inside)}"
        yield ConfigProblem(
            path=("swarm", "addressPool"),
            text=f"{shown} contains the {owners}; choose a network that nothing else uses",
        )
    elif (network := _phones_network(written)) and pool.overlaps(network):
        yield ConfigProblem(
            path=("swarm", "addressPool"),
            text=f"{shown} is part of the phones' own network, {network}; "
            "choose a network that nothing else uses",
        )
    mask = written.at("swarm", "addressPoolMask")
    mask = mask if isinstance(mask, int) else default.address_pool_mask
    if written.is_valid("swarm", "addressPoolMask") and mask < pool.prefixlen:
        yield ConfigProblem(
            path=("swarm", "addressPoolMask"),
            text=f"a network with prefix length {mask} does not fit into {shown}; write "
            f"{pool.prefixlen} or more",
        )


def _wifi(written: Document) -> Iterator[ConfigProblem]:
    if written.at("wifi") is None:
        for name in written.names("phones"):
            if written.is_valid("wifi") and written.text("phones", name, "wifi", "ssid"):
                yield ConfigProblem(
                    path=("phones", name, "wifi"),
                    text="needs the lab's wifi for its password; write cloudlet:wifi: {ssid: …}",
                )
        return
    ssid = written.text("wifi", "ssid")
    if written.is_valid("wifiPassword") and written.at("wifiPassword") is None:
        yield ConfigProblem(
            path=("wifiPassword",),
            missing=True,
            text=f"is missing, but wifi needs it; run {set_secret('cloudlet:wifiPassword')}",
        )
    forget = written.at("wifi", "forget")
    if ssid is not None and isinstance(forget, list) and ssid in forget:
        yield ConfigProblem(
            path=("wifi", "forget"),
            text=f"the phones join {ssid!r}, so they cannot forget it; remove it from the list",
        )


def _static(written: Document) -> Iterator[ConfigProblem]:
    gateway, network = written.text("wifi", "static", "gateway"), _phones_network(written)
    if gateway is None or network is None:
        return
    for name in written.names("phones"):
        address = written.text("phones", name, "address")
        if address == gateway:
            yield ConfigProblem(
                path=("wifi", "static", "gateway"),
                text=f"{gateway} is the address of {name}; write the router's address",
            )
        elif address is not None and IPv4Address(address) not in network:
            yield ConfigProblem(
                path=("phones", name, "address"),
                text=f"{address} is not in {network}, the network of wifi.static, so the phone "
                "could not reach its gateway; write an address in this network",
            )
        elif address is not None and (whose := _reserved(address, network)):
            yield ConfigProblem(
                path=("phones", name, "address"),
                text=(
                    f"{address} is {whose} of {network}, which no phone can have; write a "
                    "different address in this network"
                ),
            )
    if whose := _reserved(gateway, network):
        yield ConfigProblem(
            path=("wifi", "static", "gateway"),
            text=f"{gateway} is {whose} of {network}; write the router's address",
        )


def _floating_address(written: Document) -> Iterator[ConfigProblem]:
    address, network = written.text("floatingAddress"), _phones_network(written)
    if address is None:
        return
    wrong = ""
    phones = {name: written.text("phones", name, "address") for name in written.names("phones")}
    # Without static addresses, the prefix length of the phones' network is unknown.
    blocks = {private_block(phone_address) for phone_address in phones.values() if phone_address}
    if blocks and private_block(address) not in blocks:
        wrong = f"{address} is not in the phones' network"
    for name, phone_address in phones.items():
        if phone_address == address:
            wrong = f"{name} already has {address}"
    if address == written.text("wifi", "static", "gateway"):
        wrong = f"{address} is the address of the gateway"
    elif network is not None and IPv4Address(address) not in network:
        wrong = f"{address} is not in {network}, the phones' network"
    elif network is not None and (whose := _reserved(address, network)):
        wrong = f"{address} is {whose} of {network}"
    if wrong:
        yield ConfigProblem(
            path=("floatingAddress",),
            text=f"{wrong}; write an address of the phones' network that no machine has",
        )


def _phones_network(written: Document) -> IPv4Network | None:
    gateway = written.text("wifi", "static", "gateway")
    if gateway is None or not written.is_valid("wifi", "static", "prefix"):
        return None
    prefix = written.at("wifi", "static", "prefix") or DEFAULT_PREFIX
    return IPv4Network(f"{gateway}/{prefix}", strict=False)


def _reserved(address: str, network: IPv4Network) -> str:
    if IPv4Address(address) == network.network_address:
        return "the network's own address"
    if IPv4Address(address) == network.broadcast_address:
        return "the broadcast address"
    return ""


def _registry(written: Document) -> Iterator[ConfigProblem]:
    phone = written.text("registry", "phone")
    phones = written.names("phones")
    if phone is not None and phones and phone not in phones:
        yield ConfigProblem(
            path=("registry", "phone"),
            text=f"phones has no {phone}; write one of its phones, such as {phones[0]}",
        )


def _builds_from(written: Document) -> Iterator[ConfigProblem]:
    stacks = written.names("stacks")
    for name in stacks:
        source = written.text("stacks", name, "buildsFrom")
        if source is not None and (source == name or source not in stacks):
            yield ConfigProblem(
                path=("stacks", name, "buildsFrom"),
                text=f"{source} is no other stack of this lab; write the stack that tests the "
                "builds, or remove this key",
            )
            continue
        chain = [name]
        while source is not None and source not in chain:
            chain.append(source)
            source = written.text("stacks", source, "buildsFrom")
        if source == name == min(chain):
            yield ConfigProblem(
                path=("stacks", name, "buildsFrom"),
                text=f"{' and '.join(chain)} take their builds from each other, so none of them "
                "builds; remove this key from the stack that tests the builds",
            )


def _backup(written: Document) -> Iterator[ConfigProblem]:
    phones = written.names("phones")
    given = written.at("backup", "to")
    places = (
        [str(place) for place in cast("list[object]", given)] if isinstance(given, list) else []
    )
    is_valid = [place for at, place in enumerate(places) if written.is_valid("backup", "to", at)]
    names = [place for place in is_valid if ":" not in place]
    # A generated password would be lost with the phones and the state, which those backups outlive.
    is_missing = written.is_valid("backupPassword") and written.at("backupPassword") is None
    if is_missing and len(names) < len(is_valid):
        yield ConfigProblem(
            path=("backupPassword",),
            missing=True,
            text="is missing, but backups outside the lab need it; run "
            f"{set_secret('cloudlet:backupPassword')}, and keep the password in a second place",
        )
    if phones and (strange := [name for name in names if name not in phones]):
        yield ConfigProblem(
            path=("backup", "to"),
            text=f"phones has no {' and no '.join(strange)}; write its phones, such as {phones[0]}",
        )


def _secrets(written: Document, encrypted: Collection[str] | None) -> Iterator[ConfigProblem]:
    password = written.text("secrets", PORTAINER_PASSWORD)
    if password:
        wrong = fields.portainer_password_mistake(SecretStr(password))
        if wrong is not None:
            yield ConfigProblem(path=("secrets", PORTAINER_PASSWORD), text=wrong)
    for key in SECRET_KEYS:
        if encrypted is not None and key not in encrypted and written.given(key):
            yield ConfigProblem(
                path=(key,),
                text="is in plain text; to encrypt it, run "
                f"{set_secret(_AS_PATHS.get(key, f'cloudlet:{key}'))}",
            )


def _http_bind(written: Document) -> Iterator[ConfigProblem]:
    of_stacks = (("stackSecrets", stack) for stack in written.names("stackSecrets"))
    for secrets in (("secrets",), *of_stacks):
        if http_bind.NAME in written.names(*secrets):
            yield ConfigProblem(path=(*secrets, http_bind.NAME), text=http_bind.NO_SECRET)
    for stack in written.names("stacks"):
        path = ("stacks", stack, "variables", http_bind.NAME)
        if written.text(*path) not in (None, *http_bind.VALUES):
            yield ConfigProblem(path=path, text=http_bind.WRONG_VALUE)


def _list(names: list[str]) -> str:
    if len(names) > 4:
        names = [*names[:3], f"{len(names) - 3} more"]
    return f"{', '.join(names[:-1])} and {names[-1]}"
