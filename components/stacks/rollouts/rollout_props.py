"""Types and accessors for the inputs and outputs of a rollout in Pulumi's state."""

import re
from collections.abc import Mapping
from typing import Any, Final, NotRequired, cast

from pulumi.output import UNKNOWN, Unknown

from components.compose import build_names
from components.compose.identifiers import NAMESPACE_LABEL
from components.dynamic.props import SwarmProps
from components.dynamic.recording import ServiceImage
from components.handover.services import HandoverProps
from components.remote.swarm_objects import ServiceSpec
from components.services.specs.spec_changes import Legend
from components.services.specs.spec_secrets import mapped
from components.storage.updates.trial import TrialProps

# The output in which a refresh records the keys of the spec that have drifted.
DRIFTED_KEYS = "drifted_keys"
# The input with ``RolloutArgs.late_texts``.
LATE_TEXTS = "late_texts"
HANDOVER: Final = "handover"
TRIAL: Final = "trial"


class _CommonProps(SwarmProps):
    """A rollout's inputs that are also outputs. ``replicas`` is -1 for a global service."""

    service: str
    service_id: str
    spec_digest: str
    replicas: float
    start_seconds: float
    login: NotRequired[str]
    until_done: NotRequired[bool]
    may_end: NotRequired[str]
    job: NotRequired[str]
    later_names: NotRequired[list[str]]


class RolloutInputs(_CommonProps):
    """What the program passes to the provider of a rollout."""

    spec: ServiceSpec
    file_digest: str
    parts: dict[str, str]
    takes_back: bool
    may_start_first: NotRequired[bool]
    handover: NotRequired[HandoverProps]
    ports: NotRequired[list[float]]  # TCP, including those of hostnames
    udp_ports: NotRequired[list[float]]
    hostname_ports: NotRequired[list[float]]
    subnets: NotRequired[dict[str, list[str]]]
    check_start_period: NotRequired[float]
    trial: NotRequired[TrialProps]
    backed_up: NotRequired[list[str]]
    needs: NotRequired[list[str]]
    storage: NotRequired[dict[str, Any]]  # only under `compose:`
    image_volumes: NotRequired[dict[str, Any]]
    built: NotRequired[bool]
    image_name: NotRequired[str]
    legend: NotRequired[Legend]
    known_secrets: NotRequired[list[str]]  # only ``check`` gets them


class RolloutOutputs(_CommonProps):
    """What the Pulumi state stores about a service after a rollout or a refresh."""

    # Missing if the first release has defined the service, until the next `up`.
    spec: NotRequired[ServiceSpec]
    parts: NotRequired[dict[str, str]]
    file_digest: NotRequired[str]
    docker_id: NotRequired[str]  # of a job
    sent: NotRequired[str]  # the label that the service had afterwards
    attempt: NotRequired[str]  # see ``handover/service_plan.py``
    drift: NotRequired[str]
    drifted_keys: NotRequired[list[str]]
    unsettled: NotRequired[bool]  # the swarm was restored, so its tasks may not run yet


def deployed_service(props: Mapping[str, Any]) -> ServiceImage:
    """Returns a rollout's service for the record of deployments. Only ``image_name`` is known to
    have no secret, and only a digest may follow it: before any other `@` stands a login."""
    name: str = props["service"]
    spec: Any = props["spec"] if has_spec(props) else {}
    labels: Any = spec.get("Labels") if isinstance(spec.get("Labels"), dict) else {}
    shown = "(built)" if props.get("built") else props.get("image_name")
    image = "(not shown)"
    match spec:
        case {"TaskTemplate": {"ContainerSpec": {"Image": str(reference)}}} if shown:
            if found := re.fullmatch(r"[^@]+(?:(@sha256:[0-9a-f]{12})[0-9a-f]*)?", reference):
                build = props.get("built") and build_names.name_of(reference)
                image = f"{shown}{f':{build.tag}' if build else ''}{found[1] or ''}"
        case _:
            pass
    stack = labels.get(NAMESPACE_LABEL, name.partition("_")[0])
    return ServiceImage(application=stack, name=name, image=image)


def trial_of(props: Mapping[str, Any]) -> TrialProps:
    """Returns a rollout's part in this run's updates; empty in a preview, which cannot know it."""
    trial = props.get(TRIAL)
    return cast("TrialProps", trial) if isinstance(trial, dict) else {}


def has_spec(props: Mapping[str, Any]) -> bool:
    """Returns whether a rollout's properties include the service's spec. cloudlet's first release
    stored none in Pulumi's state. New inputs can lack it too, as a refresh reuses the old ones."""
    return isinstance(props.get("spec"), dict)


def with_stand_ins(inputs: Any, unknown: object = UNKNOWN) -> Any:
    """Returns a rollout's inputs with ``LATE_TEXTS`` where a preview lacks an Output's value."""
    late: Mapping[str, str] = inputs.get(LATE_TEXTS, {})

    def stand_in(path: str, value: object) -> object:
        return late.get(path, value) if isinstance(value, Unknown) or value == unknown else value

    return {**inputs, "spec": mapped(inputs["spec"], stand_in)} if late else inputs
