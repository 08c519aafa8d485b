"""Guesses a Docker stack's admin login from the names of its variables. Does no I/O."""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from components.compose import StackSpec
from components.compose.checks.received import received

# Each group is the prefix of the variable's name, as ``WIKI_`` in ``WIKI_PASSWORD``.
_PASSWORD = re.compile(r"(.*?)(?:PASSWORD|PASSWD|PASS|PWD?)|(.*ADMIN_)TOKEN")
# Passwords with which one service logs in to a different one.
_INTERNAL_PASSWORD = re.compile(
    r"DB|DATABASE|POSTGRES|(^|_)PG(?!ADMIN)|SQL|MONGO|REDIS|VALKEY|CLICKHOUSE|ELASTIC|SMTP|MAIL|BROKER"
    r"|QUEUE|RABBIT|MINIO|S3|CRYPT|COOKIE|SECRET",
    re.IGNORECASE,
)
# What follows that prefix in the variable with the user's name. The first one with a value counts.
_USER_ENDINGS = ("USERNAME", "USER", "USER_NAME", "LOGIN", "EMAIL", "NAME")


@dataclass(frozen=True, kw_only=True)
class AdminLogin:
    """``secret`` is the name of the password's secret. ``user`` is empty if unknown or secret."""

    user: str
    secret: str


def guess(spec: StackSpec, secrets: Mapping[str, str]) -> AdminLogin | None:
    """Returns the first login whose password's variable has ADMIN in its name, or else the first
    login at all. ``secrets`` has the values of the stack's secrets by name."""
    logins = [*_logins(spec, secrets)]
    for variable, login in logins:
        if "ADMIN" in variable:
            return login
    return next((login for _, login in logins), None)


def _logins(spec: StackSpec, secrets: Mapping[str, str]) -> Iterator[tuple[str, AdminLogin]]:
    """Yields each variable that has a secret as a person's password, with its login."""
    secret_by_value = {value: name for name, value in secrets.items()}
    for environment in _environments(spec, secrets):
        variables = {name.upper(): value for name, value in environment.items()}
        for variable, value in variables.items():
            password = _PASSWORD.fullmatch(variable)
            secret = secret_by_value.get(value)
            if password is None or secret is None or _is_internal(variable, secret):
                continue
            prefix = password[1] or password[2] or ""
            user = _user(prefix, variables)
            is_public = _may_print(user, secrets.values())
            yield variable, AdminLogin(user=user if is_public else "", secret=secret)


def _environments(spec: StackSpec, secrets: Mapping[str, str]) -> Iterator[Mapping[str, str]]:
    for service in spec.services.values():
        yield service.environment
    # A secret may reach its service as a file, and then only the secret's name shows its purpose.
    used_values = received(spec, set(secrets.values()))
    yield {_without_stack(name): value for name, value in secrets.items() if value in used_values}


def _is_internal(variable: str, secret: str) -> bool:
    """Returns whether a password is for a service, and not for a person."""
    if _INTERNAL_PASSWORD.search(variable):
        return True
    # An application may use its database's password for its admin, too.
    if "ADMIN" in variable:
        return False
    return bool(_INTERNAL_PASSWORD.search(_without_stack(secret)))


def _user(prefix: str, variables: Mapping[str, str]) -> str:
    for ending in _USER_ENDINGS:
        if user := variables.get(prefix + ending):
            return user
    # As with KEYCLOAK_ADMIN and KEYCLOAK_ADMIN_PASSWORD.
    return variables.get(prefix.rstrip("_"), "")


def _may_print(user: str, secret_values: Collection[str]) -> bool:
    return user.isprintable() and not any(value in user for value in secret_values)


def _without_stack(secret: str) -> str:
    """Returns ``PASSWORD`` for the secret ``wiki.PASSWORD``."""
    return secret.rpartition(".")[2]
