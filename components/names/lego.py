"""Builds and validates the DNS provider settings for the ACME client lego. Does no I/O."""

import re
from collections.abc import Iterator, Mapping

from components.compose.spelling import misspelt
from components.config.model import WrittenAcme
from components.project.hints import set_secret

_WAIT = "LEGO_DNS_PROPAGATION_WAIT"
# With these providers, lego would time out after two minutes. So a fixed wait of three minutes is
# never shorter than lego's own.
_QUICK = ("cloudflare", "desec", "duckdns", "httpreq")
_TOKEN_VARIABLES = {"cloudflare": "CLOUDFLARE_DNS_API_TOKEN"}
_AUTHORITIES = ("letsencrypt", "zerossl", "buypass", "certbot")
_UNSUPPORTED = {
    "manual": "a person at the phone",
    "exec": "a program that lego's image does not have",
}
_ONLY_CODE_WITH_HYPHEN = "acme-dns"
_CODES = "https://go-acme.github.io/lego/dns/"
_DURATION = re.compile(r"0|([0-9.]+(ns|us|µs|ms|s|m|h))+")
# A TSIG key's variable has only the key's name.
_SECRET_NAME = re.compile(
    r"(TOKENS?|SECRET|PASSWORD|PASSPHRASE|_PASS|HMAC|CREDENTIALS|(?<!TSIG_)(?<!PUBLIC_)KEY"
    r"|_OTP|_SIGNATURE|_KEYS_MAPPING|^GCE_SERVICE_ACCOUNT)$",
    re.IGNORECASE,
)
_LOGIN_IN_ADDRESS = re.compile(r"://[^/:@\s]*:[^/@\s]+@")
_REFERENCE = re.compile(r"\$\{(\w+)\}")


def token_variable(acme: WrittenAcme) -> str:
    """Returns the environment variable in which the ACME client lego expects the DNS API token."""
    usual = _TOKEN_VARIABLES.get(acme.provider, f"{acme.provider.upper()}_TOKEN")
    return acme.token_variable or usual


def plain_environment(acme: WrittenAcme) -> dict[str, str]:
    """Returns the ACME client lego's non-secret variables, including those for DNS propagation."""
    secret = secret_names(acme)
    written = {name: value for name, value in acme.environment.items() if name not in secret}
    return written | _propagation_settings(acme)


def secret_names(acme: WrittenAcme) -> dict[str, str]:
    """Maps each ACME client variable whose value is ``${NAME}`` to the lab secret ``NAME``."""
    references = {name: _REFERENCE.fullmatch(value) for name, value in acme.environment.items()}
    return {name: reference[1] for name, reference in references.items() if reference}


def _propagation_settings(acme: WrittenAcme) -> dict[str, str]:
    """Returns the environment variables that set how the ACME client lego waits for its TXT record.

    By default, lego waits until the phone's own resolver has the record. That resolver caches "no
    such record" for longer than lego waits: https://github.com/go-acme/lego/pull/3052
    """
    # The user has chosen how to wait, and lego does not allow a fixed wait beside such a setting.
    if any(name.startswith("LEGO_DNS_PROPAGATION_") for name in acme.environment):
        return {}
    has_own_limit = any(name.endswith("_PROPAGATION_TIMEOUT") for name in acme.environment)
    if acme.provider in _QUICK and not has_own_limit:
        return {_WAIT: "3m"}
    return {"LEGO_DNS_PROPAGATION_DISABLE_RNS": "true"}


def problems(acme: WrittenAcme, secrets: Mapping[str, str]) -> Iterator[str]:
    """Yields an error for each ACME setting that would prevent getting a certificate, or expose a
    secret. ``secrets`` are the lab's secrets by name."""
    if problem := _provider_problem(acme.provider):
        yield f"acme.provider: {problem}"
    variable = token_variable(acme)
    if variable.endswith("_FILE"):
        yield f"acme.tokenVariable: cloudlet adds _FILE; write {variable.removesuffix('_FILE')}"
    named = secret_names(acme)
    for name, value in acme.environment.items():
        key = f"acme.environment.{name}"
        if name == variable:
            set_token = set_secret("cloudlet:dnsToken")
            yield f"{key}: would be plain in the state; remove it, and run {set_token}"
        elif secret := named.get(name):
            set_it = set_secret(f"secrets.{secret}")
            if secret not in secrets:
                yield f"{key}: the secret {secret} is missing; run {set_it}"
            elif len(secrets[secret].splitlines()) > 1:
                yield f"{key}: the secret {secret} has several lines; set one with {set_it}"
        elif (value and _SECRET_NAME.search(name)) or _LOGIN_IN_ADDRESS.search(value):
            yield (
                f"{key}: would be plain in the state; run {set_secret(f'secrets.{name}')}, and "
                f'write "${{{name}}}" here'
            )
        elif name == _WAIT and value and not _DURATION.fullmatch(value):
            yield f"{key}: needs a unit; write a time like 90s or 3m"


def _provider_problem(provider: str) -> str:
    """Returns an error if a DNS provider's name is certainly wrong; otherwise empty. Unknown names
    pass, because the ACME client lego has over 200 providers, and adds more in each release."""
    joined = provider.replace("-", "")
    if joined in _AUTHORITIES:
        return (
            f"{provider} is an authority or its client, not a DNS provider; write who runs your "
            f"domain's name servers, such as desec ({_CODES})"
        )
    if provider in _UNSUPPORTED:
        return f"{provider} needs {_UNSUPPORTED[provider]}; write a provider with an API ({_CODES})"
    if provider in (*_QUICK, _ONLY_CODE_WITH_HYPHEN):
        return ""
    if meant := misspelt(joined, _QUICK) or (joined if joined != provider else ""):
        return f"lego has no provider {provider}; did you mean {meant}? The codes are at {_CODES}"
    return ""
