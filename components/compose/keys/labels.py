"""Reads a service's ``cloudlet.*`` labels, and warns of those that would have no effect."""

from collections.abc import Container, Iterable, Mapping, Sequence

from components.compose.identifiers import (
    ACCEPT_LABEL,
    BACKUP_LABEL,
    EARLY_NAME_LABEL,
    LEAVES_VOLUME_LABEL,
    ONE_TASK_LABEL,
    ONE_WRITER_LABEL,
    PAGE_LABEL,
    RESTART_UNHEALTHY_LABEL,
)
from components.compose.model import Mount, Port, Service
from components.compose.node import YamlNode, one_of
from components.compose.spelling import TYPING_MISTAKE, nearest
from components.project.program_terms import setting_name

# The prefix of all labels that cloudlet reads or sets.
_PREFIX = "cloudlet."
_SWITCHES = (
    EARLY_NAME_LABEL,
    ONE_TASK_LABEL,
    ONE_WRITER_LABEL,
    LEAVES_VOLUME_LABEL,
    RESTART_UNHEALTHY_LABEL,
)
_FORMS = (f"{PAGE_LABEL}PORT", f"{BACKUP_LABEL}VOLUME", ACCEPT_LABEL, *_SWITCHES)
# Settings of a hostname, which other proxies read from labels.
_OF_HOSTNAME = ("login", "keepPort", "public", "sticky")
# drain_phones.sh accepts the same spellings of true.
_SPELLINGS = {
    **dict.fromkeys(("true", "yes", "on", "1"), True),
    **dict.fromkeys(("false", "no", "off", "0"), False),
}


def is_on(labels: Mapping[str, str], switch: str, *, default: bool = False) -> bool:
    """Returns the boolean label ``switch``, or ``default`` if it is missing or not a boolean."""
    return _SPELLINGS.get(labels.get(switch, "").lower(), default)


def closed_pages(service: Service) -> dict[str, Port]:
    """Returns the labels ``cloudlet.page.PORT`` whose port stays closed, each with that port."""
    return {
        label: port
        for port in service.closed_ports
        if port.protocol == "tcp" and (label := f"{PAGE_LABEL}{port.published}") in service.labels
    }


def check_places(on_containers: YamlNode, on_service: Container[str]) -> None:
    """Warns of each ``cloudlet.*`` label that is under ``labels``, but not ``deploy.labels``."""
    for name, node in on_containers.pairs().items():
        if name.startswith(_PREFIX) and name not in on_service:
            node.warn("cloudlet reads this label only from the service; move it to deploy.labels")


def check_names(on_service: YamlNode, mounts: Iterable[Mount], stack: str) -> None:
    """Warns of misspelt ``cloudlet.*`` labels, and of backup labels for volumes that the service
    does not mount."""
    volumes = [mount.source for mount in mounts if mount.type == "volume" and mount.source]
    known = [BACKUP_LABEL + volume.removeprefix(f"{stack}_") for volume in volumes]
    known += [BACKUP_LABEL + volume for volume in volumes]
    for name, node in on_service.pairs().items():
        about = name.removeprefix(_PREFIX).partition(".")[2]
        possible = (*known, PAGE_LABEL + (about or "PORT"), ACCEPT_LABEL, *_SWITCHES)
        if name in _SWITCHES and (node.value is None or node.scalar().lower() not in _SPELLINGS):
            node.warn("cloudlet ignores this value; write yes or no, in a list without quotes")
        if not name.startswith(_PREFIX) or name in possible:
            continue
        if name.startswith(BACKUP_LABEL):
            near = nearest(about, (label.removeprefix(BACKUP_LABEL) for label in known))
            hint = f"did you mean {BACKUP_LABEL}{near}?" if near else "write one of its volumes"
            node.warn(f"the service has no volume {about}; {hint}")
            continue
        if setting := nearest(name.removeprefix(_PREFIX), _OF_HOSTNAME, alike=TYPING_MISTAKE):
            hint = f"write {setting} at the hostname, under {setting_name('cloudlet:names')}"
            node.warn(f"cloudlet reads no such label; {hint}")
            continue
        near = nearest(
            name.removeprefix(_PREFIX), (label.removeprefix(_PREFIX) for label in possible)
        )
        hint = f"did you mean {_PREFIX}{near}?" if near else f"write {one_of(_FORMS)}"
        node.warn(f"cloudlet reads no such label; {hint}")


def check_pages(on_service: YamlNode, ports: Sequence[Port]) -> None:
    """Warns if a label ``cloudlet.page.PORT`` declares a web UI on a port that ``ports`` lacks."""
    published = dict.fromkeys(str(port.published) for port in ports if port.published)
    hint = one_of(f"{PAGE_LABEL}{port}" for port in published) if published else ""
    for name, node in on_service.pairs().items():
        port, colon, _ = name.removeprefix(PAGE_LABEL).partition(":")
        if not name.startswith(PAGE_LABEL) or (port in published and not colon):
            continue
        what = f"the service publishes no port {port}; "
        if colon:
            what = "has no title; in a list, write = after the port"
        elif hint:
            what += f"write {hint}"
        else:
            what += "write this port under ports"
        node.warn(what)
