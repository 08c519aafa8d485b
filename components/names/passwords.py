"""Finds passwords that a stack's files contain as plain text. Does no I/O."""

import re
from collections.abc import Collection, Mapping

from components.compose import StackSpec

_PASSWORD = re.compile(r"(PASSWORD|PASSWD|(?<![A-Z])PASS|PWD|SECRET|SECRET_KEY)$", re.IGNORECASE)
_IN_ADDRESS = re.compile(r"://[^/:@\s]*:[^/@\s]+@")
_SWITCH = re.compile(r"|true|false|yes|no|on|off|null|[01]", re.IGNORECASE)
# A line of a file, or an option of a command. A value that starts with $, { or / is a reference.
_SETTING = re.compile(
    r"""^[ \t"'-]*(\w[\w.-]*)["']? *[:=] *["']?([^\s"'${/].*?)["',;]*$""", re.MULTILINE
)


def fixed_passwords(
    spec: StackSpec, variables: Mapping[str, str], secrets: Collection[str]
) -> list[str]:
    """Returns the names of environment variables with a hard-coded password. ``variables`` are
    checked in addition to the services' environments."""
    environments = [service.environment for service in spec.services.values()]
    names = {
        name.upper(): name
        for values in (variables, *environments)
        for name, value in values.items()
        if (_IN_ADDRESS.search(value) or (_PASSWORD.search(name) and not _SWITCH.fullmatch(value)))
        and not any(secret in value for secret in secrets)
    }
    return sorted(names.values())


def settings(spec: StackSpec) -> dict[str, str]:
    """Returns the lines of the stack's commands, configs and secrets that look like NAME=VALUE."""
    files = (*spec.configs.values(), *spec.secrets.values())
    texts = [file.data.decode(errors="replace") for file in files if file.data]
    texts += [word for service in spec.services.values() for word in service.command]
    return dict(_SETTING.findall("\n".join(texts)))
