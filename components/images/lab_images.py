"""Reads from a lab's configuration where its registry is and which images its stacks build."""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from components import compose, config
from components.compose import StackSpec
from components.config.paths import portable

from . import build_context
from .build_context import Context
from .registry_place import RegistryPlace


def registry_place(lab: config.LabConfig) -> RegistryPlace | None:
    """Returns the phone, address and port of the lab's registry, if the lab has one."""
    if lab.registry is None:
        return None
    address = lab.phones[lab.registry.phone].address
    return RegistryPlace(phone=lab.registry.phone, address=address, port=lab.registry.port)


def port_conflicts(reserved: range, spec: StackSpec) -> list[str]:
    """Returns an error for each published port of a stack that the lab's registry uses."""
    return [
        f"stacks.{spec.name}: services.{service.name}: the lab's registry uses port "
        f"{port.published} (it uses {reserved[0]} to {reserved[-1]}); publish a different port, or "
        "change registry.port"
        for service in spec.services.values()
        for port in service.ports
        if port.published in reserved and port.protocol == "tcp"
    ]


def contexts(
    files: Mapping[str, Path], stacks: Mapping[str, StackSpec], root: Path
) -> dict[str, dict[str, Context]]:
    """Returns the build contexts by stack and service. ``files`` has each stack's first compose
    file. Raises ComposeError with all errors."""
    found: dict[str, dict[str, Context]] = {}
    problems: list[str] = []
    for name, spec in stacks.items():
        for key, service in spec.services.items():
            if service.build is None:
                continue
            first = files[name]
            try:
                context = build_context.find(service.build, first.parent)
            except build_context.ContextError as error:
                problems.append(f"{portable(first, root)}: services.{key}.build: {error}")
                continue
            found.setdefault(name, {})[key] = replace(
                context,
                folder=Path(portable(context.folder, root)),
                dockerfile=Path(portable(context.dockerfile, root)),
                ignore=context.ignore and Path(portable(context.ignore, root)),
            )
    if problems:
        raise compose.ComposeError(tuple(problems))
    return found


def pulled_images(stacks: Mapping[str, StackSpec]) -> set[str]:
    """Returns the images that the stacks pull from a registry rather than build."""
    return {
        service.image
        for spec in stacks.values()
        for service in spec.services.values()
        if service.build is None
    }
