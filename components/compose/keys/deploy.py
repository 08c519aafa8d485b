"""Reads a service's ``deploy``: how many tasks, where, and how Swarm replaces them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from components.compose.model import Mode, Placement, Resources, RestartPolicy, UpdatePolicy
from components.compose.node import Fields, YamlNode
from components.compose.units import MILLISECOND, parse_cpus, parse_duration, parse_size

from .supported_keys import NO_GPU

type EndpointMode = Literal["vip", "dnsrr"]
_ENDPOINT_MODES: tuple[EndpointMode, ...] = ("vip", "dnsrr")
_MODES: tuple[Mode, ...] = ("replicated", "global", "replicated-job", "global-job")
_POLICY = {"parallelism", "delay", "failure_action", "monitor", "max_failure_ratio", "order"}
_SMALLEST_CPUS = MILLISECOND  # Swarm refuses less than a thousandth of a CPU …
_SMALLEST_MEGABYTES = 4  # … and less than 4 MiB of memory.
_SMALLEST_LIMIT_MEGABYTES = 6  # Swarm accepts less, but Docker then starts no container.


@dataclass(frozen=True, kw_only=True)
class Deploy:
    """A service's ``deploy``. Without a ``restart_policy``, ``restart`` is ``None``."""

    mode: Mode
    replicas: int
    labels: Mapping[str, str]
    update: UpdatePolicy
    has_written_order: bool
    rollback: UpdatePolicy
    restart: RestartPolicy | None
    resources: Resources
    placement: Placement
    endpoint_mode: EndpointMode | None


def deploy(node: YamlNode) -> Deploy:
    """Parses a service's ``deploy`` section, and fills in Swarm's defaults."""
    fields = node.fields(
        {
            "endpoint_mode",
            "labels",
            "mode",
            "placement",
            "replicas",
            "resources",
            "restart_policy",
            "rollback_config",
            "update_config",
        },
        optional={"endpoint_mode", "mode"},
    )
    mode: Mode = fields.choice("mode", _MODES, "replicated")
    if mode in ("global", "global-job") and "replicas" in fields:
        fields["replicas"].problem(
            "a global service runs once on every node; remove this key, or write mode: "
            f"{mode.replace('global', 'replicated')}"
        )
    if mode.endswith("-job") and "update_config" in fields:
        fields["update_config"].problem("Swarm does not update jobs step by step; remove this key")
    update = _policy_fields(fields.get("update_config"))
    rollback = _policy_fields(fields.get("rollback_config"))
    return Deploy(
        mode=mode,
        replicas=fields.read("replicas", YamlNode.integer, 1),
        labels=fields.string_map("labels"),
        update=_policy(update, "pause", "continue", "rollback"),
        has_written_order="order" in update,
        rollback=_policy(rollback, "pause", "continue"),
        restart=fields.read("restart_policy", _restart_policy, None),
        resources=fields.read("resources", _resources, Resources()),
        placement=fields.read("placement", _placement, Placement()),
        endpoint_mode=fields.choice("endpoint_mode", _ENDPOINT_MODES, None),
    )


def duration(node: YamlNode) -> int:
    """Parses a duration such as ``30s`` into nanoseconds. Docker refuses a plain number."""
    if not node.is_text:
        node.problem(f"{node.shown} is not a duration; write a number with a unit, such as 30s")
        return 0
    return node.parsed(lambda text: parse_duration(text, days=node.report.compose))


def restart(node: YamlNode) -> RestartPolicy | None:
    """Parses a service's ``restart``; ``None`` if it is invalid."""
    condition, _, attempts = ("no" if node.value is False else node.text()).partition(":")
    count = int(attempts) if attempts.isascii() and attempts.isdigit() and len(attempts) < 9 else 0
    if attempts and not count:
        condition = ""
    if condition in ("always", "unless-stopped") and not attempts:
        return RestartPolicy()
    if condition == "on-failure":
        return RestartPolicy(condition="on-failure", max_attempts=count)
    if condition == "no" and not attempts:
        return RestartPolicy(condition="none")
    node.problem(
        f'{node.shown} is unknown; write always, on-failure, on-failure:3, unless-stopped or "no"'
    )
    return None


def _policy_fields(node: YamlNode | None) -> Fields:
    return node.fields(_POLICY, optional={"failure_action"}) if node else Fields()


def _policy(fields: Fields, *actions: str) -> UpdatePolicy:
    default = UpdatePolicy()
    delay = fields.read("delay", duration, None)
    order = fields.get("order")
    return UpdatePolicy(
        parallelism=fields.read("parallelism", YamlNode.integer, default.parallelism),
        delay=delay or default.delay,
        no_delay=delay == 0,
        failure_action=fields.choice("failure_action", actions, default.failure_action),
        # Swarm treats 0 as unset, and then monitors for its default of 5 s.
        monitor=fields.read("monitor", duration, 0) or default.monitor,
        max_failure_ratio=fields.read(
            "max_failure_ratio", YamlNode.ratio, default.max_failure_ratio
        ),
        order=order.choice("stop-first", "start-first") if order else default.order,
    )


def _restart_policy(node: YamlNode) -> RestartPolicy:
    fields = node.fields({"condition", "delay", "max_attempts", "window"}, optional={"condition"})
    default = RestartPolicy()
    return RestartPolicy(
        condition=fields.choice("condition", ("any", "on-failure", "none"), default.condition),
        delay=fields.read("delay", duration, default.delay),
        max_attempts=fields.read("max_attempts", YamlNode.integer, 0),
        window=fields.read("window", duration, 0),
    )


def _resources(node: YamlNode) -> Resources:
    sides = node.fields({"limits", "reservations"})
    limits = reserved = Fields()
    if side := sides.get("limits"):
        limits = side.fields({"cpus", "memory", "pids"}, optional={"cpus"})
    if side := sides.get("reservations"):
        known = {"cpus", "memory", "generic_resources"}
        reserved = side.fields(known, refused={"devices": NO_GPU}, optional={"cpus"})
    return Resources(
        limit_nano_cpus=limits.read("cpus", _cpus, None),
        limit_memory=limits.read(
            "memory", lambda limit: _memory(limit, _SMALLEST_LIMIT_MEGABYTES), None
        ),
        limit_pids=limits.read("pids", YamlNode.integer, 0),
        reserve_nano_cpus=reserved.read("cpus", _cpus, None),
        reserve_memory=reserved.read("memory", _memory, None),
        reserve_generic=reserved.read("generic_resources", _generic, ()),
    )


def _cpus(node: YamlNode) -> int:
    nano = node.parsed(parse_cpus)
    if 0 < nano < _SMALLEST_CPUS:
        node.problem(f'{node.shown} is too small for Swarm; write at least "0.001"')
    return nano


def _memory(node: YamlNode, megabytes: int = _SMALLEST_MEGABYTES) -> int:
    size = node.parsed(parse_size)
    if 0 < size < megabytes * 1024**2:
        unit = " (a number without a unit means bytes)" if str(node.value).isdigit() else ""
        node.problem(f"{node.shown} is too small for Swarm; write at least {megabytes}M{unit}")
    return size


def _generic(node: YamlNode) -> tuple[str, ...]:
    resources: list[str] = []
    for item in node.items():
        spec = item.fields({"discrete_resource_spec"}).get("discrete_resource_spec")
        fields = spec.fields({"kind", "value"}) if spec else Fields()
        if "kind" not in fields or "value" not in fields:
            item.problem("must be discrete_resource_spec with kind and value")
            continue
        resources.append(f"{fields['kind'].name()}={fields['value'].integer()}")
    return tuple(resources)


def _placement(node: YamlNode) -> Placement:
    fields = node.fields({"constraints", "preferences", "max_replicas_per_node"})
    constraints: list[str] = []
    for item in fields.read("constraints", YamlNode.items, ()):
        text = item.text()
        operators = [operator for operator in ("==", "!=") if operator in text]
        if not operators or not all(part.strip() for part in text.split(operators[0], 1)):
            item.problem(
                f"{item.shown} is not a constraint; write node.role == manager or the like"
            )
        constraints.append(text)
    spread: list[str] = []
    for item in fields.read("preferences", YamlNode.items, ()):
        by = item.fields({"spread"}).get("spread")
        if by is not None:
            spread.append(by.name())
        elif item.is_mapping:
            item.problem("must be spread: and a node's property, such as node.labels.shelf")
    return Placement(
        constraints=tuple(constraints),
        spread=tuple(spread),
        max_replicas_per_node=fields.read("max_replicas_per_node", YamlNode.integer, 0),
    )
