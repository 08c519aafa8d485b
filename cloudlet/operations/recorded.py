"""Reads from Pulumi's state what the last `up` deployed. Decrypts nothing."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, cast

from components.images.versions.image_lock import Locked
from components.project.hints import DEFAULT_STACK, hint
from components.project.layout import current_layout
from components.state import swarms
from components.state.records import Saved
from components.state.stacks import DeployedImage, DeployedService, DeployedStack, DockerService
from components.state.storage import DeployedVolumes

from .errors import SimulatorStoppedError
from .pulumi_cli import PulumiStack


@dataclass(frozen=True, kw_only=True)
class RecordedState:
    """What the last `up` deployed, from Pulumi's state. Secrets in ``outputs`` stay encrypted.

    ``stacks``, ``replicas`` and ``versions`` map a Swarm service's name to its stack, its replica
    count and its image version (if from a registry and not secret). ``volumes`` are the outputs of
    the Pulumi resource ``Volumes``. For each image that the lock file does not pin, ``looked_up``
    maps its location (``stacks.S: services.N.image``) to its reference with a digest. ``services``
    names each service that has a Pulumi resource, including those of the user's own program.
    """

    outputs: Mapping[str, Any] = frozendict()
    stacks: Mapping[str, str] = frozendict()
    replicas: Mapping[str, int] = frozendict()
    volumes: Mapping[str, Any] = frozendict()
    versions: Mapping[str, Locked] = frozendict()
    looked_up: Mapping[str, str] = frozendict()
    services: frozenset[str] = frozenset()
    resources: Saved = field(default=(), compare=False, repr=False)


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


def parse(saved: Saved) -> RecordedState:
    """Parses the resources in Pulumi's state. A Swarm stack's services are read from its
    ``Compatibility`` resource, which also lists those that a Pulumi refresh removed from the state,
    or that a failed `up` never deployed."""
    services, stacks = DeployedService.all(saved), DeployedStack.all(saved)
    names = [service.name for service in services]
    names += [one.name for one in DockerService.all(saved) if one.name]
    volumes = (one.stored for one in DeployedVolumes.all(saved) if one.stored)
    return RecordedState(
        resources=saved,
        services=frozenset(names),
        outputs=swarms.exports(saved),
        volumes=next(volumes, dict[str, Any]()),
        stacks={service: stack.name for stack in stacks for service in stack.services},
        versions=_versions(services, stacks),
        looked_up={
            image.looked_up_for: image.reference
            for image in DeployedImage.all(saved)
            if image.looked_up_for and image.reference
        },
        replicas={
            service.name: int(service.replicas)
            for service in services
            if service.replicas is not None and service.replicas >= 0
        },
    )


def _versions(
    services: Sequence[DeployedService], stacks: Sequence[DeployedStack]
) -> dict[str, Locked]:
    images = {name: known for stack in stacks for name, known in stack.services.items()}
    versions: dict[str, Locked] = {}
    for service in services:
        known = images.get(service.name, {})
        image, _, digest = (service.image or "").partition("@")
        if digest and not known.get("built"):
            platforms: Any = known.get("platforms")
            names = cast("list[str]", platforms) if isinstance(platforms, list) else []
            versions[service.name] = Locked(image=image, digest=digest, platforms=tuple(names))
    return versions
