"""Makes Swarm services start, end and find each other as they do with ``docker compose up``.

Compose only reports a container's health. Swarm kills a container that is unhealthy, and hides a
service's name until its check passes.
"""

import re
from collections.abc import Iterable
from dataclasses import replace

from components.compose.identifiers import EARLY_NAME_LABEL, RESTART_UNHEALTHY_LABEL
from components.compose.keys.labels import is_on
from components.compose.keys.networks import is_cut_off
from components.compose.keys.ports import bridge_of
from components.compose.model import (
    ENDLESS,
    IMAGE_CHECK,
    Healthcheck,
    Service,
    StackSpec,
    with_defaults,
)
from components.compose.units import SECOND

from .draft import Draft
from .project_name import mentions, warn_of_other_names, with_container_names

# Docker's defaults.
_INTERVAL = 30 * SECOND
_RETRIES = 3
_START_INTERVAL = 5 * SECOND


def as_at_run_time(spec: StackSpec, draft: Draft) -> StackSpec:
    """Adapts health checks, restart policies and aliases to behave as under ``docker compose``."""
    services = {key: service for key, service in spec.services.items() if key not in draft.fillers}
    texts = {key: settings_of(service, spec) for key, service in services.items()}
    awaited = {name for service in services.values() for name in service.depends_on_done}
    check_closed_ports(spec, draft)
    for key, service in services.items():
        services[key] = with_container_names(service, texts.values(), draft)
    warn_of_other_names(spec, texts, draft)

    adapted = dict(spec.services)
    for key, service in services.items():
        is_awaited = key in awaited
        checked = _with_compose_check(
            service, services.values(), texts, draft, is_awaited=is_awaited
        )
        if service.healthcheck:
            checked = replace(checked, written_start_period=service.healthcheck.start_period or 0)
        lacks_restart = key in draft.without_restart
        may_end = lacks_restart and not is_awaited and not _is_server(service)
        adapted[key] = replace(checked, as_compose=True, may_end=may_end)
        if lacks_restart and is_awaited:
            adapted[key] = _run_once(adapted[key])
    return replace(spec, services=adapted)


def _with_compose_check(
    service: Service,
    stack: Iterable[Service],
    texts: dict[str, str],
    draft: Draft,
    *,
    is_awaited: bool,
) -> Service:
    """Returns the service with a health check that does not kill it, unless its label asks for
    that. ``is_awaited`` says that another service waits for this one to complete."""
    if is_on(service.labels, RESTART_UNHEALTHY_LABEL):
        return service
    check = _never_unhealthy(service.healthcheck or IMAGE_CHECK)
    if is_awaited or service.healthcheck is None:
        return with_defaults(service, healthcheck=check)
    if _needs_name_early(service, stack, texts, draft):
        # Docker reads only the first word; `services/readiness/health_checks.py` runs the rest.
        return replace(service, healthcheck=replace(check, test=("NONE", *check.test)))
    return replace(service, healthcheck=check)


def _is_server(service: Service) -> bool:
    # A published port is no sign: a test runner may have one for its report.
    return bool(service.healthcheck) or _has_several(service)


def _run_once(service: Service) -> Service:
    return with_defaults(service, restart=replace(service.restart, condition="none"))


def settings_of(service: Service, spec: StackSpec) -> str:
    """Returns the service's command, environment values, health check and config contents as one
    text to search for hostnames and ports. The text may contain secrets."""
    files = (spec.configs[config.source].data or b"" for config in service.configs)
    return "\n".join(
        [
            " ".join((*service.entrypoint, *service.command)),
            *service.environment.values(),
            *(service.healthcheck.test if service.healthcheck else ()),
            *(data.decode(errors="replace") for data in files),
        ]
    )


def is_on_host(service: Service, spec: StackSpec) -> bool:
    """Whether the service uses the host network."""
    return any(
        spec.networks[attachment.network].name == "host" for attachment in service.attachments
    )


def calls_localhost(text: str, port: int | None) -> bool:
    """Whether ``text`` has ``localhost`` or a loopback IP followed by ``port``; false for None."""
    return bool(re.search(rf"(localhost|127\.0\.0\.1|\[::1\])[: ]{port}\b", text))


def _never_unhealthy(check: Healthcheck) -> Healthcheck:
    """Returns the health ``check`` with endless retries, so Swarm never kills the container. Its
    ``start_period`` grows by the original retries times the interval, so that `up` still allows
    the container that time to become healthy."""
    if check.test[:1] == ("NONE",) or check.retries == ENDLESS:
        return check
    interval = check.interval or _INTERVAL
    return replace(
        check,
        retries=ENDLESS,
        start_period=(check.start_period or 0) + min(check.retries or _RETRIES, 100) * interval,
        start_interval=check.start_interval or min(interval, _START_INTERVAL),
    )


def _needs_name_early(
    service: Service, stack: Iterable[Service], texts: dict[str, str], draft: Draft
) -> bool:
    """Whether another service may look ``service`` up in DNS before it is healthy."""
    test, key = service.healthcheck.test if service.healthcheck else (), service.name
    names = {name for attachment in service.attachments for name in attachment.aliases}
    if len(test) < 2 or test[0] not in ("CMD", "CMD-SHELL") or not names:
        return False
    if not is_on(service.labels, EARLY_NAME_LABEL, default=True):
        return False
    if not any(
        key in other.depends_on_started
        or (key not in other.depends_on and mentions(texts[other.name], names))
        for other in stack
    ):
        return False
    # Only Swarm's own check lets an update keep old tasks until the new ones are healthy.
    if _has_several(service) and not mentions(" ".join(test), names):
        draft.note(
            "services with several tasks, which others find by name only when they are healthy; "
            "write healthcheck: {disable: true} if that is too late",
            key,
        )
        return False
    draft.note(
        "services whose health check runs only during `up`, because Swarm would hide their names "
        "until it passes",
        key,
    )
    return True


def _has_several(service: Service) -> bool:
    is_one = service.mode == "replicated" and service.replicas == 1
    return not is_one or service.update.order == "start-first"


def check_closed_ports(spec: StackSpec, draft: Draft) -> None:
    """Notes the ports that internal networks close, and reports the closed ports that a service
    would have reached through its host."""
    for name, service in spec.services.items():
        if service.closed_ports and is_cut_off(service.attachments, spec.networks):
            draft.note(
                "services whose ports stay closed, as they have only internal networks", name
            )
        if is_on_host(service, spec):
            _check_calls(name, settings_of(service, spec), draft)
        _check_bridge_calls(service, spec, draft)


def _check_bridge_calls(service: Service, spec: StackSpec, draft: Draft) -> None:
    for port, place in draft.closed_ports.items():
        if not (bridge := bridge_of(place)):
            continue
        host, text = rf"({re.escape(bridge)}|host\.docker\.internal)", settings_of(service, spec)
        # The host and the port may be two settings. A number in another address is no such port.
        has_both = re.search(rf"{host}(?![\w.]|:\d)", text) and re.search(
            rf"(?<![\w.:]){port.published}(?![\w.])", text
        )
        if has_both or re.search(rf"{host}:{port.published}\b", text):
            place.problem(
                "Swarm cannot publish a port on Docker's bridge only, so it stays closed; let "
                f"{service.name} call this service by name, at port {port.target}"
            )


def _check_calls(name: str, text: str, draft: Draft) -> None:
    for port, place in draft.closed_ports.items():
        if bridge_of(place):
            continue
        message = (
            f"Swarm cannot publish a port on 127.0.0.1 only, so {name} cannot reach it from its "
            f"phone's network; remove network_mode from {name} and let it call this service by "
            f"name, at port {port.target}"
        )
        if calls_localhost(text, port.published):
            place.problem(message)
        else:
            place.warn(message)
