"""Reads one service of a compose file."""

import ipaddress
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from .build import build
from .dependencies import Dependencies, depends_on
from .deploy import deploy, duration, restart
from .environment import Read, environment
from .files import references
from .healthcheck import healthcheck
from .identifiers import IMAGE_LABEL, NAMESPACE_LABEL, check_service_name
from .image_references import is_reference
from .keys import SERVICE_IGNORED, SERVICE_KEYS, SERVICE_LOSSES, SERVICE_REFUSED
from .labels import check_names, check_pages, check_places
from .merge import merged
from .model import Build, Content, Logging, Network, RestartPolicy, Service, Ulimit
from .mounts import Volume, mounts
from .networks import attachments
from .node import YamlNode
from .ports import ports
from .report import USE_COMPOSE
from .spelling import misspelt
from .units import SECOND
from .words import split_words

_LARGEST_LIMIT = 2**63 - 1
_DEFAULT_GRACE = 10 * SECOND
_CURLY_QUOTES = "\u2018\u2019\u201c\u201d\u201e"
# Those of Docker itself; a phone may have others as plugins.
_LOG_DRIVERS = (
    *("awslogs", "fluentd", "gcplogs", "gelf", "journald", "json-file", "local", "none"),
    *("splunk", "syslog"),
)
_NO_DEVICES = (
    "is ignored, because Swarm cannot give a device to a container; connect a Zigbee or Z-Wave "
    "stick over the network instead"
)


@dataclass(frozen=True, kw_only=True)
class FileContext:
    """The parts of the file to which a service may refer."""

    stack: str
    services: frozenset[str]
    networks: Mapping[str, Network]
    volumes: Mapping[str, Volume]
    secrets: Mapping[str, Content]
    configs: Mapping[str, Content]
    builds: bool
    variables: Mapping[str, str]
    read: Read


def service(nodes: Sequence[YamlNode], name: str, around: FileContext) -> Service:
    """The service, with all defaults of ``docker stack deploy``.

    ``nodes`` are its entries, in the order of the files. There is at least one.
    """
    node = nodes[0]
    check_service_name(node, name, around.stack)
    layers = [
        each.fields(
            {*SERVICE_KEYS, "group_add"} if node.report.compose else SERVICE_KEYS,
            refused=SERVICE_REFUSED,
            ignored=SERVICE_IGNORED,
            optional={"dns", "dns_search", "restart"},
        )
        for each in nodes
    ]
    fields = merged(layers)
    if "devices" in fields:
        node.report.warn(fields["devices"].path, _NO_DEVICES)
    for each in nodes:
        for key, lost in each.entries().items():
            if key in SERVICE_LOSSES and lost.value:
                lost.report.warn(lost.path, f"is ignored, so {SERVICE_LOSSES[key]}; {USE_COMPOSE}")
    made = _build(layers, fields, around)
    image = _image(nodes, fields, f"{around.stack}-{name}" if made else "")
    deploy_node = fields.get("deploy", node.at("deploy", None))
    deployed = deploy(deploy_node)
    published = ports([layer.get("ports") for layer in layers])
    if deployed.endpoint_mode == "dnsrr" and any(port.mode == "ingress" for port in published):
        fields["ports"].problem(
            "Swarm cannot publish ports through its mesh with endpoint_mode dnsrr; write mode: "
            "host for each port, or endpoint_mode: vip"
        )
    mounted = mounts([layer.get("volumes") for layer in layers], around.volumes)
    if "labels" in fields:
        check_places(fields["labels"], deployed.labels)
    if deployed.labels:
        on_service = deploy_node.entries()["labels"]
        check_names(on_service, mounted, around.stack)
        check_pages(on_service, published)
    own = {NAMESPACE_LABEL: around.stack}
    text = _Texts(fields)
    added, dropped = _capabilities(text.many("cap_add"), text.many("cap_drop"))
    legacy_restart = restart(fields["restart"]) if "restart" in fields else None
    needed = (
        depends_on(fields["depends_on"], around.services)
        if "depends_on" in fields
        else Dependencies()
    )
    command = _command(fields["command"]) if "command" in fields else ()
    return Service(
        name=name,
        image=image,
        build=made,
        entrypoint=_entrypoint(fields["entrypoint"], command) if "entrypoint" in fields else (),
        command=command,
        environment=environment(layers, around.variables, around.read),
        labels=dict(deployed.labels) | own | {IMAGE_LABEL: image},
        container_labels=text.mapping("labels") | own,
        hostname=text.one("hostname"),
        user=text.one("user"),
        group_add=tuple(item.scalar() for item in fields["group_add"].items())
        if "group_add" in fields
        else (),
        working_dir=text.one("working_dir"),
        stop_signal=text.one("stop_signal"),
        stop_grace_period=duration(fields["stop_grace_period"])
        if "stop_grace_period" in fields
        else _DEFAULT_GRACE,
        init=fields["init"].boolean() if "init" in fields else None,
        read_only=text.flag("read_only"),
        cap_add=added,
        cap_drop=dropped,
        sysctls=text.mapping("sysctls"),
        dns=_addresses(fields["dns"]) if "dns" in fields else (),
        dns_search=text.one_or_many("dns_search"),
        dns_options=text.one_or_many("dns_opt"),
        extra_hosts=_extra_hosts(fields["extra_hosts"]) if "extra_hosts" in fields else (),
        isolation=text.one("isolation"),
        healthcheck=healthcheck(fields["healthcheck"]) if "healthcheck" in fields else None,
        mounts=mounted,
        attachments=attachments(fields.get("networks"), name, around.networks),
        ports=published,
        secrets=references([layer.get("secrets") for layer in layers], "secret", around.secrets),
        configs=references([layer.get("configs") for layer in layers], "config", around.configs),
        mode=deployed.mode,
        replicas=deployed.replicas,
        update=deployed.update,
        rollback=deployed.rollback,
        restart=deployed.restart or legacy_restart or RestartPolicy(),
        resources=deployed.resources,
        placement=deployed.placement,
        endpoint_mode=deployed.endpoint_mode,
        logging=_logging(fields["logging"]) if "logging" in fields else None,
        depends_on=needed.inside,
        depends_on_done=needed.done,
        depends_on_started=needed.started,
        depends_on_outside=needed.outside,
        ulimits=_ulimits(fields["ulimits"]) if "ulimits" in fields else (),
        tty=text.flag("tty"),
        stdin_open=text.flag("stdin_open"),
        oom_score_adj=fields["oom_score_adj"].integer(minimum=-1000, maximum=1000)
        if "oom_score_adj" in fields
        else 0,
    )


class _Texts:
    """Short names for reading a service's plain values."""

    def __init__(self, fields: Mapping[str, YamlNode]) -> None:
        self._fields = fields

    def one(self, key: str) -> str | None:
        return self._fields[key].text() if key in self._fields else None

    def flag(self, key: str) -> bool:
        return key in self._fields and self._fields[key].boolean()

    def many(self, key: str) -> tuple[str, ...]:
        return self._fields[key].texts() if key in self._fields else ()

    def one_or_many(self, key: str) -> tuple[str, ...]:
        return self._fields[key].text_or_texts() if key in self._fields else ()

    def mapping(self, key: str) -> dict[str, str]:
        return self._fields[key].string_map() if key in self._fields else {}


def _build(
    layers: Sequence[Mapping[str, YamlNode]], fields: Mapping[str, YamlNode], around: FileContext
) -> Build | None:
    if "build" in fields and around.builds:
        return build(fields["build"], around.variables, around.secrets)
    for layer in layers:
        # docker stack deploy does not use it either.
        if "build" in layer and "image" in fields:
            layer["build"].report.ignore(layer["build"].path)
    return None


def _image(nodes: Sequence[YamlNode], fields: Mapping[str, YamlNode], of_build: str) -> str:
    """The image's name. ``of_build`` is the name for a built image that has no other."""
    if "image" in fields:
        image = fields["image"].name()
        if image.strip() and not is_reference(image):
            how = "write name, name:tag or name@sha256:…"
            if any(letter.isspace() for letter in image):
                how = "remove the spaces"
            elif is_reference(image.strip(_CURLY_QUOTES)):
                how = "write plain quotes or none"
            elif is_reference(image.lower()):
                how = "write it in lower-case letters"
            fields["image"].problem(f"{fields['image'].shown} is not an image; {how}")
        return image
    if of_build:
        return of_build
    if "build" in fields:
        fields["build"].problem(
            "the phones need a registry from which they pull the image; write `cloudlet:registry: "
            "{phone: phone-1}` into the lab's file, or push the image yourself and write image: "
            "with its name here"
        )
    else:
        nodes[0].report.problem(nodes[0].path, "has no image; write image: with its name")
    return ""


def _entrypoint(node: YamlNode, command: tuple[str, ...]) -> tuple[str, ...]:
    if words := _command(node):
        return words
    if command:
        # Swarm drops an empty list, but Docker reads one empty word as "no entrypoint".
        return ("",)
    node.report.warn(
        node.path,
        "the image's entrypoint still runs, because Swarm can clear it only together with the "
        "image's command; write command: with the program to run",
    )
    return ()


def _command(node: YamlNode) -> tuple[str, ...]:
    if not node.is_text:
        return node.texts()
    try:
        return split_words(node.text())
    except ValueError as error:
        node.problem(f"has {error}")
        return ()


def _capabilities(
    add: tuple[str, ...], drop: tuple[str, ...]
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """The capabilities as the Docker CLI writes them: with prefix, sorted, and never both added and
    dropped."""
    added = {_capability(name) for name in add}
    dropped = {_capability(name) for name in drop}
    if "ALL" in added:
        added = {"ALL"}
    if "ALL" in dropped:
        dropped = {"ALL"}
    return tuple(sorted(added)), tuple(sorted(dropped - added))


def _capability(name: str) -> str:
    upper = name.strip().upper()
    return upper if upper == "ALL" or upper.startswith("CAP_") else f"CAP_{upper}"


def _addresses(node: YamlNode) -> tuple[str, ...]:
    items = [node] if node.is_text else node.written_items()
    for item in items:
        try:
            ipaddress.ip_address(item.text())
        except ValueError:
            item.problem(f"{item.shown} is not an IP address; write one such as 192.168.8.1")
    return tuple(item.text() for item in items)


def _extra_hosts(node: YamlNode) -> tuple[tuple[str, str], ...]:
    found: list[tuple[str, str]] = []
    if not node.is_list:
        for host, entry in sorted(node.entries().items()):
            found.append((host, _without_brackets(entry.text())))
        return tuple(found)
    for item in node.written_items():
        text = item.text()
        host, separator, address = text.partition("=" if "=" in text else ":")
        if not separator or not host or not address:
            item.problem(f"{item.shown} is not a host with an address; write name=192.168.8.1")
            continue
        found.append((host, _without_brackets(address)))
    return tuple(found)


def _without_brackets(address: str) -> str:
    return address[1:-1] if address.startswith("[") and address.endswith("]") else address


def _ulimits(node: YamlNode) -> tuple[Ulimit, ...]:
    found: list[Ulimit] = []
    for name, entry in sorted(node.entries().items()):
        if not entry.is_mapping:
            both = entry.integer(minimum=-1, maximum=_LARGEST_LIMIT)
            found.append(Ulimit(name=name, soft=both, hard=both))
            continue
        sides = entry.fields({"soft", "hard"})
        if len(sides) < 2:
            entry.problem("must have both soft and hard, or be one number")
            continue
        soft, hard = (
            sides[side].integer(minimum=-1, maximum=_LARGEST_LIMIT) for side in ("soft", "hard")
        )
        if hard != -1 and not 0 <= soft <= hard:
            sides["soft"].problem(f"is more than hard; write at most {hard}")
        found.append(Ulimit(name=name, soft=soft, hard=hard))
    return tuple(found)


def _logging(node: YamlNode) -> Logging:
    fields = node.fields({"driver", "options"}, optional={"driver"})
    driver = fields["driver"].text() if "driver" in fields else ""
    if driver not in _LOG_DRIVERS and (near := misspelt(driver, _LOG_DRIVERS)):
        node.report.warn(fields["driver"].path, f"Docker has no such driver; did you mean {near}?")
    return Logging(
        driver=driver,
        options=fields["options"].string_map() if "options" in fields else {},
    )
