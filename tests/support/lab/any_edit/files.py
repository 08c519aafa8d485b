"""Turns sites into compose files and settings, and says what their pages show."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import yaml

from tests.support.lab.any_edit.model import Resource, Service, Site

CONTAINER_PORT = 8000
# With `init`, httpd is not process 1, so SIGTERM ends it at once.
_PAGE = "{{ echo $$TEXT; grep -h . {files}; }} >/tmp/index.html; "
_SERVER = _PAGE + "{more}exec httpd -f -h /tmp -p {port}"
_JOB = _PAGE + "exit 0"
_CRASH = "echo broken; exit 3"
# No series lasts until then.
_SCHEDULE = "0 0 29 2 *"
_SWARM_MODES = {"global": "global", "job": "replicated-job"}
_FOLDERS = {"volume": "/volumes", "secret": "/run/secrets", "config": ""}


def compose_files(site: Site, memory_mb: int) -> dict[str, dict[str, Any]]:
    """Returns each stack's file by the stack's name. ``memory_mb`` is the phone's memory."""
    return {stack.name: _stack(site, number, memory_mb) for number, stack in site.stacks.items()}


def write(sites: Iterable[Site], folder: Path, memory_mb: int) -> None:
    """Writes the files at the paths of :func:`settings`."""
    for site in sites:
        for name, content in compose_files(site, memory_mb).items():
            (folder / name).mkdir(parents=True, exist_ok=True)
            (folder / name / "compose.yaml").write_text(yaml.safe_dump(content))
        for secret in site.of_kind("secret").values():
            file = folder / site.stacks[secret.stack].name / f"{secret.content}.txt"
            file.write_text(f"{secret.content}\n")


def settings(sites: Iterable[Site], folder: Path) -> dict[str, dict[str, Any]]:
    """Returns the lab's settings `stacks` and `names`."""
    stacks, names = {}, {}
    for site in sites:
        for stack in site.stacks.values():
            key = "compose" if stack.is_compose else "file"
            stacks[stack.name] = {key: str(folder / stack.name / "compose.yaml")}
        for name, number in site.hostnames.items():
            service = site.services[number]
            target = f"{site.docker_name(service)}:{_listening_ports(service)[0]}"
            names[name] = {"service": target, "keepPort": _publishes(site, number)}
    return {"stacks": stacks, "names": names}


def outline(site: Site, memory_mb: int = 1000) -> dict[str, Any]:
    """Returns all that the site's author writes."""
    return settings([site], Path()) | compose_files(site, memory_mb)


def definitions(sites: Iterable[Site], memory_mb: int) -> dict[str, object]:
    """Returns each service's stack and what its file says, by the service's name in Docker."""
    return {
        site.docker_name(service): (site.stacks[service.stack], _service(site, service, memory_mb))
        for site in sites
        for service in site.services.values()
    }


def pages(site: Site) -> dict[str, str]:
    """Returns the text at each port and each hostname."""
    found = {name: _page(site, site.services[number]) for name, number in site.hostnames.items()}
    for number, service in site.services.items():
        found |= {str(port): _page(site, service) for port in held_ports(site, number)}
    return found


def held_ports(site: Site, number: int) -> list[int]:
    """Returns the phone's ports at which a service answers. A hostname may replace the first."""
    service = site.services[number]
    return service.ports if service.is_on_host or _publishes(site, number) else service.ports[1:]


def _publishes(site: Site, number: int) -> bool:
    service = site.services[number]
    return bool(service.ports) and (service.keeps_ports or number not in site.hostnames.values())


def _page(site: Site, service: Service) -> str:
    contents = (site.resources[number].content for number in service.resources)
    return "".join(f"{line}\n" for line in (service.text, *contents) if line)


def _listening_ports(service: Service) -> list[int]:
    """With `routing: host`, Docker publishes a container's port only once."""
    if service.is_on_host:
        return service.ports
    return [CONTAINER_PORT + offset for offset in range(len(service.ports) or 1)]


def _stack(site: Site, stack: int, memory_mb: int) -> dict[str, Any]:
    content: dict[str, Any] = {"services": {}}
    for service in site.services.values():
        if service.stack != stack:
            continue
        content["services"][service.key] = _service(site, service, memory_mb)
        if service.is_on_host and not site.stacks[stack].is_compose:
            content.setdefault("networks", {})["host"] = {"external": True}
        for number in service.resources:
            resource = site.resources[number]
            section = content.setdefault(f"{resource.kind}s", {})
            section[_key(site, number, stack)] = _definition(site, resource, stack)
    return content


def _key(site: Site, number: int, stack: int) -> str:
    resource = site.resources[number]
    return resource.key if resource.stack == stack else f"shared{number}"


def _definition(site: Site, resource: Resource, stack: int) -> dict[str, Any]:
    if resource.stack != stack:
        return {"external": True, "name": site.docker_name(resource)}
    definition: dict[str, Any] = {}
    if resource.fixed_name:
        definition["name"] = resource.fixed_name
    if resource.subnet:
        definition["ipam"] = {"config": [{"subnet": resource.subnet}]}
    if resource.kind == "config":
        definition["content"] = resource.content
    if resource.kind == "secret":
        definition["file"] = f"{resource.content}.txt"
    return definition


def _service(site: Site, service: Service, memory_mb: int) -> dict[str, Any]:
    keys: dict[str, Any] = {"image": "busybox:1", "init": True}
    keys["environment"] = {"TEXT": service.text}
    shown = ["/dev/null"]
    for number in service.resources:
        kind, key = site.resources[number].kind, _key(site, number, service.stack)
        entry: Any = key
        if kind != "network":
            target = f"{_FOLDERS[kind]}/{kind}{number}"
            entry = f"{key}:{target}" if kind == "volume" else {"source": key, "target": target}
            if kind != "volume":
                shown.append(target)
        keys.setdefault(f"{kind}s", []).append(entry)
    *others, last = _listening_ports(service)
    more = "".join(f"httpd -h /tmp -p {port}; " for port in others)
    script = (_JOB if service.is_job else _SERVER).format(
        files=" ".join(shown), more=more, port=last
    )
    keys["command"] = ["sh", "-c", _CRASH if service.crashes else script]
    if service.ports:
        pairs = zip(service.ports, _listening_ports(service), strict=True)
        keys["ports"] = [f"{published}:{target}" for published, target in pairs]
    if service.is_on_host:
        is_compose = site.stacks[service.stack].is_compose
        keys |= {"network_mode": "host"} if is_compose else {"networks": ["host"]}
    if deploy := _deploy(service, memory_mb, has_volume="volumes" in keys):
        keys["deploy"] = deploy
    if service.mode == "scheduled job":
        keys["x-cloudlet-schedule"] = _SCHEDULE
    if service.depends_on:
        keys["depends_on"] = [site.services[service.depends_on].key]
    return keys


def _deploy(service: Service, memory_mb: int, *, has_volume: bool) -> dict[str, Any]:
    keys: dict[str, Any] = {}
    if service.memory_percent:
        memory = f"{memory_mb * service.memory_percent // 100 // service.replicas}M"
        keys["resources"] = {"reservations": {"memory": memory}}
    if service.mode in _SWARM_MODES:
        keys["mode"] = _SWARM_MODES[service.mode]
    if service.mode == "job":
        keys["restart_policy"] = {"condition": "on-failure", "max_attempts": 1}
    if service.replicas > 1:
        keys["replicas"] = service.replicas
        if has_volume:
            keys["labels"] = {"cloudlet.one-writer": "false"}
    return keys
