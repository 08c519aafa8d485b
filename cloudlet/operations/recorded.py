"""Reads from Pulumi's state what the last `up` deployed. Decrypts nothing."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, cast

from cloudlet.toolchain.layout import current_layout
from components.images.image_lock import Locked
from components.project.hints import DEFAULT_STACK, hint
from components.project.own_program import is_own_program
from components.state.saved_state import of_type

from .errors import SimulatorStoppedError
from .pulumi_cli import PulumiStack

_DYNAMIC = "pulumi-python:dynamic/cloudlet:"


@dataclass(frozen=True, kw_only=True)
class RecordedState:
    """What the last `up` deployed, from Pulumi's state. Secrets in ``outputs`` stay encrypted.

    ``stacks``, ``replicas`` and ``versions`` map a Swarm service's name to its stack, its replica
    count and its image version (if from a registry and not secret). ``volumes`` are the outputs of
    the Pulumi resource ``Volumes``. For each image that the lock file does not pin, ``looked_up``
    maps its location (``stacks.S: services.N.image``) to its reference with a digest. ``services``
    names each service that has a Pulumi resource, including those of the user's own program.
    """

    outputs: Mapping[str, Any] = field(default_factory=dict[str, Any])
    stacks: Mapping[str, str] = field(default_factory=dict[str, str])
    replicas: Mapping[str, int] = field(default_factory=dict[str, int])
    volumes: Mapping[str, Any] = field(default_factory=dict[str, Any])
    versions: Mapping[str, Locked] = field(default_factory=dict[str, Locked])
    looked_up: Mapping[str, str] = field(default_factory=dict[str, str])
    services: frozenset[str] = frozenset()
    resources: Sequence[Mapping[str, Any]] = field(default=(), compare=False, repr=False)


def not_up(lab: str) -> str:
    """Returns the error message for a lab whose Pulumi stack has no outputs."""
    return (
        f"the lab {lab} is not up, or this computer lacks its state; `{hint('up')}` starts the "
        "lab, or takes it over"
    )


def check_simulator_runs(stack: PulumiStack, key: Path) -> None:
    """Raises SimulatorStoppedError if the simulator's SSH key is missing, as after `down`."""
    if (
        stack.name == DEFAULT_STACK
        and current_layout().generated in key.parents
        and not key.exists()
    ):
        raise SimulatorStoppedError(f"the simulated lab is not running; `{hint('up')}` starts it")


def read(stack: PulumiStack) -> RecordedState:
    """Reads what the last `up` deployed. Starts Pulumi only if its state is not a local file."""
    return parse(stack.resources())


def parse(resources: Sequence[Mapping[str, Any]]) -> RecordedState:
    """Parses the resources in Pulumi's state. A Swarm stack's services are read from its
    ``Compatibility`` resource, which also lists those that a Pulumi refresh removed from the state,
    or that a failed `up` never deployed."""

    def of(kind: str, part: str) -> list[Mapping[str, Any]]:
        return [
            resource[part]
            for resource in resources
            if resource["type"] == kind and part in resource
        ]

    names = [
        *(inputs.get("service") for inputs in of(f"{_DYNAMIC}Rollout", "inputs")),
        *(outputs.get("name") for outputs in of("docker:index/service:Service", "outputs")),
    ]
    return RecordedState(
        resources=resources,
        services=frozenset(name for name in names if isinstance(name, str)),
        outputs=outputs_of(resources),
        volumes=next(iter(of(f"{_DYNAMIC}Volumes", "outputs")), dict[str, Any]()),
        stacks={
            f"{inputs['stack']}_{service}": inputs["stack"]
            for inputs in of(f"{_DYNAMIC}Compatibility", "inputs")
            for service, known in inputs["services"].items()
            # If the whole map is a secret, its values are strings.
            if isinstance(known, dict)
        },
        versions=_versions(
            of(f"{_DYNAMIC}Rollout", "inputs"), of(f"{_DYNAMIC}Compatibility", "inputs")
        ),
        looked_up={
            outputs["key"]: outputs["reference"]
            for outputs in of(f"{_DYNAMIC}Image", "outputs")
            if all(isinstance(outputs.get(key), str) for key in ("key", "reference"))
        },
        replicas={
            inputs["service"]: int(count)
            for inputs in of(f"{_DYNAMIC}Rollout", "inputs")
            if isinstance(count := inputs.get("replicas"), int | float) and count >= 0
        },
    )


def outputs_of(resources: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Returns the outputs of ``deploy()``. An own program exports what it likes, so its phones and
    its swarm's id come from their resources."""
    roots = (resource for resource in resources if resource["type"] == "pulumi:pulumi:Stack")
    exported = next((root["outputs"] for root in roots if "outputs" in root), dict[str, Any]())
    lacks_deploy = of_type(resources, "SwarmInit") and not of_type(resources, "RollCall")
    if not is_own_program() and ("phones" in exported or not lacks_deploy):
        return exported
    phones = {
        contact["parent"].rpartition("::")[2]: {"hostKey": contact["outputs"]["host_key"]}
        for contact in of_type(resources, "Contact")
    }
    return next(
        ({"swarmId": swarm["id"], "phones": phones} for swarm in of_type(resources, "SwarmInit")),
        dict[str, Any](),
    )


def _versions(
    rollouts: Sequence[Mapping[str, Any]], checks: Sequence[Mapping[str, Any]]
) -> dict[str, Locked]:
    builds = {
        f"{inputs['stack']}_{key}": cast("dict[str, Any]", known)
        for inputs in checks
        for key, known in inputs["services"].items()
        if isinstance(known, dict)
    }
    versions: dict[str, Locked] = {}
    for inputs in rollouts:
        known = builds.get(inputs["service"], {})
        match inputs.get("spec"):
            case {"TaskTemplate": {"ContainerSpec": {"Image": str(reference)}}}:
                image, _, digest = reference.partition("@")
            case _:
                continue
        if digest and not known.get("built"):
            platforms: Any = known.get("platforms")
            names = cast("list[str]", platforms) if isinstance(platforms, list) else []
            versions[inputs["service"]] = Locked(image=image, digest=digest, platforms=tuple(names))
    return versions
