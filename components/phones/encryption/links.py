"""Decides which links between phones are encrypted, from what the phones have recorded. No I/O.

A link never returns to an earlier stage. So a run that was killed, or that has a new state, goes on
from where the phones are.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from enum import IntEnum
from typing import Final, Self

# As in scripts/encryption.sh.
_NO_KEY: Final = "-"


class Stage(IntEnum):
    """How a phone treats its link to another one."""

    PLAIN = 0
    """It sends plain packets, and accepts both kinds."""
    SWITCHING = 1
    """It sends encrypted packets, and accepts both kinds."""
    ENCRYPTED = 2
    """It sends and accepts only encrypted packets."""


@dataclass(frozen=True, kw_only=True)
class Link:
    """One end of a link. ``key`` is the other phone's public key, if any phone knows it."""

    key: str | None
    stage: Stage


type Links = Mapping[str, Link]
"""A phone's links, by the other phone's address."""


@dataclass(frozen=True, kw_only=True)
class Report:
    """A phone's own public key, and the links that it has recorded."""

    key: str
    links: Links

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Parses the output of ``encryption.sh report``; ``None`` if the phone has no key."""
        key, links = None, dict[str, Link]()
        for line in text.splitlines():
            match line.split():
                case ["key", own]:
                    key = own
                case ["link", address, other, stage]:
                    known = None if other == _NO_KEY else other
                    links[address] = Link(key=known, stage=Stage[stage.upper()])
                case _:
                    pass
        return cls(key=key, links=links) if key else None


def as_text(links: Links) -> str:
    """Returns the variable ``LINKS`` of ``encryption.sh``."""
    return "\n".join(
        f"{address} {link.key or _NO_KEY} {link.stage.name.lower()}"
        for address, link in sorted(links.items())
    )


def introduced(addresses: Collection[str], reports: Mapping[str, Report]) -> dict[str, Links]:
    """Returns each reporting phone's links to all other ``addresses``, with the present keys.

    A link keeps its stage. A new one is encrypted from the start, unless the lab or one of the
    link's two phones has never been switched.
    """
    keys = _keys(addresses, reports)
    plain = _never_switched(addresses, reports)

    def stage(own: str, other: str) -> Stage:
        if recorded := reports[own].links.get(other):
            return recorded.stage
        return Stage.PLAIN if own in plain or other in plain else Stage.ENCRYPTED

    return {
        own: {
            other: Link(key=keys.get(other), stage=stage(own, other))
            for other in addresses
            if other != own
        }
        for own in reports
    }


def advanced(lab: Mapping[str, Links], stage: Stage) -> dict[str, Links]:
    """Returns ``lab``, in which the links among its own phones have at least ``stage``."""
    return {
        own: {
            other: replace(link, stage=max(link.stage, stage)) if other in lab else link
            for other, link in links.items()
        }
        for own, links in lab.items()
    }


def _keys(addresses: Collection[str], reports: Mapping[str, Report]) -> dict[str, str]:
    """Returns the key at each address: as its phone reports it, or else as the others know it."""
    keys = {address: report.key for address, report in reports.items()}
    for address, link in _recorded(reports):
        # A phone that has a new address has taken its key along.
        if link.key and address in addresses and link.key not in keys.values():
            keys.setdefault(address, link.key)
    return keys


def _never_switched(addresses: Collection[str], reports: Mapping[str, Report]) -> set[str]:
    switched = {address for address, link in _recorded(reports) if link.stage > Stage.PLAIN}
    switched |= {
        address
        for address, report in reports.items()
        if any(link.stage > Stage.PLAIN for link in report.links.values())
    }
    if not switched:
        return {*addresses}
    return {address for address, _ in _recorded(reports)} - switched


def _recorded(reports: Mapping[str, Report]) -> Iterable[tuple[str, Link]]:
    return (item for report in reports.values() for item in report.links.items())
