"""The arguments of a rollout, and the inputs that Pulumi stores for them."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import pulumi

from components.compose import Service
from components.compose.model import ENDLESS
from components.compose.units import SECOND
from components.dynamic.props import PREVIEW
from components.handover.claims import Claims
from components.handover.service_plan import CLAIMS
from components.handover.services import HandoverProps
from components.remote.swarm_api import Access
from components.remote.swarm_objects import ServiceSpec
from components.services.readiness.health_checks import seconds_to_install_check
from components.services.readiness.ports import ServerPorts, server_ports
from components.services.specs import spec_secrets
from components.services.specs.spec_changes import KNOWN_SECRETS, Legend
from components.state.stacks import ServiceRecord
from components.storage.folders.last_deployment import IMAGE_VOLUMES

from .rollout_props import HANDOVER, LATE_TEXTS, TRIAL
from .start_first import may_start_first

# The inputs that reveal the numbers of a compose key, which may come from a secret.
_DERIVED_INPUTS = {
    "grace_seconds": "stop_grace_period",
    "start_seconds": "healthcheck",
    "check_start_period": "healthcheck",
    "ports": "ports",
    "udp_ports": "ports",
    "hostname_ports": "ports",
}


@dataclass(frozen=True, kw_only=True)
class RolloutArgs:
    """The arguments of :class:`Rollout`.

    ``service`` is the service's name in Swarm, and ``spec`` its spec for Docker's API.
    ``file_digest`` changes with the service's definition in the compose file. ``parts`` has a hash
    of each compose key (see :func:`fingerprints.spec_parts`). For a Swarm job, ``job`` is its mode
    and ``service_id`` is empty. ``replicas`` is ``None`` for a global service.

    ``grace_seconds`` is how long tasks may take to stop, and ``start_seconds`` how long they may
    take to become healthy. If ``rolls_back`` is true, a failed update is rolled back.
    ``until_done`` is true if another service waits for this service's tasks to finish successfully.
    ``login`` is the header ``X-Registry-Auth`` for the phones' pulls. Only the
    preview uses ``image_name`` (empty if it contains a secret or the image is built) and ``legend``
    (facts that the spec lacks, such as network names). ``known_secrets`` are hidden in old values
    and in the service's log.
    """

    service: str
    service_id: pulumi.Input[str]
    spec: ServiceSpec
    file_digest: pulumi.Input[str]
    parts: pulumi.Input[Mapping[str, str]]
    replicas: int | None
    grace_seconds: float
    start_seconds: float
    rolls_back: bool
    access: Access
    login: pulumi.Input[str] = ""
    until_done: bool = False
    may_end: bool = False
    may_start_first: bool = False
    """See ``services/specs/update_order.py``."""
    job: str = ""
    trial: pulumi.Input[dict[str, Any] | None] = None
    """See ``storage/updates/trial.py``."""
    backed_up: Sequence[str] = ()
    """For the plan: the volumes that are backed up before a new image of the stack starts."""
    is_sidecar: bool = False
    """Whether a new image of this service needs no such backup."""
    needs: Sequence[str] = ()
    """The services that this one depends on. Only a stack with such volumes restarts dependents."""
    storage: pulumi.Input[dict[str, Any]] | None = None
    """For the next plan; see ``storage/folders/last_deployment.py``."""
    image_volumes: pulumi.Input[dict[str, Any]] | None = None
    """Likewise, for a service under ``file:``."""
    ports: ServerPorts = field(default_factory=ServerPorts)
    subnets: Mapping[str, Sequence[str]] = frozendict()
    """The fixed subnets of the service's networks, by the network's name in Docker."""
    later_names: Sequence[str] = ()
    """What the service may need, but gets only after its rollout; see
    ``services/readiness/startup_dependencies.py``."""
    check_start_period: float | None = None
    """How long the health check's program may be missing; ``None`` sets no limit."""
    restart_inputs: Mapping[str, Any] = frozendict()
    """See ``rollout_restarts.py``."""
    is_built: bool = False
    fill: Callable[[Any], Any] = lambda value: value
    """Replaces the placeholders of Outputs."""
    late_texts: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)
    """By its path, the stand-in for each text with an Output, which a preview may not know."""
    image_name: str = ""
    legend: Legend | None = None
    known_secrets: Collection[pulumi.Input[str]] = field(default=(), repr=False)
    claims: Claims = field(default_factory=Claims)
    handover: pulumi.Output[HandoverProps | None] | None = None
    predecessors: pulumi.Input[Mapping[str, str] | None] = None
    """For the next `up`; see ``handover/service_plan.py``."""
    moved: Callable[[type[ServiceRecord], str], pulumi.ResourceOptions | None] = (
        lambda _kind, _name: None
    )
    """Returns the alias of a resource, if a different stack had a service of this name."""

    @classmethod
    def of(cls, service: Service, /, **known: Any) -> RolloutArgs:
        check = service.healthcheck
        probes = 0
        if check and check.retries != ENDLESS:
            probes = (check.retries or 3) * ((check.interval or 0) + (check.timeout or 0))
        return cls(
            replicas=service.started_replicas if service.mode.startswith("replicated") else None,
            grace_seconds=service.stop_grace_period / SECOND,
            start_seconds=((check.start_period or 0) + probes) / SECOND if check else 0,
            # A different failure_action in the compose file is the user's choice.
            rolls_back=service.update.failure_action in (None, "rollback"),
            may_end=service.may_end,
            may_start_first=may_start_first(service),
            ports=server_ports(service),
            check_start_period=seconds_to_install_check(service),
            is_built=service.build is not None,
            job=service.mode if service.mode.endswith("job") else "",
            **known,
        )


def inputs_of(args: RolloutArgs) -> tuple[dict[str, Any], list[str]]:
    """Returns the rollout's inputs, and the names of those that are derived from a secret."""
    inputs = _required_inputs(args) | _optional_inputs(args) | {**args.restart_inputs}
    secret_inputs = [key for key in _derived_from_secrets(args) if key in inputs]
    for key in secret_inputs:
        inputs[key] = pulumi.Output.secret(inputs[key])
    return inputs, secret_inputs


def _required_inputs(args: RolloutArgs) -> dict[str, Any]:
    secret_paths = args.legend["secret_paths"] if args.legend else ()
    return {
        "service": args.service,
        "service_id": args.service_id,
        "spec": args.fill(spec_secrets.encrypted(args.spec, secret_paths, pulumi.Output.secret)),
        KNOWN_SECRETS: pulumi.Output.secret([*args.known_secrets]),
        "file_digest": args.file_digest,
        # A fast hash would let anybody with the state test guesses of a password.
        "parts": pulumi.Output.secret(args.parts),
        "replicas": -1 if args.replicas is None else args.replicas,
        "grace_seconds": args.grace_seconds,
        "start_seconds": args.start_seconds,
        "takes_back": args.rolls_back,
        "until_done": args.until_done,
        "docker_id": None,
        PREVIEW: pulumi.runtime.is_dry_run(),
        **args.access.to_inputs(),
    }


def _optional_inputs(args: RolloutArgs) -> dict[str, Any]:
    """Returns the inputs that are missing while unused, as in the states of earlier releases."""
    plain = {
        "job": args.job,
        "may_start_first": args.may_start_first,
        "backed_up": [] if args.is_sidecar else list(args.backed_up),
        "needs": list(args.needs) if args.backed_up else [],
        "ports": list(args.ports.tcp),
        "udp_ports": list(args.ports.udp),
        "hostname_ports": list(args.ports.of_hostnames),
        "subnets": {name: list(subnets) for name, subnets in args.subnets.items()},
        "later_names": list(args.later_names),
        "image_name": args.image_name,
        "legend": args.legend,
        "built": args.is_built,
        CLAIMS: args.claims.to_input(),
    }
    inputs: dict[str, Any] = {key: value for key, value in plain.items() if value}
    if args.login != "":
        inputs["login"] = pulumi.Output.secret(args.login)
    if args.may_end:
        inputs["may_end"] = "yes"
    if args.handover is not None:
        inputs[HANDOVER] = args.handover
    if args.trial is not None:
        inputs[TRIAL] = args.trial
    if args.storage is not None:
        inputs["storage"] = args.storage
    if args.image_volumes is not None:
        inputs[IMAGE_VOLUMES] = args.image_volumes
    if args.check_start_period is not None:
        inputs["check_start_period"] = args.check_start_period
    if args.late_texts:
        inputs[LATE_TEXTS] = pulumi.Output.secret(args.late_texts)
    return inputs


def _derived_from_secrets(args: RolloutArgs) -> list[str]:
    secret_keys = args.legend.get("secret_keys", ()) if args.legend else ()
    return [name for name, compose_key in _DERIVED_INPUTS.items() if compose_key in secret_keys]
