"""First contact with one phone over its USB cable, where every phone has the same address.

Then the phone is on the lab's wifi with our key, and the lab's file has its address and host key.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import replace

from components import wifi
from components.config.fields import from_root
from components.contact import first_contact
from components.dynamic import run_script
from components.project.hints import hint, option_hint
from components.remote.ssh import Host, PhoneError, connect

from . import contact_settings, state_edits
from .contact_settings import FirstLines
from .errors import OperationError
from .labs import own_values
from .prompts import confirm
from .pulumi_cli import ROOT, PulumiStack

# postmarketOS uses this address on USB.
CABLE = "172.16.42.1"
_NAME = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")


def adopt(
    stack: PulumiStack, phone: str, cable: str, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Makes the phone at ``cable`` (``HOST`` or ``HOST:PORT``) the lab's phone ``phone``.

    The phone may be new in the lab's file. If another machine had this name before, cloudlet asks
    first, and removes the old one from Pulumi's state. After an interruption, you can run it again.

    Raises:
        OperationError: something is missing in the lab's file, it is another phone that hangs on
            the cable, or the answer was no.
        PhoneError: the phone cannot be made ready.
    """
    if not _NAME.fullmatch(phone):
        raise OperationError(
            f"{phone!r} cannot be a phone's name; use lower-case letters, digits and "
            "hyphens, with no hyphen at the start or end"
        )
    lines = contact_settings.read(own_values(stack))
    place = _static(lines, phone)
    host = _host(lines, phone, cable)
    password = lines.password.get_secret_value() if lines.password else ""
    echo(f"reading the phone at {cable}")
    with connect(host, password or None) as session:
        shown = session.host_key
    state = stack.export()
    _accept(lines, phone, shown, state_edits.host_keys(state), yes=yes)

    host = host.with_host_key(shown)
    echo(f"{phone}: installing your SSH key")
    first_contact(host, password)
    if lines.wifi is not None and lines.wifi_password is not None:
        echo(f"{phone}: joining wifi {lines.wifi.ssid!r}")
        password = lines.wifi_password.get_secret_value()
        wanted = wifi.Wifi(
            ssid=lines.wifi.ssid, password=password, forget=tuple(lines.wifi.forget), static=place
        )
        wifi.join(host, {**wanted.to_inputs(), "password": password})
    address = _address(lines, host)
    if state_edits.host_keys(state).get(phone, shown) != shown:
        stack.replace_state(state_edits.take_over(state, phone, shown))
        echo(f"{phone}: removed the old phone of this name from Pulumi's state")
    _write(stack, lines, phone, address=address, host_key=shown, echo=echo)
    _try_wifi(lines, replace(host, name=phone), address, echo)
    echo(f"{phone} is adopted. You can remove the cable. Now run `{hint('up', stack=stack.name)}`")


def _host(lines: FirstLines, phone: str, cable: str) -> Host:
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
        user=lines.ssh.user,
        key_file=str(from_root(ROOT, lines.ssh.private_key_file)),
    )


def _static(lines: FirstLines, phone: str) -> wifi.Static | None:
    fixed = lines.wifi.static if lines.wifi else None
    if fixed is None:
        return None
    known = lines.phones.get(phone)
    if known is None or known.address is None:
        raise OperationError(
            f"phones.{phone}.address: is missing, but wifi.static needs it; write the phone's "
            "address into the lab's file"
        )
    return wifi.Static(
        address=known.address,
        prefix=fixed.prefix,
        gateway=fixed.gateway,
        dns=tuple(fixed.dns) or (fixed.gateway,),
    )


def _address(lines: FirstLines, host: Host) -> str:
    """The address at which the other phones reach the phone. Without a wifi in the lab's file, the
    address must be in the file."""
    known = lines.phones.get(host.name)
    if lines.wifi is None and known is not None and known.address is not None:
        return known.address
    with connect(host) as session:
        return run_script(session, "wifi_address.sh", root=False).strip()


def _accept(
    lines: FirstLines, phone: str, shown: str, recorded: Mapping[str, str], *, yes: bool
) -> None:
    """Whether the phone with this host key may be ``phone``; raises OperationError if not."""
    pinned = {name: known.host_key for name, known in lines.phones.items() if known.host_key}
    known = {**recorded, **pinned}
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
    lines: FirstLines,
    phone: str,
    *,
    address: str,
    host_key: str,
    echo: Callable[[str], None],
) -> None:
    known = lines.phones.get(phone)
    for key, before, now in (
        ("address", known and known.address, address),
        ("hostKey", known and known.host_key, host_key),
    ):
        if before == now:
            continue
        stack.set(f'cloudlet:phones["{phone}"].{key}', now)
        was = f" (before: {before})" if before else ""
        echo(f"{stack.file.name}: phones.{phone}.{key} is {now}{was}")


def _try_wifi(lines: FirstLines, host: Host, address: str, echo: Callable[[str], None]) -> None:
    """Prints whether `up` will reach the phone without the cable."""
    known = lines.phones.get(host.name)
    there = replace(host, host=address, port=22)
    if known is not None and known.ssh is not None:
        there = replace(host, host=known.ssh.host, port=known.ssh.port)
    try:
        with connect(there):
            echo(f"{host.name} answers over wifi, at {there.host}:{there.port}")
    except PhoneError as error:
        echo(f"{error} `{hint('up')}` needs this connection")
