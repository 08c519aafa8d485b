"""What an application needs in a lab, and its template does not give it. Pure."""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, field

import yaml

from components.compose.yaml_text import parse

OVERRIDE_FILE = "compose.override.yaml"
_HEADER = "# cloudlet's corrections of the template. The values are in .env.\n"


@dataclass(frozen=True, kw_only=True)
class Correction:
    """The ``services`` get the ``variables``. A value of ``None`` keeps the template's, and
    ``{pool}`` means the addresses from which the lab's proxy calls. ``entrypoint`` is a line for
    sh, as a compose file has it."""

    services: tuple[str, ...]
    variables: Mapping[str, str | None] = field(default_factory=dict[str, str | None])
    entrypoint: str = ""


_BY_TEMPLATE = {
    # It answers only for hosts that it knows: https://github.com/gethomepage/homepage/discussions/5090
    "homepage": Correction(services=("homepage",), variables={"HOMEPAGE_ALLOWED_HOSTS": None}),
    # It wants a hash of the password, and the template gives it the password:
    # https://ihatemoney.readthedocs.io/en/latest/configuration.html#admin-password
    "ihatemoney": Correction(
        services=("ihatemoney",),
        entrypoint="ADMIN_PASSWORD=$$(python -c 'import os, werkzeug.security as it; "
        'print(it.generate_password_hash(os.environ["ADMIN_PASSWORD"]))\') '
        "&& exec /src/conf/entrypoint.sh",
    ),
    # It has no sign-up: https://linkding.link/options
    "linkding": Correction(
        services=("linkding",),
        variables={
            "LD_SUPERUSER_NAME": "cloudlet",
            "LD_SUPERUSER_PASSWORD": None,
            "LD_DB_PASSWORD": None,
            "LD_CSRF_TRUSTED_ORIGINS": "${CLOUDLET_URL}",
        },
    ),
    # Its clients refuse links with http://: https://github.com/nextcloud/docker/issues/1057
    "nextcloud-aio": Correction(
        services=("nextcloud", "nextcloud_cron"),
        variables={
            "OVERWRITEPROTOCOL": "https",
            "OVERWRITECLIURL": "${CLOUDLET_URL}",
            "TRUSTED_PROXIES": "{pool}",
        },
    ),
}


def corrected(template: str, compose: str, pool: str) -> tuple[dict[str, str], dict[str, str]]:
    """Values for ``.env``, and further files by name. Raises ComposeError if it is not YAML.

    A different catalogue may have a different template of this name. So only services that exist
    are corrected, and only in what the compose file does not mention.
    """
    if template not in _BY_TEMPLATE:
        return {}, {}
    correction = _BY_TEMPLATE[template]
    written = parse(compose, source=template).get("services")
    services = [it for it in correction.services if isinstance(written, dict) and it in written]
    missing = {name: it for name, it in correction.variables.items() if name not in compose}
    keys = {"environment": [*missing]} if missing else {}
    if correction.entrypoint and "entrypoint" not in compose:
        keys["entrypoint"] = ["sh", "-c", correction.entrypoint]
    if not services or not keys:
        return {}, {}
    # Copies, because PyYAML would write an anchor for a shared value.
    override = {"services": {name: deepcopy(keys) for name in services}}
    values = {name: it.replace("{pool}", pool) for name, it in missing.items() if it is not None}
    return values, {OVERRIDE_FILE: _HEADER + yaml.safe_dump(override)}
