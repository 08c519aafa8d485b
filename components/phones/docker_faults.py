"""Lists Docker versions with known Swarm bugs. Does no I/O."""

import re

from components.project.hints import hint

# The first and the last affected version, and the bug with its moby issue.
_FAULTS = (
    (
        (0, 0, 0),
        (26, 0, 99),
        "ignores a mount's subpath, which needs 26.1, so a service gets a whole volume in place of "
        "a released folder, a writable or empty mounted file, or a `subpath:`",
    ),
    ((28, 2, 0), (28, 2, 2), "does not find some services by name (moby#50129)"),
    ((29, 1, 0), (29, 1, 0), "answers no question for a service's name (moby#51614)"),
    (
        (29, 0, 0),
        (29, 7, 2),
        "may lose the names of services permanently when a phone was off the wifi (moby#53141); "
        "`docker service update --force SERVICE` brings a name back",
    ),
)


def known_fault(version: str) -> str:
    """Returns a warning about a known bug in this Docker version; empty if there is none."""
    match = re.match(r"(\d+)\.(\d+)\.(\d+)", version)
    number = tuple(map(int, match.groups())) if match else ()
    for first, last, fault in _FAULTS:
        if first <= number <= last:
            return f"Docker {version} {fault}. `{hint('upgrade')}` installs a newer one, if any"
    return ""
