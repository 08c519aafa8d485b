"""Adds settings that an application needs in a lab, but that its template lacks. Does no I/O."""

import re
from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, field, replace

import yaml

from cloudlet.program.sandbox import FILES
from components.compose.yaml_text import parse
from components.project.hints import hint

from .source import COMPOSE

OVERRIDE_FILE = "compose.override.yaml"
_HEADER = "# cloudlet's corrections of the template. The values are in .env.\n"


@dataclass(frozen=True, kw_only=True)
class Correction:
    """Environment ``variables`` to add to a template's ``services``. ``None`` passes on the value
    from the template's ``.env``; ``{pool}`` in a value stands for the lab's proxy's subnet."""

    services: tuple[str, ...]
    variables: Mapping[str, str | None] = field(default_factory=dict[str, str | None])
    keys: Mapping[str, object] = field(default_factory=dict[str, object])
    """More keys for the services, such as ``ports``."""
    dropped: tuple[str, ...] = ()
    """The template's ports and mounted files that begin with one of these texts are left out."""
    login: bool = False
    """Whether its hostnames get the proxy's login, because it starts without a password."""
    advice: str = ""
    """What the owner must still do. It may have the fields of :meth:`advice_for`."""
    port: int = 0
    secret: str = ""

    def advice_for(self, stack: str, pool: str) -> list[str]:
        if not self.advice:
            return []
        forward = hint("forward", service=f"{stack}_{self.services[0]}", port=str(self.port))
        secret = hint("secret", set=f"{stack}.{self.secret}")
        return [self.advice.format(stack=stack, pool=pool, forward=forward, secret=secret)]


# These applications send their own header Authorization, so they do not work behind the login.
_SETUP = (
    "its first visitor becomes its admin, so login: true closes its name until you have set it up "
    "through `{forward}`. Then "
)
_EDITED_BY_HOME_ASSISTANT = ("automations.yaml", "scenes.yaml", "scripts.yaml")

_BY_TEMPLATE = {
    "adguardhome": Correction(
        services=("adguardhome",),
        # The profiler's port has no login, and the phone's own DHCP server for USB has port 67.
        dropped=("6060:", "67:", "68:"),
        login=True,
        # Otherwise its setup moves the page to port 80, and its name leads nowhere.
        variables={"ADGUARD_HOME_DEFAULT_WEB_PORT": "3000"},
        advice="in its setup, keep port 3000 for the admin web interface. Its DHCP server gets no "
        "broadcasts without network_mode: host",
    ),
    # Its editor saves by renaming, which fails for a file that is a mount of its own.
    "homeassistant": Correction(
        services=("homeassistant",),
        dropped=_EDITED_BY_HOME_ASSISTANT,
        keys={
            "entrypoint": [
                *("sh", "-c"),
                f"cd /config && touch {' '.join(_EDITED_BY_HOME_ASSISTANT)} && exec /init",
            ],
            # The template's check calls the service's name, which the host network lacks.
            "healthcheck": {"test": ["CMD", "curl", "-f", "http://127.0.0.1:8123/"]},
        },
        login=True,
        port=8123,
        # It reverts the HTTP settings of configuration.yaml unless an admin confirms them within
        # five minutes: AUTO_REVERT_DELAY in homeassistant/components/http/config.py.
        advice=_SETUP + "trust X-Forwarded-For from {pool} under Settings > System > Network, and "
        "confirm that after its restart, or its name answers with 400. Last, remove login from "
        "names.{stack}. It discovers devices only with "
        "network_mode: host, and cannot open a USB stick (docs/guides/home-network.md)",
    ),
    # Homepage rejects unlisted hostnames: https://github.com/gethomepage/homepage/discussions/5090
    "homepage": Correction(services=("homepage",), variables={"HOMEPAGE_ALLOWED_HOSTS": None}),
    "jellyfin": Correction(
        services=("jellyfin",),
        keys={"ports": ["8096:8096"]},
        login=True,
        port=8096,
        advice=_SETUP + "replace login by keepPort under names.{stack}, so that a TV without the "
        "lab's root certificate can use port 8096",
    ),
    # linkding has no sign-up page: https://linkding.link/options
    "linkding": Correction(
        services=("linkding",),
        variables={
            "LD_SUPERUSER_NAME": "cloudlet",
            "LD_SUPERUSER_PASSWORD": None,
            "LD_DB_PASSWORD": None,
            "LD_CSRF_TRUSTED_ORIGINS": "${CLOUDLET_URL}",
        },
    ),
    # Nextcloud's clients refuse http:// links: https://github.com/nextcloud/docker/issues/1057
    "nextcloud-aio": Correction(
        services=("nextcloud", "nextcloud_cron"),
        variables={
            "OVERWRITEPROTOCOL": "https",
            "OVERWRITECLIURL": "${CLOUDLET_URL}",
            "TRUSTED_PROXIES": "{pool}",
        },
    ),
    "syncthing": Correction(
        services=("syncthing",),
        keys={"ports": ["22000:22000/tcp", "22000:22000/udp"]},
        login=True,
        advice="its page has no password of its own, so keep login: true under names.{stack}. "
        "Local discovery does not find it: give your other devices the lab's address with port "
        "22000. Put its folders under /config, where its user may write",
    ),
    "tailscale-exitnode": Correction(
        services=("tailscale-exitnode",),
        # Otherwise each restart logs in again, with a key that has expired, under a new name.
        variables={"TS_AUTH_ONCE": "true", "TS_HOSTNAME": "cloudlet"},
        secret="TAILSCALE_AUTHKEY",
        advice="it needs an auth key from Tailscale's admin console; `{secret}` asks for it. After "
        "its first start, approve the exit node in that console",
    ),
}

# Before 1.27.1, whoever can sign up can run commands (CVE-2026-60004):
# https://github.com/go-gitea/gitea/issues/38769
_UNSAFE_GITEA = re.compile(
    r"(\b(?:docker\.gitea\.com|gitea)/gitea:)1\.(?:(?:1?\d|2[0-6])(?:\.\d+)?|27\.0)(?![\d.])"
    # Docker would pull the old image by its digest, whatever the tag says.
    r"(-[\w.-]+)?(?:@sha256:[0-9a-f]+)?"
)
# The version of the built-in template.
_SAFE_GITEA = "28.4.0"


def with_safe_images(files: Mapping[str, str]) -> dict[str, str]:
    """Returns a template's files with known vulnerable image versions replaced."""
    return {
        name: _UNSAFE_GITEA.sub(rf"\g<1>{_SAFE_GITEA}\g<2>", text) if name == COMPOSE else text
        for name, text in files.items()
    }


def correction_of(template: str, compose: str) -> Correction:
    """Returns what a template needs; a correction without services if it needs nothing.

    Another catalogue may reuse the template's name, so a fix applies only to the services that the
    compose file defines, and adds only variables it lacks. Raises ComposeError for invalid YAML.
    """
    if correction := _BY_TEMPLATE.get(template):
        written = parse(compose, source=template).get("services")
        services = [
            name for name in correction.services if isinstance(written, dict) and name in written
        ]
        missing = {
            name: default for name, default in correction.variables.items() if name not in compose
        }
        if services:
            return replace(correction, services=tuple(services), variables=missing)
    return Correction(services=())


def additions(correction: Correction, pool: str) -> tuple[dict[str, str], dict[str, str]]:
    """Returns a correction's ``.env`` values, and its compose override file."""
    variables = correction.variables
    keys = {**correction.keys, **({"environment": [*variables]} if variables else {})}
    if not keys:
        return {}, {}
    # Copied, because PyYAML would write an alias for each repeated object.
    override = {"services": {name: deepcopy(keys) for name in correction.services}}
    values = {
        name: default.replace("{pool}", pool)
        for name, default in variables.items()
        if default is not None
    }
    return values, {OVERRIDE_FILE: _HEADER + yaml.safe_dump(override)}


def without_dropped(correction: Correction, compose: str) -> str:
    """Returns the compose file without the ports and mounts that the correction leaves out."""
    for start in map(re.escape, correction.dropped):
        compose = re.sub(rf"(?m)^ *- \"?(\./{FILES}/)?{start}.*\n", "", compose)
    return compose
