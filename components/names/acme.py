"""Sets up a manager to obtain and renew a certificate from an ACME CA, such as Let's Encrypt."""

from collections.abc import Iterable, Mapping
from typing import Any

import pulumi
from pulumi.dynamic import Resource

from components.config import ConfigError, LabConfig
from components.dynamic import plan_words
from components.phones import installed
from components.project.hints import set_secret
from components.remote import shell
from components.remote.ssh import COMMAND_TIMEOUT_SECONDS

from . import lego

PROGRAM = "renew_certificate.sh"
# Domain suffixes that public DNS does not resolve.
PRIVATE = (
    ".internal",
    ".home.arpa",
    ".lan",
    ".home",
    ".test",
    ".example",
    ".invalid",
    ".localhost",
)


class AcmeProvider(installed.Installer):
    """Installs the script that renews the ACME certificate on one manager. Its inputs come from
    :func:`settings`; ``token`` and the optional ``secret_environment`` are secret."""

    script, installs = f"programs/{PROGRAM}", "the names and the certificate"
    updates = ("phone", "settings", "token", "secret_environment", "script", *installed.INCOMPLETE)

    def reasons(self, olds: Any, news: Any) -> Iterable[str]:
        yield from super().reasons(olds, news)
        yield from plan_words.differences(olds["settings"], news["settings"], "acme: ")

    def digest(self) -> str:
        return shell.digest(shell.program(PROGRAM))

    def call(self, action: str, props: Any, seconds: float = COMMAND_TIMEOUT_SECONDS) -> str:
        values = dict(sorted(props["settings"].items()), TOKEN=props["token"])
        if secret := props.get("secret_environment"):
            values["ENVIRONMENT"] += f"\n{secret}"
        lines = shell.assignments(values)
        texts = {"SETTINGS": lines.rstrip("\n"), "PROGRAM": shell.program(PROGRAM)}
        return installed.run(props, self.script, action, settings=texts, seconds=seconds)


class Acme(Resource, module="cloudlet", name="Acme"):
    """Sets up the ACME renewal of the proxy's TLS certificate on one manager. Create these
    resources one after another, so that only the first has to order a certificate."""

    def __init__(
        self, name: str, phone: object, settings: Mapping[str, str], after: list[pulumi.Resource]
    ) -> None:
        plain = dict(settings)
        props = {"phone": phone, "token": pulumi.Output.secret(plain.pop("TOKEN"))}
        if secret := plain.pop("SECRET_ENVIRONMENT", ""):
            props["secret_environment"] = pulumi.Output.secret(secret)
        provider = AcmeProvider()
        props |= {"settings": plain, "script": provider.digest()}
        opts = pulumi.ResourceOptions(depends_on=after)
        super().__init__(provider, f"{name}-acme", props, opts)


def settings(lab: LabConfig) -> dict[str, str] | None:
    """Returns the certificate renewal script's variables, or ``None`` without ACME. ``TOKEN`` and
    ``SECRET_ENVIRONMENT`` are secret. Raises ConfigError if the ACME settings are invalid."""
    if lab.acme is None or lab.names is None:
        return None
    acme, domain = lab.acme, lab.names.domain
    token = lab.dns_token.get_secret_value().strip() if lab.dns_token else ""
    secrets = {name: secret.get_secret_value().strip() for name, secret in lab.secrets.items()}
    is_private = f".{domain}".endswith(PRIVATE)
    set_token = set_secret("cloudlet:dnsToken")
    checks = {
        "acme: needs a domain; write cloudlet:domain": domain,
        "certificate: acme gets one, too; remove one of these two keys": not lab.names.certificate,
        f"dnsToken: is missing, but acme needs it; run {set_token}": token,
        f"domain: Let's Encrypt gives no certificate for {domain}; write a domain that you own, "
        "or remove acme": not (is_private and ".letsencrypt.org/" in acme.server),
    }
    problems = [text for text, is_right in checks.items() if not is_right]
    problems += lego.problems(acme, secrets)
    if problems:
        raise ConfigError(problems)
    secret = {variable: secrets[name] for variable, name in lego.secret_names(acme).items()}
    return {
        "ID": f"cloudlet-acme-{shell.digest(f'{domain} {acme.server}')}",
        "DOMAIN": domain,
        "SERVER": acme.server,
        "PROVIDER": acme.provider,
        "TOKEN_VARIABLE": lego.token_variable(acme),
        "TOKEN": token,
        "ENVIRONMENT": _lines(lego.plain_environment(acme)),
        "SECRET_ENVIRONMENT": _lines(secret),
    }


def _lines(variables: Mapping[str, str]) -> str:
    return "\n".join(map("=".join, sorted(variables.items())))
