"""Reads and writes a lab's secrets by the names that users type, not by Pulumi config paths."""

import re
import sys
from collections.abc import Collection, Mapping, Sequence
from functools import partial
from typing import Any

lazy from pydantic import SecretStr

from cloudlet.operations import plain_file, prompts
from cloudlet.operations.backup import backup_passwords
from cloudlet.operations.errors import OperationError
from cloudlet.operations.plain_file import NAMESPACE
from cloudlet.operations.pulumi_cli import PulumiStack
from components.compose.spelling import misspelt, nearest
from components.project import http_bind
from components.project.hints import SECRET_SETTINGS as SETTINGS
from components.project.hints import hint
lazy from components.config import checks, fields
lazy from components.config.names import check_login_password

from . import public_lab
lazy from .stack_secrets import keep_previous, keep_setting, set_own
lazy from .wifi_password import checked

_VARIABLE = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_OF_STACK = re.compile(
    rf"(?:stackSecrets\.)?([A-Za-z0-9][A-Za-z0-9_-]{{0,60}})\.({_VARIABLE.pattern})"
)
_OF_PHONE = re.compile(r"phonePasswords\.([a-z0-9-]+)")
_OF_NAME = re.compile(r"namePasswords\.([a-z0-9](?:[a-z0-9-]{0,28}[a-z0-9])?)")
_LOGIN = re.compile(r"logins\.([\w.:-]+)\.password")
_PREVIOUS = re.compile(r"previousSecrets\.([\w.-]+\.[0-9]+)", re.ASCII)
_KEPT_SETTINGS = ("password", "wifiPassword", backup_passwords.SETTING)
_SHORTEST_BACKUP_PASSWORD = 12
_OLD_BACKUP_PASSWORD = f"previousSecrets.{backup_passwords.SETTING}"


def path_of(name: str) -> str:
    """Returns the secret's Pulumi config path. Raises OperationError for an invalid name."""
    if name in SETTINGS:
        return NAMESPACE + name
    if _VARIABLE.fullmatch(name.removeprefix("secrets.")):
        return f"{NAMESPACE}secrets.{name.removeprefix('secrets.')}"
    if phone := _OF_PHONE.fullmatch(name):
        return f'{NAMESPACE}phonePasswords["{phone[1]}"]'
    if named := _OF_NAME.fullmatch(name):
        return f'{NAMESPACE}namePasswords["{named[1]}"]'
    if previous := _PREVIOUS.fullmatch(name):
        return f'{NAMESPACE}previousSecrets["{previous[1]}"]'
    if of_stack := _OF_STACK.fullmatch(name):
        return f'{NAMESPACE}stackSecrets["{of_stack[1]}"].{of_stack[2]}'
    if login := _LOGIN.fullmatch(name):
        return f'{NAMESPACE}logins["{login[1]}"].password'
    # The user may have typed the value in the place of the name, so the message does not repeat it.
    if "=" in name.rstrip("="):
        raise OperationError(
            "write only the name, without = and a value; then type the value, or send it through "
            "a pipe"
        )
    raise OperationError(
        "a secret's name has letters, digits and _, as in POSTGRES_PASSWORD; or write "
        f"STACK.NAME, {', '.join(SETTINGS)}, phonePasswords.PHONE, namePasswords.NAME or "
        "logins.REGISTRY.password"
    )


def names(written: Mapping[str, Any]) -> list[str]:
    """Returns the names of all secrets in the settings of a lab's config file."""
    under = partial(_keys, written)
    return [
        *(name for name in SETTINGS if name in written),
        *(f"secrets.{name}" if name in SETTINGS else name for name in under("secrets")),
        *(f"phonePasswords.{phone}" for phone in under("phonePasswords")),
        *(f"namePasswords.{name}" for name in under("namePasswords")),
        *(f"logins.{registry}.password" for registry in under("logins")),
        *(
            f"{'stackSecrets.' * (stack == 'secrets')}{stack}.{name}"
            for stack in under("stackSecrets")
            for name in _keys(written["stackSecrets"], stack)
        ),
        *(f"previousSecrets.{name}" for name in under("previousSecrets")),
    ]


def _keys(written: Mapping[str, Any], key: str) -> list[str]:
    return list(written[key]) if isinstance(written.get(key), dict) else []


def get(stack: PulumiStack, name: str) -> str:
    """Returns a decrypted secret. Raises OperationError for a wrong name or passphrase."""
    path = path_of(name)
    written = plain_file.settings(stack.file)
    known = names(written or {})
    if written and not _is_among(name, known):
        if name == backup_passwords.SETTING and (made := backup_passwords.generated(stack)):
            return made
        near = nearest(name, known)
        advice = f"did you mean {near}?" if near else f"`{hint('secret', set=name)}` adds it"
        if (named := _OF_NAME.fullmatch(name)) and named[1] in _keys(written, "names"):
            advice = f"with login: true under names.{named[1]}, `{hint('up')}` creates it"
        if _PREVIOUS.fullmatch(name) and not near:
            advice = "`secret` prints this name only when it keeps a value that it replaces"
        raise OperationError(f"{stack.file.name} has no secret {name}; {advice}")
    return stack.get(path)


def store(stack: PulumiStack, name: str) -> str:
    """Encrypts a value from a prompt or a pipe into the lab's configuration file, as the secret
    ``name``. Returns a message for the user."""
    if name == _OLD_BACKUP_PASSWORD:
        public_lab.refuse_real_secret(stack, name)
        return _add_old_backup_password(stack)
    path = path_of(name)
    if _PREVIOUS.fullmatch(name):
        raise OperationError(f"{name} can only be read; to remove it, edit {stack.file.name}")
    owner, variable = _owner_and_variable(name)
    if variable == http_bind.NAME:
        raise OperationError(f"{variable} {http_bind.NO_SECRET}")
    written = plain_file.settings(stack.file) or {}
    _refuse_misspelt_setting(name, names(written))
    if written and name.startswith("namePasswords."):
        _check_name(name.removeprefix("namePasswords."), _keys(written, "names"))

    public_lab.refuse_real_secret(stack, name)
    value = _read_value(name)
    remark = _remark(name, written)
    # Pulumi itself strips one trailing newline, such as that of `echo`.
    _check_value(name, value.removesuffix("\n"))

    with stack.changing():
        # Another command may have added the secret during the prompt.
        known = names(plain_file.settings(stack.file) or {})
        # Without `written`, only Pulumi knows whether the secret exists.
        may_exist = _is_among(name, known) or not written
        previous = ""
        if variable and may_exist:
            previous = keep_previous(stack, owner, variable, value)
        if _is_kept_setting(name) and may_exist and (key := keep_setting(stack, name, value)):
            remark += f" (the old value is now previousSecrets.{key})"
        if owner:
            remark = set_own(stack, owner, variable, value)
        else:
            stack.set_secret(path, value)
    return _stored_message(stack, name, known, previous) + remark


def _is_kept_setting(name: str) -> bool:
    """Returns whether a phone or a backup may still have this setting's old value."""
    return name in _KEPT_SETTINGS or bool(_OF_PHONE.fullmatch(name))


def _add_old_backup_password(stack: PulumiStack) -> str:
    value = _read_value("the earlier backupPassword")
    with stack.changing():
        keys = backup_passwords.keep(stack, [value])
    if not keys:
        return f"{stack.file.name} already has this password"
    return f"added previousSecrets.{keys[0]} to {stack.file.name}"


def _refuse_misspelt_setting(name: str, known: Collection[str]) -> None:
    """Refuses a name such as ``wifiPasword``, which would become a secret that nothing reads."""
    if name in known or name in SETTINGS:
        return
    is_meant_for_stacks = name.isupper() or _OF_STACK.fullmatch(name)
    if is_meant_for_stacks:
        return
    if near := misspelt(name, SETTINGS):
        raise OperationError(
            f"there is no setting {name}; did you mean {near}? For a secret of a stack, write "
            f"secrets.{name}"
        )


def _read_value(name: str) -> str:
    if sys.stdin.isatty():
        value = prompts.typed_secret(f"the value of {name}", twice=True)
    else:
        value = _from_pipe()
    if not value.rstrip("\r\n"):
        raise OperationError(f"{name} would be empty; type its value, or send it through a pipe")
    return value


def _stored_message(stack: PulumiStack, name: str, known: Collection[str], previous: str) -> str:
    """Says that a secret was changed or added. ``known`` names the secrets that existed before.
    ``previous`` is the key under which the old value was kept, if it was."""
    changed = f"changed {name} in {stack.file.name}"
    if previous:
        reading = hint("secret", get=f"previousSecrets.{previous}", stack=stack.name)
        return (
            "warning: a database keeps its first password, and so do most logins; if a service "
            f"has stored the old value, change it there, too. `{reading}` prints the old value\n"
            f"{changed}"
        )
    if _is_among(name, known):
        return changed
    added = f"added {name} to {stack.file.name}"
    if name in SETTINGS or _OF_PHONE.fullmatch(name):
        return added
    near = _meant(name, known)
    return f"{added} (did you mean {near}?)" if near else added


def _meant(name: str, known: Collection[str]) -> str:
    """Returns the secret of which a new ``name`` is probably a typo, or "". Following the hint
    overwrites that secret, so a variable is compared only with those of the same owner."""
    owner, variable = _owner_and_variable(name)
    if not variable:
        return misspelt(name, known)
    parts = {other: _owner_and_variable(other) for other in known}
    peers = [other for other, (its_owner, its) in parts.items() if its and its_owner == owner]
    # DNS_TOKEN probably means dnsToken, but PASSWORD does not mean the phones' login.
    return misspelt(name, peers) or nearest(name, {*SETTINGS} - {"password"}, alike=1)


def _check_name(name: str, known: Sequence[str]) -> None:
    """Refuses a basic-auth password for an unknown hostname, because after a typo the intended
    hostname would keep its old password."""
    if name not in known:
        near = nearest(name, known)
        advice = f"did you mean namePasswords.{near}?" if near else "write it under cloudlet:names"
        raise OperationError(f"the lab has no name {name}; {advice}")


def _check_value(name: str, value: str) -> None:
    """Refuses a password with which the lab's config file would no longer load, or that would
    leave the backups open to a guess."""
    if name == backup_passwords.SETTING and len(value) < _SHORTEST_BACKUP_PASSWORD:
        raise OperationError(
            f"{name} needs at least {_SHORTEST_BACKUP_PASSWORD} characters, because whoever has a "
            f"backup can try passwords at will; run `openssl rand -hex 16 | "
            f"{hint('secret', set=name)}`"
        )
    if name == "wifiPassword":
        checked(value)
    if _OF_NAME.fullmatch(name):
        try:
            check_login_password(SecretStr(value))
        except ValueError as error:
            raise OperationError(f"{name} {error}") from None
    is_for_portainer = name.removeprefix("secrets.") == checks.PORTAINER_PASSWORD
    if is_for_portainer and (mistake := fields.portainer_password_mistake(SecretStr(value))):
        raise OperationError(f"{name} {mistake}")


def _owner_and_variable(name: str) -> tuple[str, str]:
    """Returns a secret's stack and variable. The stack is empty for a lab-wide secret. Both are
    empty for one of cloudlet's own secret settings, such as ``wifiPassword``."""
    is_map = name.startswith(("secrets.", "phonePasswords.", "namePasswords."))
    if (of_stack := _OF_STACK.fullmatch(name)) and not is_map:
        return of_stack[1], of_stack[2]
    variable = name.removeprefix("secrets.")
    return "", variable if name not in SETTINGS and _VARIABLE.fullmatch(variable) else ""


def _is_among(name: str, known: Collection[str]) -> bool:
    return name in known or re.sub(r"^(secrets|stackSecrets)\.", "", name) in known


def _remark(name: str, written: Mapping[str, Any]) -> str:
    """Returns a note on a newly set secret, such as the stacks that cannot see a lab-wide one."""
    phones = _keys(written, "phones")
    if phones and (phone := _OF_PHONE.fullmatch(name)) and phone[1] not in phones:
        near = nearest(phone[1], phones)
        doubt = f"; did you mean phonePasswords.{near}?" if near else ""
        return f" (the lab has no phone {phone[1]} yet{doubt})"
    if name == "password" or _OF_PHONE.fullmatch(name):
        return " (cloudlet logs in with it, and does not change the password on a phone)"
    variable = name.removeprefix("secrets.")
    excluded = [
        stack
        for stack in _keys(written, "stacks")
        if (
            {"labSecrets", "sandbox"} & {*_keys(written["stacks"], stack)}
            or stack in _keys(written, "stackSecrets")
        )
        and variable not in (written["stacks"][stack].get("labSecrets") or ())
    ]
    if not excluded or name in SETTINGS or _LOGIN.fullmatch(name) or _OF_NAME.fullmatch(name):
        return ""
    return f" (not for {', '.join(excluded)}; for such a stack, set {excluded[0]}.{variable})"


def _from_pipe() -> str:
    try:
        # Pulumi would keep the carriage return of a line from Windows.
        return re.sub(r"\r\n?\Z", "\n", sys.stdin.buffer.read().decode())
    except UnicodeDecodeError:
        raise OperationError("a secret must be UTF-8 text; encode other data with base64") from None
