"""The steps of ``adopt --all`` for one phone on USB: identify it, then add it to the lab."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

from components.phones.contact import first_contact
from components.remote import logins
from components.remote.scripts import run_script
from components.remote.shell import parse_facts
from components.remote.ssh import AuthenticationError, Host, PhoneError, PortClosedError, connect

from . import adopt, cables, identify, stock_image
from .cables import Cable
from .contact_settings import ContactSettings
from .stock_image import Traits

COPIED = (
    "Phones share a host key if you copy a system that has already booted; flash this phone with "
    "an image that has never booted"
)


@dataclass(frozen=True, kw_only=True)
class CabledPhone:
    """A phone that is reachable over USB.

    ``known`` is set if its SSH host key matches one of the lab's phones; ``host.name`` is then that
    phone's name. ``finished`` is set if the phone also accepts the lab's SSH key, and is on the
    lab's wifi with its configured address.
    """

    host: Host
    known: bool = False
    finished: bool = False


@dataclass(frozen=True, kw_only=True)
class Adopted:
    """An adopted phone. ``host`` connects over the USB cable, as the user that can log in."""

    host: Host
    address: str
    traits: Traits


def probe(cable: Cable, settings: ContactSettings, keys: Mapping[str, str]) -> CabledPhone:
    """Identifies the phone by ``keys``, the lab's host keys. Sends no password, changes nothing.

    Raises:
        PhoneError: the phone is unreachable, or is a clone of one of the lab's phones.
    """
    login = adopt.host_on_cable(settings, f"the phone at USB port {cable.port}", cables.PHONE)
    try:
        host = cables.locate_host(cable, login)
    except PortClosedError:
        raise stock_image.ssh_is_off(login.name) from None
    name = next((name for name, key in keys.items() if key == host.host_key), None)
    if name is None:
        return CabledPhone(host=host)
    settings = settings.for_phone(name)
    host = replace(host, name=name, user=settings.ssh.user)
    if settings.wifi is None:
        return CabledPhone(host=host, known=True, finished=True)
    try:
        with connect(host) as session:
            now = parse_facts(run_script(session, "wifi_now.sh", root=False))
    except AuthenticationError:
        now = {}
    address = settings.address_of(name)
    if address in now.get("addresses", "").split():
        on_wifi = now.get("ssid") == settings.wifi.ssid.strip()
        return CabledPhone(host=host, known=True, finished=on_wifi)
    if address and adopt.wifi_problem(adopt.host_on_wifi(settings, host, address)) is None:
        raise PhoneError(
            f"{login.name} has the host key of {name}, but {name} is a different phone, at "
            f"{address}. {COPIED}"
        )
    return CabledPhone(host=host, known=True)


def adopt_phone(
    phone: CabledPhone,
    settings: ContactSettings,
    fixed: str | None,
    step: Callable[[str], None],
    record: Callable[[Mapping[str, str]], None],
    secure: Callable[[Host], Traits],
) -> Adopted:
    """Installs the lab's SSH key on the phone, and joins it to the wifi with the static IP address
    ``fixed``, or by DHCP if that is None. ``step`` receives progress messages. ``record`` receives
    the settings for the phone's entry in the lab's configuration file. ``secure`` makes the phone
    safe for the wifi."""
    settings = settings.for_phone(phone.host.name)
    step("installing your SSH key")
    login = replace(phone.host, user=settings.ssh.user)
    host, password = stock_image.find_login(login, settings.phone_password, on_cable=True)
    first_contact(host, password)
    traits = secure(host)
    if not phone.known:
        with logins.connect(host) as session:
            run_script(session, "hostname.sh", host.name)
    if fixed:
        # Record the address before use, so that no second phone gets it after an interruption.
        record(adopt.changes(settings, host, fixed, traits))
    step("joining the wifi")
    adopt.join_wifi(settings, host, fixed)
    with logins.connect(host) as session:
        address = fixed or run_script(session, "wifi_address.sh", root=False).strip()
        if not fixed:
            record(adopt.changes(settings, host, address, traits))
        run_script(session, identify.SCRIPT, host.name, "0")
    return Adopted(host=host, address=address, traits=traits)
