"""Collects the values for ``${NAME}`` references in a Docker stack's compose files. No I/O."""

import re

from components import config
from components.compose import Origin
from components.names import name_variables, site
from components.names.hostnames import hosts
from components.project import http_bind, localhost
from components.project.hints import set_secret


def values(lab: config.LabConfig, stack: config.StackConfig) -> dict[str, str]:
    """Returns a Docker stack's interpolation variables as plain text, including secrets."""
    return {name: value for name, (value, _) in _variables(lab, stack).items()}


def origins(lab: config.LabConfig, stack: config.StackConfig) -> dict[str, Origin]:
    """Returns, for each interpolation variable of a Docker stack, the setting that defines it."""
    return {name: origin for name, (_, origin) in _variables(lab, stack).items() if origin}


def secrets(lab: config.LabConfig, stack: config.StackConfig) -> dict[str, str]:
    """Returns the secrets that a Docker stack can use, by their names in `cloudlet secret`."""
    return {
        origin.key.partition(".")[2]: value
        for value, origin in _variables(lab, stack).values()
        if origin and origin.key.startswith(("secrets.", "stackSecrets."))
    }


def is_at_localhost(lab: config.LabConfig) -> bool:
    """Returns whether the lab's hostnames are reached as ``*.localhost`` on this computer."""
    return localhost.applies(lab.entry_address, (manager.address for manager in lab.managers))


def links(lab: config.LabConfig, stack: str) -> list[str]:
    """Returns the URLs of the stack's hostnames."""
    return [site.link(host, name, is_at_localhost(lab)) for name, host in hosts(lab, stack).items()]


def with_own_secrets(message: str, stack: config.StackConfig) -> str:
    """Rewrites an error that advises a lab-wide secret, so that it advises a per-stack secret."""
    if stack.lab_secrets is None:
        return message
    command = set_secret("NAME").partition("NAME")[0]
    rewritten = re.sub(rf"{command}(?:secrets\.)?(?=\w+[ `])", f"{command}{stack.name}.", message)
    shared = f"; if the lab already has this secret, list it under stacks.{stack.name}.labSecrets"
    return message if rewritten == message else rewritten + shared


def _variables(
    lab: config.LabConfig, stack: config.StackConfig
) -> dict[str, tuple[str, Origin | None]]:
    variables: dict[str, tuple[str, Origin | None]] = {"ENTRY_ADDRESS": (lab.entry_address, None)}
    if localhost.is_only_entry(lab.entry_address, (phone.address for phone in lab.phones.values())):
        variables[http_bind.NAME] = (http_bind.OPEN, None)  # the addresses of a simulated phone
    variables |= name_variables.of(lab, stack.name)
    for name, secret in lab.secrets.items():
        if stack.lab_secrets is None or name in stack.lab_secrets:
            variables[name] = (secret.get_secret_value(), Origin(key=f"secrets.{name}"))
    for name, secret in stack.secrets.items():
        variables[name] = (
            secret.get_secret_value(),
            Origin(key=f"stackSecrets.{stack.name}.{name}"),
        )
    for name, value in stack.variables.items():
        key = f"stacks.{stack.name}.variables.{name}"
        variables[name] = (value, Origin(key=key, plain=name in stack.plain_variables))
    return variables
