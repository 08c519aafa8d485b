"""The compose variables that tell a stack its hostnames. Does no I/O."""

import re

from components import config
from components.compose import Origin

from .hostnames import hosts

HOST = "CLOUDLET_HOST"
URL = "CLOUDLET_URL"
ROOT_CERTIFICATE = "CLOUDLET_ROOT_CERTIFICATE"
_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")
# Swarm refuses an empty config, and `add` reads the files before the first `up` makes the root.
_NO_ROOT = "# This lab has no root certificate."


def of(lab: config.LabConfig, stack: str) -> dict[str, tuple[str, Origin | None]]:
    """Returns each variable's value, and the setting that defines it."""
    variables: dict[str, tuple[str, Origin | None]] = {}
    variables[ROOT_CERTIFICATE] = (_root_certificate(lab), None)
    for name, host in hosts(lab, stack).items():
        origin = Origin(key=f"names.{name}", plain=True)
        variables[host_variable(name)] = (host, origin)
        variables.setdefault(HOST, (host, origin))
        variables.setdefault(URL, (f"https://{host}", origin))
    return variables


def host_variable(name: str) -> str:
    """Returns the name of the compose variable that holds the full hostname for ``name``, a short
    hostname from the setting ``cloudlet:names``."""
    return f"{HOST}_{name.upper().replace('-', '_')}"


def _root_certificate(lab: config.LabConfig) -> str:
    authority = lab.names.authority if lab.names else None
    match = _CERTIFICATE.search(authority.get_secret_value()) if authority else None
    return f"{match[0] if match else _NO_ROOT}\n"
