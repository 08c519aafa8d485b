"""Reads one service of a compose file."""

import ipaddress
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from components.project.plan_data import PLACEHOLDER
from components.project.program_terms import by_form

from . import secret_marks
from .identifiers import IMAGE_LABEL, NAMESPACE_LABEL, check_service_name
from .image_references import is_reference
from .keys.build import build
from .keys.capabilities import capabilities
from .keys.dependencies import Dependencies, depends_on, with_restarts
from .keys.deploy import deploy, duration, restart
from .keys.devices import with_devices
from .keys.environment import Read, environment
from .keys.files import references
from .keys.healthcheck import healthcheck
from .keys.labels import check_names, check_pages, check_places
from .keys.mounts import Volume, mounts
from .keys.networks import HOST_MODE, attachments, is_cut_off
from .keys.ports import closed_ports, ports, warn_if_many
from .keys.protections import check_namespaces, no_new_privileges
from .keys.schedules import as_job, schedule_node
from .keys.supported_keys import SERVICE_IGNORED, SERVICE_KEYS, SERVICE_LOSSES, service_refusals
from .merge import merged
from .model import (
    Attachment,
    Build,
    Content,
    Logging,
    Network,
    Port,
    RestartPolicy,
    Service,
    Ulimit,
)
from .node import Fields, YamlNode
from .report import use_compose
from .spelling import misspelt
from .units import SECOND
from .words import split_words

_LARGEST_LIMIT = 2**63 - 1
_DEFAULT_GRACE = 10 * SECOND
_CURLY_QUOTES = "\u2018\u2019\u201c\u201d\u201e"
# Docker's built-in log drivers; a phone may have others as plugins.
_LOG_DRIVERS = (
    *("awslogs", "fluentd", "gcplogs", "gelf", "journald", "json-file", "local", "none"),
    *("splunk", "syslog"),
)


@dataclass(frozen=True, kw_only=True)
class FileContext:
    """The parts of a compose file to which a service may refer, such as networks and volumes."""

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
    """Parses a service, with the defaults of ``docker stack deploy``. ``nodes`` has its entry in
    each file that defines it, and is never empty."""
    node = nodes[0]
    check_service_name(node, name, around.stack)
    layers = _layers(nodes)
    fields = Fields(merged(layers))
    _warn_of_lost_keys(nodes)
    for written in nodes:
        check_namespaces(written)

    built = _build(fields, around)
    image = _image(nodes, fields, f"{around.stack}-{name}" if built else "")
    deploy_node = fields.get("deploy", node.at("deploy", None))
    deployed = deploy(deploy_node)
    networking = _networking(node, name, layers, fields, around)
    _check_endpoint_mode(deployed.endpoint_mode, networking.published_ports, fields)
    mounted = mounts([layer.get("volumes") for layer in layers], around.volumes)

    if "labels" in fields:
        check_places(fields["labels"], deployed.labels)
    if deployed.labels:
        on_service = deploy_node.entries()["labels"]
        check_names(on_service, mounted, around.stack)
        check_pages(on_service, (*networking.declared_ports, *networking.closed_ports))
    stack_label = {NAMESPACE_LABEL: around.stack}

    added, dropped = capabilities(fields)
    schedule = schedule_node(nodes)
    needed = fields.read(
        "depends_on", lambda needs: depends_on(needs, around.services), Dependencies()
    )
    needed = with_restarts(needed, nodes)
    command = fields.read("command", _command, ())
    variables = environment(layers, around.variables, around.read)

    parsed = Service(
        name=name,
        image=image,
        build=built,
        entrypoint=_entrypoint(fields["entrypoint"], command) if "entrypoint" in fields else (),
        command=command,
        environment={key: value for key, (value, _) in variables.items()},
        labels=dict(deployed.labels) | stack_label | {IMAGE_LABEL: image},
        container_labels=fields.string_map("labels") | stack_label,
        hostname=fields.read("hostname", YamlNode.text, None),
        user=fields.read("user", YamlNode.text, None),
        group_add=fields.read(
            "group_add", lambda groups: tuple(map(YamlNode.scalar, groups.items())), ()
        ),
        working_dir=fields.read("working_dir", YamlNode.text, None),
        stop_signal=fields.read("stop_signal", YamlNode.text, None),
        stop_grace_period=fields.read("stop_grace_period", duration, _DEFAULT_GRACE),
        init=fields.read("init", YamlNode.boolean, None),
        read_only=fields.read("read_only", YamlNode.boolean, False),
        no_new_privileges=fields.read("security_opt", no_new_privileges, False),
        cap_add=added,
        cap_drop=dropped,
        sysctls=fields.string_map("sysctls"),
        dns=fields.read("dns", _addresses, ()),
        dns_search=fields.read("dns_search", YamlNode.text_or_texts, ()),
        dns_options=fields.read("dns_opt", YamlNode.text_or_texts, ()),
        extra_hosts=fields.read("extra_hosts", _extra_hosts, ()),
        isolation=fields.read("isolation", YamlNode.text, None),
        healthcheck=fields.read("healthcheck", healthcheck, None),
        mounts=mounted,
        attachments=networking.attachments,
        ports=networking.published_ports,
        host_ports=networking.host_ports,
        closed_ports=networking.closed_ports,
        has_no_network=networking.has_no_network,
        secrets=references([layer.get("secrets") for layer in layers], "secret", around.secrets),
        configs=references([layer.get("configs") for layer in layers], "config", around.configs),
        mode=deployed.mode,
        replicas=deployed.replicas,
        update=deployed.update,
        has_written_order=deployed.has_written_order,
        rollback=deployed.rollback,
        restart=_restart(fields, deploy_node, deployed.restart),
        resources=deployed.resources,
        placement=deployed.placement,
        endpoint_mode=deployed.endpoint_mode,
        logging=fields.read("logging", _logging, None),
        depends_on=needed.inside,
        depends_on_done=needed.done,
        depends_on_started=needed.started,
        depends_on_restart=needed.restart,
        depends_on_outside=needed.outside,
        ulimits=fields.read("ulimits", _ulimits, ()),
        tty=fields.read("tty", YamlNode.boolean, False),
        stdin_open=fields.read("stdin_open", YamlNode.boolean, False),
        oom_score_adj=fields.read("oom_score_adj", _oom_score, 0),
        secret_marks=secret_marks.of_service(fields, variables),
    )
    parsed = with_devices(parsed, fields, nodes)
    return as_job(parsed, schedule) if schedule else parsed


def _layers(nodes: Sequence[YamlNode]) -> list[Fields]:
    """Returns the service's keys in each of its files, and reports those that are not allowed."""
    known = {*SERVICE_KEYS, "group_add"} if nodes[0].report.compose else SERVICE_KEYS
    return [
        node.fields(
            known,
            refused=service_refusals(),
            ignored=SERVICE_IGNORED,
            optional={"dns", "dns_search", "restart"},
        )
        for node in nodes
    ]


def _restart(fields: Fields, deploy_node: YamlNode, policy: RestartPolicy | None) -> RestartPolicy:
    """Returns ``policy``, which is ``deploy.restart_policy``, or else the one of ``restart``."""
    short = fields.read("restart", restart, None) or RestartPolicy()
    if policy is None:
        return short
    condition = deploy_node.entries()["restart_policy"].entries().get("condition")
    # Swarm's default condition would repeat a task that must run once.
    if short.condition == "none" and not (condition and condition.value):
        return replace(policy, condition="none")
    return policy


def _warn_of_lost_keys(nodes: Sequence[YamlNode]) -> None:
    for node in nodes:
        for key, entry in node.entries().items():
            if key in SERVICE_LOSSES and entry.value:
                entry.warn(f"is ignored, so {SERVICE_LOSSES[key]}; {use_compose()}")


@dataclass(frozen=True, kw_only=True)
class _Networking:
    attachments: tuple[Attachment, ...]
    declared_ports: tuple[Port, ...]
    published_ports: tuple[Port, ...]
    host_ports: tuple[Port, ...] | None
    closed_ports: tuple[Port, ...]
    has_no_network: bool


def _networking(
    node: YamlNode, name: str, layers: Sequence[Fields], fields: Fields, around: FileContext
) -> _Networking:
    attached = attachments(fields.get("networks"), name, around.networks)
    is_on_host = any(around.networks[attachment.network].name == "host" for attachment in attached)
    lists = [layer.get("ports") for layer in layers]
    declared = ports(lists)
    on_loopback = tuple(port for port, _ in closed_ports(lists))
    is_internal = is_cut_off(attached, around.networks)
    if not is_on_host:
        warn_if_many(declared, node)
    # Compose publishes nothing with `network_mode: host`.
    has_host_mode = is_on_host and attached[0].network == HOST_MODE
    has_mode = "networks" in fields and fields["networks"].path.endswith(".network_mode")
    return _Networking(
        attachments=attached,
        declared_ports=declared,
        published_ports=() if has_host_mode or is_internal else declared,
        host_ports=declared if is_on_host and "ports" in fields else None,
        closed_ports=(*declared, *on_loopback) if is_internal else on_loopback,
        has_no_network=has_mode and not is_on_host,
    )


def _check_endpoint_mode(mode: str | None, published: Sequence[Port], fields: Fields) -> None:
    if mode == "dnsrr" and any(port.mode == "ingress" for port in published):
        fields["ports"].problem(
            "Swarm cannot publish ports through its mesh with endpoint_mode dnsrr; write mode: "
            "host for each port, or endpoint_mode: vip"
        )


def _build(fields: Mapping[str, YamlNode], around: FileContext) -> Build | None:
    if "build" not in fields:
        return None
    if around.builds:
        return build(fields["build"], around.variables, around.secrets)
    add_registry = by_form(
        lab="write `cloudlet:registry: {phone: phone-1}` into the lab's file",
        program="pass registry= to the Stack",
        of="Stack",
    )
    # Without the build, the phones would pull the name under `image`, which anybody may own.
    instead = "remove this key" if "image" in fields else "write image: with its name here"
    fields["build"].problem(
        f"the phones need a registry from which they pull the image; {add_registry}, or push "
        f"the image yourself and {instead}"
    )
    return None


def _image(nodes: Sequence[YamlNode], fields: Mapping[str, YamlNode], of_build: str) -> str:
    """Returns the service's image reference. ``of_build`` is the default name of a built image."""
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
    if "build" not in fields:
        nodes[0].report.problem(nodes[0].path, "has no image; write image: with its name")
    return ""


def _oom_score(node: YamlNode) -> int:
    return node.integer(minimum=-1000, maximum=1000)


def _entrypoint(node: YamlNode, command: tuple[str, ...]) -> tuple[str, ...]:
    if words := _command(node):
        return words
    if command:
        # Swarm drops an empty list, but Docker reads one empty word as "no entrypoint".
        return ("",)
    node.warn(
        "the image's entrypoint still runs, because Swarm can clear it only together with the "
        "image's command; write command: with the program to run"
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


def _addresses(node: YamlNode) -> tuple[str, ...]:
    items = [node] if node.is_text else node.written_items()
    for item in items:
        try:
            ipaddress.ip_address(item.text())
        except ValueError:
            item.problem(f"{item.shown} is not an IP address; write one such as 192.168.8.1")
    return tuple(item.text() for item in items)


def _extra_hosts(node: YamlNode) -> tuple[tuple[str, str], ...]:
    hosts: list[tuple[str, str]] = []
    if not node.is_list:
        for host, entry in sorted(node.entries().items()):
            hosts.append((host, _host_address(entry, entry.text())))
        return tuple(hosts)
    for item in node.written_items():
        if item.is_mapping:
            item.problem("must be text, not a mapping; write name=192.168.8.1, without a space")
            continue
        text = item.text()
        host, separator, address = text.partition("=" if "=" in text else ":")
        if not separator or not host or not address:
            item.problem(f"{item.shown} is not a host with an address; write name=192.168.8.1")
            continue
        addresses = address.split(",") if node.report.compose else [address]
        hosts += [(host, _host_address(item, one)) for one in addresses]
    return tuple(hosts)


def _host_address(node: YamlNode, written: str) -> str:
    """Returns an extra host's address without brackets. Reports an invalid one at ``node``."""
    address = written[1:-1] if written.startswith("[") and written.endswith("]") else written
    # Swarm splits "ADDRESS NAME" at blanks, and skips a line that has only a name.
    words = address.split()
    if words and words[0] != "host-gateway" and PLACEHOLDER not in address:
        try:
            ipaddress.ip_address(words[0])
        except ValueError:
            node.problem(
                f"{node.shown} gives the host no valid IP address; write the name first, "
                "then an address such as 192.168.8.1, or host-gateway"
            )
    return address


def _ulimits(node: YamlNode) -> tuple[Ulimit, ...]:
    ulimits: list[Ulimit] = []
    for name, entry in sorted(node.entries().items()):
        if not entry.is_mapping:
            both = entry.integer(minimum=-1, maximum=_LARGEST_LIMIT)
            ulimits.append(Ulimit(name=name, soft=both, hard=both))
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
        ulimits.append(Ulimit(name=name, soft=soft, hard=hard))
    return tuple(ulimits)


def _logging(node: YamlNode) -> Logging:
    fields = node.fields({"driver", "options"}, optional={"driver"})
    driver = fields.read("driver", YamlNode.text, "")
    if driver not in _LOG_DRIVERS and (near := misspelt(driver, _LOG_DRIVERS)):
        node.report.warn(fields["driver"].path, f"Docker has no such driver; did you mean {near}?")
    return Logging(driver=driver, options=fields.string_map("options"))
