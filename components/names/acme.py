"""One manager's part in a certificate from an ACME authority, such as Let's Encrypt."""

from collections.abc import Iterable, Mapping
from typing import Any

import pulumi
from pulumi.dynamic import Resource

from components.config import ConfigError, LabConfig
from components.dynamic import plan_words
from components.phones import installed
from components.project.hints import set_secret
from components.remote import shell
from components.remote.ssh import COMMAND_SECONDS

PROGRAM = "renew_certificate.sh"
# Endings that no public name server knows.
PRIVATE = (".internal", ".home.arpa", ".lan", ".home", ".test")


class AcmeProvider(installed.Installer):
    """Inputs: ``settings`` and the secret ``token``, from :func:`settings`."""

    script, installs = f"programs/{PROGRAM}", "the names and the certificate"
    updates = ("phone", "settings", "token", "script", *installed.INCOMPLETE)

    def reasons(self, olds: Any, news: Any) -> Iterable[str]:
        yield from super().reasons(olds, news)
        yield from plan_words.differences(olds["settings"], news["settings"], "acme: ")

    def call(self, action: str, props: Any, seconds: float = COMMAND_SECONDS) -> str:
        lines = shell.assignments(dict(sorted(props["settings"].items()), TOKEN=props["token"]))
        texts = {"SETTINGS": lines.rstrip("\n"), "PROGRAM": shell.program(PROGRAM)}
        return installed.run(props, self.script, action, settings=texts, seconds=seconds)


class Acme(Resource, module="cloudlet", name="Acme"):
    """Orders a certificate only if the swarm has no valid one, so run one after the other."""

    def __init__(
        self, name: str, phone: object, settings: Mapping[str, str], after: list[pulumi.Resource]
    ) -> None:
        plain = dict(settings)
        props = {"phone": phone, "token": pulumi.Output.secret(plain.pop("TOKEN"))}
        props |= {"settings": plain, "script": shell.digest(shell.program(PROGRAM))}
        opts = pulumi.ResourceOptions(depends_on=after)
        super().__init__(AcmeProvider(), f"{name}-acme", props, opts)


def settings(lab: LabConfig) -> dict[str, str] | None:
    """The script's variables, of which ``TOKEN`` is secret. Raises ConfigError."""
    if lab.acme is None or lab.names is None:
        return None
    acme, domain = lab.acme, lab.names.domain
    token = lab.dns_token.get_secret_value().strip() if lab.dns_token else ""
    variable = acme.token_variable or f"{acme.provider.upper()}_TOKEN"
    set_token = set_secret("cloudlet:dnsToken")
    checks = {
        "acme: needs a domain; write cloudlet:domain": domain,
        "certificate: acme gets one, too; remove one of these two keys": not lab.names.certificate,
        f"dnsToken: is missing, but acme needs it; run {set_token}": token,
        f"acme.environment.{variable}: would be plain in the state; remove it, and run "
        f"{set_token}": variable not in acme.environment,
        f"domain: Let's Encrypt gives no certificate for {domain}; write a domain that you own, "
        "or remove acme": not (domain.endswith(PRIVATE) and ".letsencrypt.org/" in acme.server),
    }
    if problems := [text for text, is_right in checks.items() if not is_right]:
        raise ConfigError(problems)
    return {
        "ID": f"cloudlet-acme-{shell.digest(f'{domain} {acme.server}')}",
        "DOMAIN": domain,
        "SERVER": acme.server,
        "PROVIDER": acme.provider,
        "TOKEN_VARIABLE": variable,
        "TOKEN": token,
        "ENVIRONMENT": "\n".join(map("=".join, sorted(acme.environment.items()))),
    }
