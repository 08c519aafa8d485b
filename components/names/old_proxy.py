"""Detects access control that a compose file expects from another proxy, such as Traefik.

cloudlet's proxy reads no labels, so such a service would be unprotected. Any setting that is not
known to be harmless counts as access control. Results never contain a label's value, which may be a
password hash. Does no I/O.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from fnmatch import fnmatchcase
from itertools import chain

from components.compose import Service, StackSpec
from components.compose.image_references import last_name
from components.compose.translation.run_time import settings_of

_ROUTER = re.compile(r"traefik\.(?:http|tcp)\.routers\.[^.]+\.(.+)")
_MIDDLEWARE = re.compile(r"traefik\.(?:http|tcp)\.middlewares\.([^.]+)\.([a-z0-9]+)")
# https://doc.traefik.io/traefik/reference/routing-configuration/http/middlewares/overview/
_HARMLESS_TYPES = frozenset(
    {
        *("addprefix", "buffering", "circuitbreaker", "compress", "contenttype", "errors"),
        *("grpcweb", "headers", "redirectregex", "redirectscheme", "replacepath"),
        *("replacepathregex", "retry", "stripprefix", "stripprefixregex"),
    }
)
# A middleware from a different file can be judged only by its name, as in redirect-to-https@file.
_HARMLESS_NAME = re.compile(r"(?:(?:redirect|to|https?|www|scheme|gzip|compress(?:ion)?)[-_]?)+")
_NARROW_RULE = re.compile(r"\b(?:clientip|headers?(?:regexp)?)\(|!\s*\(?\s*[a-z]+\(")
_PRIVATE_ENTRY = re.compile(r"(?<![a-z])(?:internal|lan|local|private|tailscale|vpn)")
_ENTRY_MIDDLEWARES = re.compile(r"entrypoints\.[\w-]+\.http\.middlewares[= ](\S+)")
_CADDY = re.compile(r"caddy(?:_\d+)?\.")
_CADDY_GUARD = re.compile(
    r"(?<![a-z])(?:abort|auth(?:enticate|orize)|client_auth|(?:client|remote)_ip|crowdsec|import"
    r"|rate_limit)(?![a-z])|(?:respond|error)\b.*\b40[134]\b"
)
# Traefik 1, nginx-proxy, SWAG, BunkerWeb, Pangolin, DockFlare, GoDoxy and Docker Flow.
_GUARD_LABEL = re.compile(
    r"(?:basic|digest|forward)[._-]?auth|auth[._-]?(?:basic|request)|htpasswd|ssl_verify_client"
    r"|^(?:traefik\.(?:[^.]+\.)?frontend|swag|bunkerweb|pangolin|dockflare|proxy)[._].*"
    r"(?:auth|access|whitelist|allowlist|oidc)|^com\.df\.users"
)
_OFF = ("", "0", "false", "no", "off", "none")
# The folders of nginx-proxy with passwords, and with settings for each host.
_NGINX_FOLDERS = ("/etc/nginx/htpasswd*", "/etc/nginx/vhost.d/*")
_GUARD_SETTING = re.compile(
    r"^[^#\n]*\b(?:auth_basic_user_file|auth_request|basic_?auth|forward_auth|deny\s+all"
    r"|require\s+(?:valid-user|ip)|http-request\s+(?:auth|deny))\b",
    re.IGNORECASE | re.MULTILINE,
)
_LOGIN_PROXIES = ("oauth2-proxy", "pomerium", "basic-auth")
_LABEL_READERS = ("traefik", "caddy-docker-proxy", "nginx-proxy", "swag", "bunkerweb", "godoxy")


def protection(service: Service, spec: StackSpec, stacks: Iterable[StackSpec]) -> str:
    """Describes the service's first setting that asks a proxy for access control, or ""."""
    every = [other for stack in stacks for other in stack.services.values()]
    guards = chain(
        _traefik_guards(service, every), _label_guards(service), _nginx_proxy_guards(service, spec)
    )
    return next(guards, "")


def may_be_expected(spec: StackSpec) -> bool:
    """Returns whether a service of the stack may rely on a proxy such as Traefik to restrict who
    can access it. The result does not depend on the lab's other stacks."""
    return any(
        protection(service, spec, [spec])
        or guard_in_front(service, spec)
        or any(key.startswith("traefik.") for key in _labels(service))
        for service in spec.services.values()
    )


def guard_in_front(service: Service, spec: StackSpec) -> str:
    """Names a service of the stack that authenticates requests to ``service``; empty if none."""
    for other in callers(service, spec):
        is_login = any(name in other.image for name in _LOGIN_PROXIES)
        if is_login or _GUARD_SETTING.search(settings_of(other, spec)):
            return f"the service {other.name}"
    return ""


def callers(service: Service, spec: StackSpec) -> list[Service]:
    """Returns the stack's other services that may forward requests to ``service``."""
    names = {
        service.name,
        *(name for attachment in service.attachments for name in attachment.aliases),
    }
    words = "|".join(map(re.escape, names))
    address = re.compile(rf"://(?:{words})(?![\w.-])|(?<![\w.-])(?:{words}):\d")
    return [
        other
        for other in spec.services.values()
        if other.name != service.name
        and (reads_labels(other) or address.search(settings_of(other, spec)))
    ]


def reads_labels(service: Service) -> bool:
    """Returns whether the service is a proxy that discovers its routes from Docker's labels."""
    repository = last_name(service.image)
    return repository in _LABEL_READERS


def port(service: Service) -> int | None:
    """Returns the container port to which a proxy such as Traefik would forward, if it is known."""
    written = [
        *(
            value
            for key, value in _labels(service).items()
            if key == "traefik.port" or key.endswith(".loadbalancer.server.port")
        ),
        *re.findall(r"upstreams(?: https?)? (\d+)", " ".join(_labels(service).values())),
        service.environment.get("VIRTUAL_PORT", ""),
        *(str(port.target) for port in service.ports if port.protocol == "tcp"),
    ]
    numbers = (int(text) for text in written if re.fullmatch(r"[1-9][0-9]{0,4}", text))
    return next((number for number in numbers if number < 2**16), None)


def _labels(service: Service) -> dict[str, str]:
    """Returns the service's and the container's labels in lower case, as Traefik ignores case."""
    both = {**service.labels, **service.container_labels}
    return {key.lower(): value.lower() for key, value in both.items()}


def _traefik_guards(service: Service, every: list[Service]) -> Iterator[str]:
    labels = _labels(service)
    if labels.get("traefik.enable") == "false":
        return
    # A router may use a middleware that another service defines.
    all_labels = {key: value for other in every for key, value in _labels(other).items()}
    for key, value in labels.items():
        if _restricts_router(key, value, all_labels):
            yield f"the label {key}"
    yield from _unattached_guards(labels, all_labels)
    has_traefik_labels = any(key.startswith("traefik.") for key in labels)
    if has_traefik_labels and not reads_labels(service):
        yield from _entry_point_guards(every, all_labels)


def _restricts_router(key: str, value: str, all_labels: Mapping[str, str]) -> bool:
    router = _ROUTER.fullmatch(key)
    if not router:
        return False
    # An option may have an index, as in middlewares[0].
    match router[1].partition("[")[0]:
        case "middlewares":
            return _may_refuse(value, all_labels)
        case "tls.options":
            # Other options may require a client certificate.
            return value.partition("@")[0] != "default"
        case "rule":
            return bool(_NARROW_RULE.search(value))
        case "entrypoints":
            return bool(_PRIVATE_ENTRY.search(value))
        case _:
            return False


def _unattached_guards(labels: Mapping[str, str], all_labels: Mapping[str, str]) -> Iterator[str]:
    """Names the ``labels`` that define access control which no label uses. Some platforms attach
    each middleware that a service defines."""
    references = " ".join(value for key, value in all_labels.items() if ".middlewares" in key)
    attached = re.split(r"[\s,@]+", references)
    for key in labels:
        if definition := _MIDDLEWARE.match(key):
            middleware = definition[1]
            if middleware not in attached and _may_refuse(middleware, all_labels):
                yield f"the label {key}"


def _entry_point_guards(
    services: Iterable[Service], all_labels: Mapping[str, str]
) -> Iterator[str]:
    """Names the access control that Traefik's command puts before all routers of an entry point."""
    for traefik in filter(reads_labels, services):
        lists = _ENTRY_MIDDLEWARES.findall(" ".join(traefik.command).lower())
        if any(_may_refuse(middlewares, all_labels) for middlewares in lists):
            yield f"the middlewares in the command of {traefik.name}"


def _may_refuse(middlewares: str, defined: Mapping[str, str]) -> bool:
    due, seen = middlewares.split(","), {""}
    while due:
        if (written := due.pop().strip()) in seen:
            continue
        seen.add(written)
        name, _, provider = written.partition("@")
        value_by_type = {
            match[2]: value
            for key, value in defined.items()
            if (match := _MIDDLEWARE.match(key)) and match[1] == name
            if provider in ("", "docker", "swarm")
        }
        if not value_by_type and not _HARMLESS_NAME.fullmatch(name):
            return True
        due += value_by_type.pop("chain", "").split(",")
        if value_by_type.keys() - _HARMLESS_TYPES:
            return True
    return False


def _label_guards(service: Service) -> Iterator[str]:
    for key, value in _labels(service).items():
        if key.startswith(("traefik.http.", "traefik.tcp.", "org.")):
            continue
        is_caddy_guard = _CADDY.match(key) and _CADDY_GUARD.search(f"{key} {value}")
        is_guard = _GUARD_LABEL.search(key) and (_CADDY.match(key) or value not in _OFF)
        if is_caddy_guard or is_guard:
            yield f"the label {key}"


def _nginx_proxy_guards(service: Service, spec: StackSpec) -> Iterator[str]:
    if not any(name.startswith("VIRTUAL_HOST") for name in service.environment):
        return
    if service.environment.get("NETWORK_ACCESS") == "internal":
        yield "the variable NETWORK_ACCESS"
    if "HTTP_BASIC_AUTH" in service.environment:
        yield "the variable HTTP_BASIC_AUTH"
    for other in spec.services.values():
        for mount in (*other.mounts, *other.configs, *other.secrets):
            if any(fnmatchcase(mount.target, pattern) for pattern in _NGINX_FOLDERS):
                yield f"{mount.target} of the service {other.name}"
