"""Adopts one phone over its USB cable, where every phone has the same address.

The phone gets the SSH key and the lab's rule for passwords, and only then joins the lab's wifi. The
lab config gets its address and host key.
"""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import open_lab, own_values
from cloudlet.operations.prompts import confirm
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.operations.volumes.homes import stored_outputs, warnings
from components.base.errors import CloudletError
from components.compose.spelling import misspelt
from components.config.fields import from_root
from components.phones import wifi
from components.phones.contact import first_contact
from components.project.hints import hint, option_hint
from components.remote import key_mode
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, PortClosedError, connect
from components.state import state_edits

from . import cables, contact_settings, stock_image
from .contact_settings import ContactSettings, KnownPhone
from .stock_image import Traits

CABLE = cables.PHONE
GRAPHICAL = "graphicalInterface"
_NAME = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")


def adopt(
    stack: PulumiStack, phone: str, cable: str, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Adopts a phone as ``phone``. ``cable`` is its address on USB: ``HOST[%INTERFACE][:PORT]``.

    If another machine had this name before, cloudlet asks first, and removes the old one from
    Pulumi's state. It is safe to repeat this after an interruption.

    Raises:
        OperationError: a setting is missing, the wrong phone or several phones are connected, or
            the user declined.
        PhoneError: the phone's setup failed.
    """
    if not _NAME.fullmatch(phone):
        raise OperationError(
            f"{phone!r} cannot be a phone's name; use lower-case letters, digits and "
            "hyphens, with no hyphen at the start or end"
        )
    _require_one_phone(phone, cable)
    of_lab = contact_settings.read(own_values(stack))
    settings = of_lab.for_phone(phone)
    require_usable_key(settings)
    fixed = _fixed_address(settings, phone)
    host = host_on_cable(settings, phone, cable)
    echo(f"reading the phone at {cable}")
    host, password = _find_login(host, settings.phone_password)
    shown = host.host_key
    state = stack.read_state()
    _accept(settings, phone, shown, state_edits.host_keys(state), yes=yes)

    echo(f"{phone}: installing your SSH key")
    first_contact(host, password)
    traits = stock_image.secure(host, of_lab, echo, is_public=passphrase.is_public(stack))
    if settings.wifi is not None:
        echo(f"{phone}: joining wifi {settings.wifi.ssid!r}")
        join_wifi(settings, host, fixed)
    address = _address(settings, host)
    is_replaced = state_edits.host_keys(state).get(phone, shown) != shown
    if is_replaced:
        stack.replace_state(state_edits.replace_phone(state, phone, shown))
        echo(f"{phone}: removed the old phone of this name from Pulumi's state")
    _write(stack, settings, phone, changes(settings, host, address, traits), echo)
    stock_image.store_password(stack, of_lab, host, traits.new_password, echo)
    there = host_on_wifi(settings, host, address)
    echo(wifi_problem(there) or f"{phone} answers over wifi, at {there.host}:{there.port}")
    if is_replaced and stored_outputs(state):
        # The lab's config file may still lack something that only `up` needs.
        with suppress(CloudletError):
            for line in warnings(open_lab(stack), blank=phone):
                echo(f"warning: {line}")
    next_step = advise(stack, state, {**addresses_of(of_lab), phone: address})
    if is_replaced and state_edits.is_only_manager(state, phone):
        next_step = (
            f"The old {phone} was the only manager, so the swarm is lost. If you have a backup, "
            f"run `{hint('restore', file='<file>', stack=stack.name)}`. Otherwise "
            f"`{hint('take-over', stack=stack.name)}` creates a new swarm"
        )
    echo(f"{phone} is adopted. You can remove the cable. {next_step}")


def addresses_of(settings: ContactSettings) -> dict[str, str | None]:
    """Returns each phone's address in the lab's file."""
    return {name: phone.address for name, phone in settings.phones.items()}


def advise(
    stack: PulumiStack, state: Mapping[str, Any], addresses: Mapping[str, str | None]
) -> str:
    """Returns the next step, given the ``addresses`` that the phones now have in the lab's file."""
    joined = state_edits.manager_addresses(state)
    moved = [name for name, old in joined.items() if old and addresses.get(name) not in (None, old)]
    up = f"`{hint('up', stack=stack.name)}`"
    take_over = f"`{hint('take-over', stack=stack.name)}`"
    if not moved:
        return f"Now run {up}"
    if joined.keys() & addresses.keys() == {*moved}:
        return f"Every manager has a new address. When all phones are adopted, run {take_over}"
    return f"After a new router, adopt the other phones, and run {take_over}. Otherwise run {up}"


def require_usable_key(settings: ContactSettings) -> None:
    """Raises OperationError if `up` would refuse the lab's SSH key file."""
    if problem := key_mode.problem(from_root(ROOT, settings.ssh.private_key_file)):
        raise OperationError(problem)


def _find_login(host: Host, password: str) -> tuple[Host, str]:
    on_cable = host.host.partition("%")[0] == CABLE
    try:
        return stock_image.find_login(host, password, on_cable=on_cable)
    except PortClosedError:
        if host.port != 22:
            raise
        raise stock_image.ssh_is_off(host.name) from None


def _require_one_phone(phone: str, cable: str) -> None:
    """Refuses several phones on USB: they share one address, and Linux would pick any of them."""
    if cable.partition(":")[0] != CABLE or len(plugged_cables := cables.find()) < 2:
        return
    choices = (
        f"\n  {hint('adopt', phone=phone, usb=f'{CABLE}%{plugged.interface}')}"
        f"    # {plugged.model} at USB port {plugged.port}"
        for plugged in plugged_cables
    )
    raise OperationError(
        f"{len(plugged_cables)} phones are on USB, and each has the address {CABLE}. Run "
        f"`{hint('adopt', all=True)}`, or unplug the other phones, or choose one:{''.join(choices)}"
    )


def host_on_cable(settings: ContactSettings, phone: str, cable: str) -> Host:
    """Returns the SSH host at the USB address ``cable``. Raises OperationError if it is invalid."""
    address, _, port = cable.partition(":")
    if not address or not (port or "22").isdecimal():
        raise OperationError(
            f"{option_hint('usb', cable)} is not an address; "
            "write one like 172.16.42.1, or ADDRESS:PORT"
        )
    return Host(
        name=phone,
        host=address,
        port=int(port or "22"),
        user=settings.ssh.user,
        key_file=str(from_root(ROOT, settings.ssh.private_key_file)),
    )


def _fixed_address(settings: ContactSettings, phone: str) -> str | None:
    if settings.wifi is None or settings.wifi.static is None:
        return None
    if (address := settings.address_of(phone)) is None:
        near = misspelt(phone, settings.phones)
        raise OperationError(
            f"phones.{phone}.address: is missing, but wifi.static needs it; write the phone's "
            f"address into the lab's file{f', or did you mean {near}?' if near else ''}"
        )
    return address


def join_wifi(settings: ContactSettings, host: Host, fixed: str | None) -> None:
    """Connects the phone to the lab's wifi. ``fixed`` is its IP address, if that is static."""
    assert settings.wifi is not None
    assert settings.wifi_password is not None
    place = None
    if fixed and (static := settings.wifi.static):
        dns = tuple(static.dns) or (static.gateway,)
        place = wifi.Static(address=fixed, prefix=static.prefix, gateway=static.gateway, dns=dns)
    password = settings.wifi_password.get_secret_value()
    wanted = wifi.Wifi(
        ssid=settings.wifi.ssid, password=password, forget=tuple(settings.wifi.forget), static=place
    )
    wifi.switch(host, wanted.to_inputs(), password)


def _address(settings: ContactSettings, host: Host) -> str:
    if settings.wifi is None and (address := settings.address_of(host.name)):
        return address
    with connect(host) as session:
        return run_script(session, "wifi_address.sh", root=False).strip()


def _accept(
    settings: ContactSettings, phone: str, shown: str, recorded: Mapping[str, str], *, yes: bool
) -> None:
    """Refuses the host key ``shown`` if it is another phone's; asks before replacing ``phone``."""
    known = {**recorded, **settings.host_keys}
    for name, key in known.items():
        if key == shown and name != phone:
            raise OperationError(f"the phone on the cable is {name}, not {phone}")
    if known.get(phone, shown) != shown:
        confirm(
            f"The phone on the cable is not the old {phone}: it shows a different host key, "
            f"{shown}. "
            "If you continue, the lab uses the new phone, which does not have the old phone's "
            "data.",
            yes=yes,
        )


def _write(
    stack: PulumiStack,
    settings: ContactSettings,
    phone: str,
    values: Mapping[str, str],
    echo: Callable[[str], None],
) -> None:
    if values:
        stack.set_all({path(phone, key): value for key, value in values.items()})
    written = _written(settings, phone)
    for key, now in values.items():
        was = f" (before: {written[key]})" if written.get(key) else ""
        echo(f"{stack.file.name}: phones.{phone}.{key} is {now}{was}")
    if GRAPHICAL in values:
        echo(graphical_note([phone], stack))


def graphical_note(phones: list[str], stack: PulumiStack) -> str:
    """Returns the note that `up` will disable the graphical interface of these phones."""
    return (
        f"`{hint('up', stack=stack.name)}` will switch the graphical interface of "
        f"{', '.join(phones)} off, to free its memory. To keep it, write {GRAPHICAL}: true"
    )


def changes(settings: ContactSettings, host: Host, address: str, traits: Traits) -> dict[str, str]:
    """Returns the settings that must be added or changed in the phone's entry of the lab config."""
    wanted = {"address": address, "hostKey": host.host_key, "ssh.user": host.user}
    written = _written(settings, host.name)
    differing = {key: value for key, value in wanted.items() if written[key] != value}
    is_chosen = settings.phones.get(host.name, KnownPhone()).graphical_interface is not None
    if traits.is_graphical and not is_chosen:
        differing[GRAPHICAL] = "false"
    return differing


def _written(settings: ContactSettings, phone: str) -> dict[str, str | None]:
    return {
        "address": settings.address_of(phone),
        "hostKey": settings.host_keys.get(phone),
        "ssh.user": settings.for_phone(phone).ssh.user,
    }


def path(phone: str, key: str) -> str:
    """Returns the path of a phone's setting, for ``pulumi config set --path``."""
    return f'cloudlet:phones["{phone}"].{key}'


def host_on_wifi(settings: ContactSettings, host: Host, address: str) -> Host:
    """Returns the SSH host that `up` will use for the phone, over wifi instead of the cable."""
    ssh = settings.phones.get(host.name, KnownPhone()).ssh
    return replace(host, host=ssh.host or address, port=ssh.port)


def wifi_problem(host: Host) -> str | None:
    """Tries an SSH login at the phone's wifi address. Returns the error message, or None."""
    try:
        with connect(host):
            return None
    except PhoneError as error:
        return f"{error} `{hint('up')}` needs this connection"
