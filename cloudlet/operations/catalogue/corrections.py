"""Adds settings that an application needs in a lab, but that its template lacks. Does no I/O."""

import re
from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, replace
from typing import Any

import yaml

from cloudlet.program.sandbox import FILES
from components.compose.yaml_text import parse
from components.project.hints import hint

from .ports import ClosedPorts
from .source import COMPOSE

OVERRIDE_FILE = "compose.override.yaml"
_HEADER = "# cloudlet's corrections of the template. The values are in .env.\n"
_CLOSED = (
    "# `ports: !override` replaces the ports of compose.yaml, which no login would protect.\n"
    "# To publish a port, add it to that list, and to keepPort of a hostname that has a login.\n"
)


class _Replacing(list[object]):
    """A list that replaces the one in the first compose file. Compose would merge the two."""


class _OverrideDumper(yaml.SafeDumper):
    def represent_replacing(self, items: _Replacing) -> yaml.Node:
        return self.represent_sequence("!override", items)


_OverrideDumper.add_representer(_Replacing, _OverrideDumper.represent_replacing)


@dataclass(frozen=True, kw_only=True)
class Correction:
    """Environment ``variables`` to add to a template's ``services``. ``None`` passes on the value
    from the template's ``.env``; ``{pool}`` in a value stands for the lab's proxy's subnet."""

    services: tuple[str, ...]
    variables: Mapping[str, str | None] = frozendict()
    keys: Mapping[str, object] = frozendict()
    """More keys for the services, such as ``ports``."""
    dropped: tuple[str, ...] = ()
    """The template's ports and mounted files that begin with one of these texts are left out."""
    admin_password: str = ""
    """The variable from which the application takes its admin's password."""
    built_in_passwords: tuple[str, ...] = ()
    """The template's passwords that are also written outside it, so they cannot be generated."""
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
        port=8123,
        # It reverts the HTTP settings of configuration.yaml unless an admin confirms them within
        # five minutes: AUTO_REVERT_DELAY in homeassistant/components/http/config.py.
        advice=_SETUP + "trust X-Forwarded-For from {pool} under Settings > System > Network, and "
        "confirm that after its restart, or its name answers with 400. Last, write login: false "
        "under names.{stack}. It discovers devices only with "
        "network_mode: host, and cannot open a USB stick (docs/guides/home-network.md)",
    ),
    # Homepage rejects unlisted hostnames: https://github.com/gethomepage/homepage/discussions/5090
    "homepage": Correction(services=("homepage",), variables={"HOMEPAGE_ALLOWED_HOSTS": None}),
    "jellyfin": Correction(
        services=("jellyfin",),
        keys={"ports": ["8096:8096"]},
        port=8096,
        advice=_SETUP + "write login: false and keepPort: true under names.{stack}, so that a TV "
        "without the lab's root certificate can use port 8096",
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
        admin_password="LD_SUPERUSER_PASSWORD",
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
    # The image's default, written out so that it gets the generated password, too.
    "plausible": Correction(
        services=("plausible",),
        variables={"DATABASE_URL": "postgres://postgres:postgres@plausible_db:5432/plausible_db"},
    ),
    # ClickHouse gets its users from a file that the template downloads.
    "posthog": Correction(services=("clickhouse",), built_in_passwords=("apipass", "apppass")),
    "syncthing": Correction(
        services=("syncthing",),
        keys={"ports": ["22000:22000/tcp", "22000:22000/udp"]},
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
_SAFE_GITEA = "28.5.0"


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


def variables_of(correction: Correction, pool: str) -> dict[str, str]:
    """Returns a correction's ``.env`` values."""
    return {
        name: default.replace("{pool}", pool)
        for name, default in correction.variables.items()
        if default is not None
    }


def override_file(correction: Correction, closed: Mapping[str, ClosedPorts]) -> dict[str, str]:
    """Returns the compose override file by its name, if there is anything to correct or close."""
    variables = correction.variables
    keys = {**correction.keys, **({"environment": [*variables]} if variables else {})}
    # Copied, because PyYAML would write an alias for each repeated object.
    services: dict[str, dict[str, Any]] = {
        name: deepcopy(keys) for name in correction.services if keys
    }
    for name, ports in closed.items():
        service = services.setdefault(name, {})
        service["ports"] = _Replacing([*deepcopy(ports.kept), *service.get("ports", ())])
    if not services:
        return {}
    header = _HEADER + _CLOSED * bool(closed)
    return {OVERRIDE_FILE: header + yaml.dump({"services": services}, Dumper=_OverrideDumper)}


def without_dropped(correction: Correction, compose: str) -> str:
    """Returns the compose file without the ports and mounts that the correction leaves out."""
    for start in map(re.escape, correction.dropped):
        compose = re.sub(rf"(?m)^ *- \"?(\./{FILES}/)?{start}.*\n", "", compose)
    return compose
