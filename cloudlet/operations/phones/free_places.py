"""Chooses names and fixed addresses for new phones. Does no I/O."""

import itertools
import re
from collections.abc import Collection, Iterator
from ipaddress import IPv4Address, IPv4Network

from .contact_settings import ContactSettings

# If no phone has an address yet, the first gets the subnet's eleventh, as `new-lab` proposes.
_BEFORE_FIRST = 10


def free_names(settings: ContactSettings, taken: Collection[str]) -> Iterator[str]:
    """Yields the phone names in the lab config that are not in ``taken``, then new numbered names.
    Skips the names of machines that are configured to use no wifi."""
    wired = {name for name, phone in settings.phones.items() if phone.wifi and not phone.wifi.ssid}
    # Pulumi returns the phones sorted as text, with phone-10 before phone-2.
    yield from sorted(settings.phones.keys() - set(taken) - wired, key=_by_number)
    numbered = (re.fullmatch(r"phone-([0-9]+)", name) for name in (*settings.phones, *taken))
    highest = max((int(match[1]) for match in numbered if match), default=0)
    for number in itertools.count(highest + 1):
        yield f"phone-{number}"


def free_addresses(settings: ContactSettings) -> Iterator[str]:
    """Yields the IP addresses above the highest one of any phone, if ``wifi.static`` is set.

    Lower addresses are left out, because they may belong to the router's DHCP or to other machines.
    """
    if settings.wifi is None or (static := settings.wifi.static) is None:
        return
    network = IPv4Network(f"{static.gateway}/{static.prefix}", strict=False)
    used = [IPv4Address(phone.address) for phone in settings.phones.values() if phone.address]
    highest = max(
        (address for address in used if address in network),
        default=network.network_address + _BEFORE_FIRST,
    )
    for number in range(int(highest) + 1, int(network.broadcast_address)):
        if (address := str(IPv4Address(number))) not in (static.gateway, settings.floating_address):
            yield address


def _by_number(name: str) -> str:
    return re.sub(r"[0-9]+", lambda digits: digits[0].zfill(9), name)
