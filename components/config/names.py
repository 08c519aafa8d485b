"""Validates the settings that give applications hostnames, and builds those names. Does no I/O."""

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, cast

from pydantic import AfterValidator, BeforeValidator, SecretStr, WithJsonSchema

from components.compose.image_references import is_reference

from .fields import Secret, matching, quoted, text_like

# A series, so that a new lab and `update` get its newest patch release.
PROXY_IMAGE = "docker.io/library/caddy:2.11-alpine"
# Clients resolve this top-level domain by mDNS instead of DNS.
LOCAL = "local"
# The subdomain of the lab's front page.
FRONT_PAGE = "lab"
# A name, a hyphen and the lab's name must fit into the 63 characters of one DNS label.
LONGEST_LAB = 32
# bcrypt's limit.
_LONGEST_PASSWORD = 72
_NAME = r"^[a-z0-9]([a-z0-9-]{0,28}[a-z0-9])?$"
PATH = r"^(/\.?[A-Za-z0-9_~-][A-Za-z0-9._~-]*)+$"
_TARGET = r"^(?:https://)?([A-Za-z0-9][A-Za-z0-9_-]*)(?::([0-9]{1,5}))?$"
_PORT_RANGE = r"^([0-9]{1,5})(?:-([0-9]{1,5}))?$"
_DOMAIN = r"^(?=.{1,220}$)([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])?$"


@dataclass(frozen=True, kw_only=True)
class Target:
    """The proxy's upstream for a hostname or path. ``service`` is the name in Swarm. ``port`` is
    the container port, or ``None`` for the only port that the service publishes. The targets in
    ``paths`` use only ``service``, ``port`` and ``https``. ``login`` says whether the proxy asks
    for a password, and is ``None`` if the user did not set it. ``keep_port`` keeps ``port``
    published, and ``kept_ports`` are further published ports of the stack that stay open."""

    service: str
    port: int | None
    https: bool = False
    paths: Mapping[str, Target] = frozendict()
    public: bool = False
    login: bool | None = None
    force: bool = False
    keep_port: bool = False
    kept_ports: frozenset[int] = frozenset()
    sticky: bool = False

    @classmethod
    def of(cls, written: str) -> Target:
        service, _, port = written.removeprefix("https://").partition(":")
        return cls(service=service, port=int(port) if port else None, https="/" in written)


@dataclass(frozen=True, kw_only=True)
class Names:
    """The lab's hostnames. ``targets`` maps each name to its service; it is sorted and never empty.

    ``domain`` is empty for mDNS. ``authority`` (the CA) and ``certificate`` are PEM texts with a
    private key. The first `up` creates the CA, which is unused if there is a ``certificate``.
    ``is_shared`` says whether stacks share one network with the proxy, instead of having one each.
    ``passwords`` has the proxy's basic-auth password for each hostname.
    """

    targets: Mapping[str, Target]
    domain: str
    authority: SecretStr | None
    certificate: SecretStr | None
    is_shared: bool = False
    passwords: Mapping[str, SecretStr] = frozendict()
    image: str = PROXY_IMAGE
    authority_file: Path | None = None
    """Set if ``authority`` comes from this file, and not from the lab's config."""

    @property
    def without_password(self) -> list[str]:
        """The hostnames that require basic auth, but whose password `up` has not generated yet."""
        return [
            key
            for key, target in self.targets.items()
            if target.login and key not in self.passwords
        ]

    @property
    def suffix(self) -> str:
        return self.domain or LOCAL

    def host(self, name: str, lab: str) -> str:
        """Returns an application's hostname. Without a domain, it is like ``wiki-school.local``,
        because Linux and Windows do not resolve ``wiki.school.local`` by mDNS."""
        return f"{name}.{self.domain}" if self.domain else f"{name}-{_label(lab)}.{LOCAL}"

    def front_page(self, lab: str) -> str:
        return f"{FRONT_PAGE}.{self.domain}" if self.domain else f"{_label(lab)}.{LOCAL}"


def _label(lab: str) -> str:
    return re.sub(r"[^a-z0-9]+", "-", lab.lower())[:LONGEST_LAB].strip("-") or FRONT_PAGE


def _name(name: str) -> str:
    if not re.fullmatch(_NAME, name):
        raise ValueError(
            "cannot be an application's name; use at most 30 lower-case letters, digits and "
            "hyphens, with no hyphen at the start or end. cloudlet adds the rest of the host name"
        )
    if name == FRONT_PAGE:
        raise ValueError("is the name of the lab's front page; write a different name")
    return name


def _not_only_port(value: object) -> object:
    if str(value).isdecimal():
        raise ValueError(f"{value} is only a port; write its service, too, as in wiki_web:{value}")
    return value


def is_target(value: str) -> bool:
    """Returns whether the text has the form of a service with an optional port."""
    return re.fullmatch(_TARGET, value) is not None


def _target(value: str) -> str:
    match = re.fullmatch(_TARGET, value)
    if not match:
        raise ValueError(
            f"{quoted(value)} is not a service with a port; write STACK_SERVICE:PORT, such as "
            "wiki_web:80"
        )
    if match[2] and not 1 <= int(match[2]) <= 65535:
        raise ValueError(f"{match[2]} is not a port; write a number from 1 to 65535")
    return value


def port_numbers(written: Iterable[object]) -> frozenset[int]:
    """Returns each port of a list such as ``[2222, 9000-9010]``. Raises ValueError."""
    numbers: set[int] = set()
    for item in map(str, written):
        match = re.fullmatch(_PORT_RANGE, item)
        first, last = (int(match[1]), int(match[2] or match[1])) if match else (0, 0)
        if not 1 <= first <= last <= 65535:
            raise ValueError(
                f"{quoted(item)} is not a port; write published ports or their ranges without a "
                "protocol, as in [2222, 9000-9010]"
            )
        numbers.update(range(first, last + 1))
    return frozenset(numbers)


def _kept_ports(value: object) -> object:
    """Validates ``keepPort``. pydantic would report one error per union member."""
    if isinstance(value, list):
        port_numbers(cast("list[object]", value))
    elif not isinstance(value, bool):
        raise ValueError("must be true, false or a list of published ports; write one like [2222]")
    return cast("object", value)


def _domain(value: str) -> str:
    if value.rpartition(".")[2] == LOCAL:
        raise ValueError(
            "clients ask no name server for names that end with .local; remove this setting to "
            "use mDNS, or write a domain such as school.internal"
        )
    if not value.isascii():
        with suppress(UnicodeError):
            coded = value.encode("idna").decode()
            raise ValueError(f"DNS has only ASCII letters; write the Punycode, probably {coded}")
    if not re.fullmatch(_DOMAIN, value):
        raise ValueError(
            f"{quoted(value)} is not a domain; write one like school.internal or "
            "apps.example.org, in lower case"
        )
    return value


def _image(value: str) -> str:
    if not is_reference(value) or not re.search(r"[a-z].*:", value):
        raise ValueError(
            f"{quoted(value)} is not an image with a tag; write one like {PROXY_IMAGE}"
        )
    return value


_path = matching(PATH, "is not a path; write one like /api, with no / or * at the end")


def check_login_password(value: SecretStr) -> SecretStr:
    """Raises ValueError if a browser or the proxy cannot use the password."""
    text = value.get_secret_value()
    if not text.isprintable():
        raise ValueError("has a line end or a control character; write one line")
    if len(text.encode()) > _LONGEST_PASSWORD:
        raise ValueError(f"is longer than {_LONGEST_PASSWORD} bytes; write a shorter password")
    return value


def with_service(value: object) -> object:
    """Expands a hostname's short setting, such as ``wiki: wiki_web:80``, to a map. It validates the
    short form here, so that an error is reported under the key that the user wrote."""
    if isinstance(value, bool):
        raise ValueError(
            "is true or false, but a name needs a service; to make a name public, write "
            'wiki: {service: "wiki_web:80", public: true}'
        )
    if isinstance(value, str | int):
        return {"service": _target(str(_not_only_port(value)))}
    return value


Name = Annotated[str, AfterValidator(_name), text_like(_NAME)]
ProxyImage = Annotated[str, AfterValidator(_image)]
LoginPassword = Annotated[Secret, AfterValidator(check_login_password)]
UrlPath = Annotated[str, _path, text_like(PATH)]
WrittenTarget = Annotated[
    str, BeforeValidator(_not_only_port), AfterValidator(_target), text_like(_TARGET)
]
Domain = Annotated[str, AfterValidator(_domain), text_like(_DOMAIN)]
KeptPorts = Annotated[
    bool | list[int | str],
    BeforeValidator(_kept_ports),
    WithJsonSchema(
        {
            "type": ["boolean", "array"],
            "items": {"type": ["integer", "string"], "pattern": _PORT_RANGE},
        }
    ),
]
