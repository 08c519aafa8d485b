"""Tells which other services a server may need before it can listen. Does no I/O.

Few compose files declare all of that, so these rules also go by the names in a service's settings.
"""

import re
from collections.abc import Collection, Set

from components.compose import Service, StackSpec
from components.compose.translation.project_name import mentions
from components.compose.translation.run_time import settings_of
from components.remote.swarm_objects import ServiceSpec

from .ports import ContainerPort


def later_names(service: Service, stack: StackSpec) -> list[str]:
    """Returns the names in the service's settings that `up` sets up only after its rollout: other
    services' hostnames, because the proxy comes last, and the services that wait for this one."""
    variables = (f"{key}={value}" for key, value in service.environment.items())
    settings = "\n".join([settings_of(service, stack), *variables])
    named = [
        key
        for key in _waiting_for(service, stack)
        if _has_host(settings, [key, f"{stack.name}_{key}"])
    ]
    return sorted([*service.called_hostnames, *named])


def _has_host(text: str, names: list[str]) -> bool:
    """Returns whether ``text`` has one of ``names`` where a host belongs. Services have names such
    as `app`, which are also those of modules, users and databases."""
    host = rf"(?:tasks\.)?(?:{'|'.join(map(re.escape, names))})(?![\w.-])"
    # In a URL, the user's name stands in the place of a host.
    is_no_user = r"(?![^\s/@,]*@)"
    forms = (
        rf"(?://|@){host}{is_no_user}",
        rf"(?<![\w./-]){host}:(?:\d+\b|\$){is_no_user}",
        rf"""host(?:name)?s?["']?\s*[=:]\s*["']?{host}""",
        rf"-host(?:name)?\s+{host}",
    )
    return any(re.search(form, text, re.IGNORECASE) for form in forms)


def _waiting_for(service: Service, stack: StackSpec) -> list[str]:
    """Returns the services that wait for the whole rollout of this one, even through others."""
    waiting = [
        key
        for key, other in stack.services.items()
        if service.name in other.depends_on and service.name not in other.depends_on_started
    ]
    unvisited = list(waiting)
    while unvisited:
        awaited = unvisited.pop()
        for key, other in stack.services.items():
            if awaited in other.depends_on and key not in waiting:
                waiting.append(key)
                unvisited.append(key)
    return waiting


def may_need(server: ServiceSpec, other: ServiceSpec, others_needs: Collection[str] = ()) -> bool:
    """Returns whether ``server`` may fail until ``other`` is ready, as with its database.
    ``others_needs`` names the services on which ``other`` depends."""
    if has_in_settings(server, _addresses(other)):
        return True
    if _image(server) == _image(other):
        # A worker beside its web service. A database has an image of its own.
        return False
    if server["Name"] in others_needs or _has_host(_settings(other), _names(server)):
        # A proxy or another client, which may turn healthy only after the server.
        return False
    # The address may be in the server's code, or in a mounted file.
    return any(network in _networks(other) for network in _networks(server))


def is_ready_for(
    client: ServiceSpec,
    server: ServiceSpec,
    opened: Set[ContainerPort],
    exposed: Set[ContainerPort],
) -> bool:
    """Returns whether ``client`` has no reason to wait for ``server``, which listens on the
    ``opened`` ports, and whose image declares the ``exposed`` ones.

    Any open port is not enough, because a server such as RabbitMQ opens a side port long before.
    """
    host = "|".join(map(re.escape, _names(server)))
    numbers = re.findall(rf"(?<![\w-])(?:{host}):(\d+)\b(?![^\s/@,]*@)", _settings(client))
    if needed := {ContainerPort(int(number)) for number in numbers} or exposed:
        return needed <= opened
    # A service that declares no port, and that the client does not name, is a worker.
    is_server = has_in_settings(client, _addresses(server))
    return any(port.protocol == "tcp" for port in opened) or not is_server


def has_in_settings(spec: ServiceSpec, names: list[str]) -> bool:
    """Returns whether the service's command or environment has one of ``names``."""
    container = spec["TaskTemplate"]["ContainerSpec"]
    values = [variable.partition("=")[2] for variable in container.get("Env") or ()]
    words = [*(container.get("Command") or ()), *(container.get("Args") or ()), *values]
    return mentions("\n".join(words), names)


def _settings(spec: ServiceSpec) -> str:
    """Returns the service's command and environment, with the variables' names."""
    container = spec["TaskTemplate"]["ContainerSpec"]
    command = " ".join([*(container.get("Command") or ()), *(container.get("Args") or ())])
    return "\n".join([command, *(container.get("Env") or ())])


def _names(spec: ServiceSpec) -> list[str]:
    names = [spec["Name"]]
    for attachment in spec["TaskTemplate"].get("Networks") or ():
        names += attachment.get("Aliases") or ()
    return names


def _addresses(spec: ServiceSpec) -> list[str]:
    """Returns the names and published ports by which others can call the service."""
    addresses = _names(spec)
    for port in (spec.get("EndpointSpec") or {}).get("Ports") or ():
        if "PublishedPort" in port:
            addresses.append(str(port["PublishedPort"]))
    return addresses


def _image(spec: ServiceSpec) -> str:
    """Prefers the digest, because two services may build the same image under their own names."""
    return spec["TaskTemplate"]["ContainerSpec"]["Image"].rpartition("@")[2]


def _networks(spec: ServiceSpec) -> list[str]:
    return [attachment["Target"] for attachment in spec["TaskTemplate"].get("Networks") or ()]
