"""Decides whether a folder of a phone has a service's data. Does no I/O.

A phone has many folders with files, so that alone says nothing. A copy of the data has all the
entries of the original, and is not older.
"""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Listing:
    """A folder or a single file. ``written`` is the time of its newest file, if it has any.
    ``names`` has its own entries that are files or contain some."""

    written: int | None = None
    names: frozenset[str] = frozenset()

    def may_be_copy_of(self, original: Listing) -> bool:
        if self.written is None or original.written is None:
            return False
        return self.written >= original.written and self.names >= original.names


# By phone, without those that lack the folder. A phone that cannot tell has ``None``.
Listings = Mapping[str, Listing | None]
# For files that no phone can list, such as those of a network share.
UNKNOWN: Listings = {"": None}


def has_files(listings: Listings) -> bool | None:
    """Returns ``None`` if that is unknown. A folder that is missing may be on an unplugged disk."""
    if _filled(listings):
        return True
    return False if listings and None not in listings.values() else None


def has_arrived(old: Listings, new: Listings, phone: str) -> bool:
    """Returns whether the user has copied or moved the files of ``old`` to ``new``. ``phone`` is
    the one that the service's file now names, if any."""
    originals = _filled(old)
    if not originals:
        return None not in old.values() and bool(_filled(new))
    if phone in originals:
        # The user has chosen among several phones with files. The others have unrelated ones,
        # unless they have all the entries of this one, which may then be a bad copy.
        chosen = originals[phone].names
        originals = {holder: one for holder, one in originals.items() if one.names >= chosen}
    return all(
        (new.get(phone or holder) or Listing()).may_be_copy_of(original)
        for holder, original in originals.items()
    )


def _filled(listings: Listings) -> dict[str, Listing]:
    return {phone: one for phone, one in listings.items() if one and one.written is not None}
