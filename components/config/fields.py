"""Validates single values of a lab's config file, such as names, SSH keys and sizes.

Each validator returns the normalized value, or raises ``ValueError`` with a message that is printed
after the setting's name. Messages never show a value that could be secret.
"""

import base64
import binascii
import re
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Annotated, Any, cast
from urllib.parse import urlsplit

from pydantic import AfterValidator, BeforeValidator, Field, SecretStr, WithJsonSchema

from components.base import ranges
from components.compose.timezones import timezone_mistake
from components.compose.units import parse_cpus
from components.compose.usual_files import usual_files

_PHONE_NAME = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"
_STACK_NAME = r"^[A-Za-z0-9][A-Za-z0-9_-]{0,60}$"
_VARIABLE = r"^[A-Za-z_][A-Za-z0-9_]*$"
_PREVIOUS_NAME = r"^[A-Za-z0-9_.-]+\.[0-9]+$"
_LABEL = r"^[A-Za-z_][A-Za-z0-9_.-]{0,62}$"
_LABEL_VALUE = r"^[A-Za-z0-9][A-Za-z0-9 ._:/-]{0,62}$"
_RESERVED_LABEL = "cloudlet."
_COPY_ADDRESS = r"^(s3:https?://[^\s'\"]+|sftp://[^\s@:/'\"]+@[^\s@'\"/]+/[^\s'\"]*)$"
_USER = r"^[a-z_][a-z0-9_-]{0,31}$"
_DURATION = r"^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$"
_SIZE = r"^[1-9][0-9]{0,5} ?[kKmMgG]([iI]?[bB])?$"
_CACHE_SIZE = r"^[1-9][0-9]{0,5} ?[mMgG]([iI]?[bB])?$"
_REGISTRY = r"^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?(:[0-9]{1,5})?$"
# Printable ASCII without a colon, because a login is sent as NAME:PASSWORD.
_LOGIN_NAME = r"^[!-9;-~]([ -9;-~]*[!-9;-~])?$"
_DOCKER_HUB = "docker.io"
# Aliases of Docker Hub that users and Docker's own config files use.
_ALSO_DOCKER_HUB = frozenset({"hub.docker.com", "index.docker.io", "registry-1.docker.io"})
_URL = r"^https?://[A-Za-z0-9._:\[\]-]+/?$"
_LONGEST_NAME = 255
_ED25519_BLOB_HEAD = b"\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20"
_SECONDS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0}
_MAX_SHOWN_LENGTH = 60
_SMALLEST_STORE_MB = 100
# Docker's minimum limits for a container.
_LEAST_MEMORY_MB = 6
_LEAST_NANO_CPUS = 10_000_000
_TIMEZONE = r"^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+){0,2}$"


def within(allowed: ranges.Range) -> Any:
    """Returns the annotation for an integer that has this range in a lab's file."""
    return Field(ge=allowed.in_file.lowest, le=allowed.in_file.highest)


def quoted(text: str) -> str:
    """Formats a value for an error message: quoted, on one line, and truncated."""
    return repr(text if len(text) <= _MAX_SHOWN_LENGTH else text[:_MAX_SHOWN_LENGTH] + "…")


def seconds(duration: str) -> float:
    """Converts a duration such as ``1h30m`` to seconds."""
    parts = re.findall(r"([0-9]+(?:\.[0-9]+)?)(ms|s|m|h)", duration)
    return sum(float(number) * _SECONDS[unit] for number, unit in parts)


def compose_files(path: Path) -> list[Path]:
    """Returns the compose files that ``docker compose`` would read for a file or folder."""
    try:
        if path.is_file():
            return [path]
        return [path / name for name in usual_files(lambda name: (path / name).is_file())]
    except OSError:  # the name is too long, or the folder may not be read
        return []


def from_root(root: Path, written: str) -> Path:
    """Resolves a path from the lab's config file relative to ``root``, and expands ``~``."""
    try:
        return root / Path(written).expanduser()
    except RuntimeError:  # ~USER names an unknown user
        return root / written


def matching(pattern: str, mistake: str) -> AfterValidator:
    """Returns a pydantic validator that requires a string to match the regex ``pattern``.
    ``mistake`` is the error message template, in which ``{}`` stands for the rejected value."""

    def check(value: str) -> str:
        if not re.fullmatch(pattern, value):
            raise ValueError(mistake.format(quoted(value)))
        return value

    return AfterValidator(check)


_phone_name = matching(
    _PHONE_NAME,
    "cannot be a phone's name; use at most 63 lower-case letters, digits and hyphens, "
    "with no hyphen at the start or end",
)
_stack_name = matching(
    _STACK_NAME,
    "cannot be a stack's name; use at most 61 letters, digits, hyphens and underscores, "
    "and start with a letter or digit",
)
_variable = matching(
    _VARIABLE,
    "cannot be a variable's name; use letters, digits and underscores, and do not "
    "start with a digit",
)
_label_value = matching(
    _LABEL_VALUE,
    "a placement constraint cannot match {}; use at most 63 letters, digits, "
    "spaces and . _ : / -, and start with a letter or digit",
)
_user = matching(_USER, "{} is not a user name; use lower-case letters, digits, - and _")
_login_name = matching(_LOGIN_NAME, "is not a user name; write the name that you log in with")
_log_size = matching(_SIZE, "{} is not a size; write one like 5m (k, m or g, 6 digits at most)")
_cache_size = matching(_CACHE_SIZE, "{} is not a size; write one like 500m or 4g (m or g)")


def _label(name: str) -> str:
    if name.startswith(_RESERVED_LABEL):
        raise ValueError(
            f"cloudlet itself sets the labels that start with {_RESERVED_LABEL}; use a different "
            "name"
        )
    if not re.fullmatch(_LABEL, name):
        raise ValueError(
            "cannot be a label's name; use at most 63 letters, digits, dots, hyphens and "
            "underscores, and start with a letter or underscore"
        )
    return name


def _key_file(value: str) -> str:
    if "PRIVATE KEY" in value or "\n" in value:
        raise ValueError("contains the key itself; write the path of the file with the key")
    if not value.strip():
        raise ValueError("is empty; write the path of your private key, such as ~/.ssh/id_ed25519")
    if value.endswith(".pub"):
        raise ValueError(
            f"{quoted(value)} is the public key; write the private one, {quoted(value[:-4])}"
        )
    return value


def _compose_paths(value: object) -> object:
    """Validates a path or a list of paths. pydantic would report one error per union member."""
    paths = cast("list[object]", value) if isinstance(value, list) else [value]
    if not paths or not all(isinstance(path, str) and path.strip() for path in paths):
        raise ValueError("must be a path or a list of paths; write one like apps/notes")
    return cast("object", value)


def _secret_names(value: object) -> object:
    """Validates a list of secret names. ``false`` means ``[]``, which Pulumi's CLI cannot set."""
    if value is not False and not isinstance(value, list):
        raise ValueError("must be false or a list of names; write one like [SMTP_PASSWORD]")
    return cast("object", value) or list[str]()


def _catalogue(value: str) -> str:
    if not value.strip() or "\0" in value or re.match(r"(?!https?:)\w+://", value):
        raise ValueError(
            "is neither a path nor an http or https URL; write one like ../templates or "
            "http://192.168.8.2/templates.tar.gz"
        )
    return value


def _stack_file(value: str) -> str:
    if not value.strip():
        raise ValueError("is empty; write a path like stacks/portainer.yml")
    return value


def _lock_file(value: str) -> str:
    if not value.strip():
        raise ValueError("is empty; write a path like stacks/lab.lock.yml")
    if value in ("true", "false"):
        raise ValueError("must be a path, not true or false; write one like stacks/lab.lock.yml")
    if "\0" in value or any(len(part.encode()) > _LONGEST_NAME for part in Path(value).parts):
        raise ValueError(f"{quoted(value)} cannot be the name of a file")
    return value


def _host_key(value: str) -> str:
    how = "run ssh-keyscan -t ed25519 ADDRESS and copy what follows the address"
    words = value.split()
    kind = next((word for word in words if word.startswith(("ssh-", "ecdsa-", "sk-"))), "")
    if kind == "ssh-rsa":
        raise ValueError(
            f"is an RSA key, which cloudlet cannot use; write the phone's ed25519 key: {how}"
        )
    if kind not in ("", "ssh-ed25519"):
        raise ValueError(f"is a key of type {quoted(kind)}; write the phone's ed25519 key: {how}")
    try:
        blob = base64.b64decode(words[1], validate=True) if words[0] == kind else b""
    except IndexError, binascii.Error:
        blob = b""
    if not (blob.startswith(_ED25519_BLOB_HEAD) and len(blob) == len(_ED25519_BLOB_HEAD) + 32):
        raise ValueError(f"is not in the form ssh-ed25519 AAAA…; {how}")
    return f"{words[0]} {words[1]}"


def _mirror(value: str) -> str:
    try:
        url = urlsplit(value)
        host, _ = url.hostname, url.port
    except ValueError:
        url, host = None, None
    if url is None or url.scheme not in ("http", "https") or not host:
        raise ValueError("is not an http or https URL; write one like http://192.168.8.2:5000")
    if "@" in url.netloc:
        raise ValueError(
            "must not contain a user or password, because Docker refuses such a mirror; remove them"
        )
    if url.path not in ("", "/") or url.query or url.fragment:
        raise ValueError(f"must end after host and port, as in {url.scheme}://{url.netloc}")
    if not re.fullmatch(_URL, value):
        raise ValueError(
            f"{quoted(value)} contains a character that no host name may have; remove it"
        )
    return f"{url.scheme}://{url.netloc}"


def _duration(least: str, most: str, value: str) -> str:
    if re.fullmatch(r"[0-9]{1,9}", value):
        raise ValueError(f"{value} has no unit; add s for seconds, m for minutes or h for hours")
    if not re.fullmatch(_DURATION, value):
        raise ValueError(f"{quoted(value)} is not a duration; write one like 20s, 90m or 8760h")
    if seconds(value) < seconds(least):
        raise ValueError(f"{quoted(value)} is too short for Swarm; write {least} or more")
    if seconds(value) > seconds(most):
        raise ValueError(f"{quoted(value)} is too long; write {most} or less")
    return value


def _copy_period(value: str) -> str:
    if not re.fullmatch(_DURATION, value):
        raise ValueError(f"{quoted(value)} is not a duration; write one like 30m, 6h or 24h")
    if not seconds("1m") <= seconds(value) <= seconds("8760h"):
        raise ValueError(f"{quoted(value)} is not possible; write a time from 1m to 8760h")
    return value


def _copy_place(value: str) -> str:
    if re.search(r"//[^/@]*:[^/@]*@", value):
        raise ValueError(
            "must not contain a password; a bucket's keys are AWS_ACCESS_KEY_ID and "
            "AWS_SECRET_ACCESS_KEY under secrets, and an SFTP server gets the phones' SSH keys"
        )
    is_as_for_scp = re.match(r"sftp://[^/\[]*:[0-9]*[^/0-9]", value)
    if is_as_for_scp or not re.fullmatch(f"{_PHONE_NAME}|{_COPY_ADDRESS}", value):
        raise ValueError(
            f"{quoted(value)} is neither a phone nor an address; write one like phone-2, "
            "s3:https://s3.example.org/bucket or sftp://user@host/folder"
        )
    # restic refuses a ~, and begins a relative path in the home folder.
    return re.sub(r"^(sftp://[^/]*/)~(/+|$)", r"\1", value).rstrip("/")


def _short_size(value: str) -> str:
    """Normalizes ``10 MB`` to ``10m``, the format of the config files on the phones."""
    number = re.match("[0-9]+", value)
    return value if number is None else number[0] + value[number.end() :].strip()[0].lower()


def megabytes(size: str) -> int:
    """Converts a normalized size such as ``512m`` or ``4g`` to megabytes."""
    return int(size[:-1]) * (1024 if size[-1] == "g" else 1)


def _at_least(least_mb: int, program: str, size: str) -> str:
    if megabytes(size) < least_mb:
        raise ValueError(f"{size} is too small for {program}; write {least_mb}m or more")
    return size


def _cpus(value: object) -> str:
    """Validates a CPU count, which is a number from YAML and a string from `pulumi config set`."""
    with suppress(ValueError):
        if parse_cpus(str(value)) >= _LEAST_NANO_CPUS:
            return str(value)
    raise ValueError(f"{value} is not a number of cores from 0.01 on; write one such as 0.5")


def _timezone(name: str) -> str:
    if mistake := timezone_mistake(name):
        raise ValueError(f"{quoted(name)} {mistake}")
    return name


def _registry(name: str) -> str:
    host = re.sub(r"^[a-z]+://", "", name.strip().lower()).partition("/")[0]
    host = _DOCKER_HUB if host in _ALSO_DOCKER_HUB else host
    if not re.fullmatch(_REGISTRY, host):
        raise ValueError(
            "is not a registry's name; write the part before the first / of its images' names, "
            "such as ghcr.io, or docker.io for Docker Hub"
        )
    if host != name:
        raise ValueError(f"images use a different name for this registry; write {host}")
    return name


def _ssid(value: str) -> str:
    length = len(value.encode())
    if not 1 <= length <= 32:
        raise ValueError(
            f"has {length} bytes, but a wifi's name has 1 to 32; write the name that the "
            "router shows"
        )
    if not value.isprintable():
        raise ValueError("contains a line break, a tab or another invisible character; remove it")
    if value != value.strip():
        raise ValueError(
            "begins or ends with a space, which cloudlet does not support; rename the network"
        )
    return value


def check_wifi_password(secret: SecretStr) -> SecretStr:
    """Raises ValueError unless WPA and NetworkManager accept the password."""
    value = secret.get_secret_value()
    if value != value.strip():
        raise ValueError(
            "begins or ends with a space, which the phones' NetworkManager removes; correct it, "
            "or set a different password on the router"
        )
    if len(value) == 64 and not re.fullmatch(r"[0-9A-Fa-f]{64}", value):
        raise ValueError(
            "has 64 characters, so WPA expects hexadecimal digits only; write a password of 8 "
            "to 63 characters"
        )
    if not 8 <= len(value) <= 64:
        raise ValueError(
            f"has {_characters(value)}, but WPA needs 8 to 63, or 64 hexadecimal digits"
        )
    if not (value.isascii() and value.isprintable()):
        raise ValueError(
            "contains a character that WPA does not allow; use printable ASCII characters only"
        )
    return secret


def _not_empty(secret: SecretStr) -> SecretStr:
    if not secret.get_secret_value():
        raise ValueError("is empty; write a value, or remove this setting")
    return secret


def portainer_password_mistake(secret: SecretStr) -> str | None:
    """Returns why Portainer would reject this admin password, or ``None`` if it is valid."""
    value = secret.get_secret_value()
    # bcrypt's limit. Portainer hashes the password at each start, and fails with a longer one.
    if (size := len(value.encode())) > 72:
        return f"has {size} bytes, but Portainer takes at most 72; write a shorter password"
    if len(value) >= 12:
        return None
    return f"has {_characters(value)}, but Portainer needs at least 12; write a longer password"


def _characters(value: str) -> str:
    return "1 character" if len(value) == 1 else f"{len(value)} characters"


def text_like(pattern: str) -> WithJsonSchema:
    """Returns the JSON Schema of a string that matches the JavaScript regex ``pattern``."""
    return WithJsonSchema({"type": "string", "pattern": pattern})


# The schema of an encrypted value in the lab's config file. The program receives it decrypted.
_ENCRYPTED: dict[str, object] = {
    "type": "object",
    "properties": {"secure": {"type": "string"}},
    "required": ["secure"],
    "additionalProperties": False,
}
_SECRET = WithJsonSchema(_ENCRYPTED)

PhoneName = Annotated[str, _phone_name, text_like(_PHONE_NAME)]
StackName = Annotated[str, _stack_name, text_like(_STACK_NAME)]
Variable = Annotated[str, _variable, text_like(_VARIABLE)]
DnsProvider = Annotated[str, matching("[a-z0-9-]+", "{} is not a code; write one like desec")]
HttpsUrl = Annotated[str, matching(r"https://[!-~]+", "must begin with https://, without spaces")]
Line = Annotated[str, matching(r"[^\r\n\0]*", "has several lines; write only one")]
VariableValue = Annotated[str, WithJsonSchema({"anyOf": [{"type": "string"}, _ENCRYPTED]})]
Label = Annotated[
    str, AfterValidator(_label), text_like(_LABEL.replace("^", r"^(?!cloudlet\.)", 1))
]
LabelValue = Annotated[str, _label_value, text_like(_LABEL_VALUE)]
User = Annotated[str, _user, text_like(_USER)]
KeyFile = Annotated[str, AfterValidator(_key_file)]
ComposePaths = Annotated[
    str | list[str],
    BeforeValidator(_compose_paths),
    WithJsonSchema({"type": ["string", "array"], "items": {"type": "string"}, "minItems": 1}),
]
SecretNames = Annotated[
    list[Variable],
    BeforeValidator(_secret_names),
    WithJsonSchema(
        {"type": ["array", "boolean"], "items": {"type": "string"}, "not": {"const": True}}
    ),
]
Catalogue = Annotated[str, AfterValidator(_catalogue)]
StackFile = Annotated[str, AfterValidator(_stack_file)]
LockFile = Annotated[str, AfterValidator(_lock_file)]
HostKey = Annotated[str, AfterValidator(_host_key), text_like("^ssh-ed25519 AAAA[A-Za-z0-9+/]{64}")]
Mirror = Annotated[str, AfterValidator(_mirror), text_like(_URL)]
CopyPeriod = Annotated[str, AfterValidator(_copy_period), text_like(_DURATION)]
CopyPlace = Annotated[str, AfterValidator(_copy_place)]
Heartbeat = Annotated[
    str, AfterValidator(partial(_duration, *ranges.HEARTBEAT.durations())), text_like(_DURATION)
]
Expiry = Annotated[
    str,
    AfterValidator(partial(_duration, *ranges.CERTIFICATE_EXPIRY.durations())),
    text_like(_DURATION),
]
LogSize = Annotated[str, _log_size, AfterValidator(_short_size), text_like(_SIZE)]
CacheSize = Annotated[str, _cache_size, AfterValidator(_short_size), text_like(_CACHE_SIZE)]
StoreSize = Annotated[CacheSize, AfterValidator(partial(_at_least, _SMALLEST_STORE_MB, "btrfs"))]
MemoryLimit = Annotated[CacheSize, AfterValidator(partial(_at_least, _LEAST_MEMORY_MB, "Docker"))]
Cpus = Annotated[str, BeforeValidator(_cpus), WithJsonSchema({"type": ["number", "string"]})]
Timezone = Annotated[str, AfterValidator(_timezone), text_like(_TIMEZONE)]
PreviousName = Annotated[
    str,
    matching(_PREVIOUS_NAME, "is not the name of a replaced secret; write one like PASSWORD.1"),
    text_like(_PREVIOUS_NAME),
]
RegistryName = Annotated[str, AfterValidator(_registry), text_like(_REGISTRY)]
LoginName = Annotated[str, _login_name, text_like(_LOGIN_NAME)]
Ssid = Annotated[str, AfterValidator(_ssid)]
Secret = Annotated[SecretStr, AfterValidator(_not_empty), _SECRET]
WifiPassword = Annotated[SecretStr, AfterValidator(check_wifi_password), _SECRET]
