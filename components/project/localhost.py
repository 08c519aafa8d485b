"""The URLs at which the user's browser reaches the simulated lab `dev`. Does no I/O.

With Docker Desktop, for example, the computer cannot reach the phones' addresses or mDNS names.
Browsers resolve each subdomain of ``localhost`` to 127.0.0.1, and trust it without a certificate
(RFC 6761).
"""

from collections.abc import Iterable

ADDRESS = "127.0.0.1"
# The simulator forwards this port of ADDRESS to port 80 of the first phone.
PORT = 8480
FRONT_PAGE = f"http://localhost:{PORT}"
# phone-1 publishes these: the shop's API, its page, Portainer, Portainer's tunnel, the page of
# monitoring, Grafana, RabbitMQ's page.
ENTRY_PORTS = (5000, 8888, 9000, 8000, 9091, 9190, 15672)
_FIRST_PHONE = "10.213.1.11"
# The networks of all simulated labs, before and after their router is replaced.
_SIMULATED = ("10.213.", "10.214.")


def applies(entry_address: str, managers: Iterable[str]) -> bool:
    """Returns whether a lab with these addresses is the simulated lab `dev`."""
    return entry_address == ADDRESS and _FIRST_PHONE in managers


def is_only_entry(entry_address: str, phones: Iterable[str]) -> bool:
    """Returns whether these are the addresses of any simulated lab, whose published ports no other
    computer reaches. Real phones may have one of the two signs, such as a tunnel from loopback."""
    return entry_address.startswith("127.") and all(
        phone.startswith(_SIMULATED) for phone in phones
    )


def address_for(port: int | None) -> str:
    """Returns the address at which this computer reaches a published port of the simulated lab."""
    return ADDRESS if port in ENTRY_PORTS else _FIRST_PHONE


def host(name: str) -> str:
    """Returns the ``localhost`` subdomain of the application ``name`` in the simulated lab."""
    return f"{name}.localhost"


def link(name: str) -> str:
    """Returns the ``localhost`` URL of the application ``name`` in the simulated lab."""
    return f"http://{host(name)}:{PORT}"
