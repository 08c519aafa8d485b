"""The settings of the applications' HTTPS hostnames and their certificate."""

from typing import Annotated

from pydantic import BeforeValidator, Field

from components.config import fields
from components.config.names import KeptPorts, UrlPath, WrittenTarget, with_service

from .base import Written


class WrittenName(Written):
    """One entry of the setting ``names``, in long form: a hostname and the service behind it."""

    service: WrittenTarget = Field(
        description="the service and its container's port, as in wiki_web:80, or "
        "https://wiki_web:443 if the service speaks only HTTPS"
    )
    paths: dict[UrlPath, WrittenTarget] = Field(
        default_factory=dict[str, str],
        description="paths that lead to different services, as in {/api: wiki_api:3000}",
    )
    public: bool = Field(
        default=False, description="whether a tunnel opens the hostname to the whole internet"
    )
    login: bool | None = Field(
        default=None,
        description="whether the proxy asks for the user admin and a generated password, and the "
        "stack's published ports close. false also says that the service needs no login, although "
        "its file expects protection from a proxy",
    )
    keep_port: KeptPorts = Field(
        default=False,
        description="whether the service's port stays open beside the hostname, for clients "
        "without the lab's root certificate, such as a TV. A list of published ports keeps "
        "these open instead, in any service of the stack, and despite a login",
    )
    sticky: bool = Field(
        default=False,
        description="whether each client stays on one replica, as Socket.IO needs",
    )
    force: bool = Field(
        default=False,
        description="whether the hostname may be public although its stack controls Docker, or has "
        "a password that is not a secret",
    )


NameEntry = Annotated[
    WrittenName, BeforeValidator(with_service, json_schema_input_type=WrittenTarget | WrittenName)
]


class WrittenAcme(Written):
    """The setting ``acme``: a TLS certificate that the phones obtain and renew by ACME. The DNS
    provider's API token is in the setting ``dnsToken``."""

    provider: fields.DnsProvider = Field(description="lego's code of the DNS provider, as in desec")
    token_variable: fields.Variable | None = Field(
        default=None, description="lego's variable for the token, if it is not PROVIDER_TOKEN"
    )
    server: fields.HttpsUrl = Field(
        default="https://acme-v02.api.letsencrypt.org/directory",
        description="the ACME directory of the authority",
    )
    environment: dict[fields.Variable, fields.Line] = Field(
        default_factory=dict[str, str],
        description="more variables for lego; for a secret, write ${NAME}, which stands for the "
        "lab's secret NAME",
    )
