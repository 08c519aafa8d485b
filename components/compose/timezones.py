"""Checks the names of time zones."""

import re
import zoneinfo
from datetime import UTC, datetime

from .spelling import TYPING_MISTAKE, nearest


def timezone_mistake(name: str) -> str:
    """Returns what to say after a name that is no time zone; empty for a valid name."""
    known = sorted(zoneinfo.available_timezones())
    if name in known:
        return ""
    # Etc/GMT+2 is two hours behind UTC, and has no summer time.
    if re.search(r"[+-]\s*\d", name):
        return "is an offset, not a time zone; write your nearest city, such as Europe/Berlin"
    alike = [zone for zone in known if f"/{zone.lower()}".endswith(f"/{name.lower()}")]
    # Similar abbreviations, such as CEST and EST, are hours apart.
    places = [zone for zone in known if "/" in zone]
    meant = alike[0] if alike else nearest(name, places, alike=TYPING_MISTAKE)
    advice = f"did you mean {meant}?" if meant else "write one such as Europe/Berlin"
    return f"is not a time zone; {advice}"


def is_same_time(one: str, other: str) -> bool:
    """Returns whether both names are time zones whose clocks agree, as UTC and Etc/UTC do."""
    try:
        zones = zoneinfo.ZoneInfo(one), zoneinfo.ZoneInfo(other)
    except KeyError, ValueError, OSError:
        return False
    days = (datetime.now(UTC).replace(month=month, day=15) for month in range(1, 13))
    return all(len({day.astimezone(zone).utcoffset() for zone in zones}) == 1 for day in days)
