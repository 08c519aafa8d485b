"""Adds the lab's proxy to an application's list of trusted proxies. Does no I/O.

Templates list Docker's usual subnets, but the proxy connects from ``swarm.addressPool`` (``pool``).
"""

import re
from ipaddress import IPv4Network, ip_network

_VARIABLE = re.compile(r"TRUSTED_?PROXIES$", re.IGNORECASE)
_IN_YAML = re.compile(r"^( *trusted_proxies: *\n)((?: *- .*\n?)+)", re.MULTILINE)


def in_variable(name: str, value: str, pool: str) -> str:
    """Appends the subnet ``pool`` to a variable's value, if the variable lists trusted proxies."""
    if not _VARIABLE.search(name) or not _lacks(value.replace(",", " ").split(), pool):
        return value
    return f"{value}{' ' if ' ' in value and ',' not in value else ','}{pool}"


def in_file(text: str, pool: str) -> str:
    """Returns the YAML text with the subnet ``pool`` added to each ``trusted_proxies`` list."""

    def completed(match: re.Match[str]) -> str:
        key, items = match.groups()
        if not _lacks(re.findall(r"^ *- +[\"']?([^\s\"']+)", items, re.MULTILINE), pool):
            return match[0]
        return f"{key}{items.partition('-')[0]}- {pool} # the lab's proxy\n{items}"

    return _IN_YAML.sub(completed, text)


def _lacks(entries: list[str], pool: str) -> bool:
    """Returns whether no entry of a trusted proxy list covers the subnet ``pool``. False if an
    entry is a keyword such as ``private_ranges``, which might cover it."""
    try:
        networks = [ip_network(proxy, strict=False) for proxy in entries if proxy != "localhost"]
    except ValueError:
        return False
    wanted = IPv4Network(pool)
    return bool(entries) and not any(
        isinstance(network, IPv4Network) and wanted.subnet_of(network) for network in networks
    )
