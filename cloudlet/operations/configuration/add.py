"""Adds an application for ``docker compose`` to a lab's file."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from cloudlet import lab_stacks
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import NAMESPACE, own_values
from cloudlet.operations.pulumi_cli import PulumiStack
from components import compose, config
from components.config.fields import compose_files
from components.config.paths import portable
from components.images import lab_images
from components.project.hints import hint, option_hint


def add(
    stack: PulumiStack, paths: Sequence[Path], name: str, root: Path, show: Callable[[str], None]
) -> None:
    """Checks the files as a preview does, and then writes the entry. Reaches no phone.

    ``paths`` is a folder, or compose files. Without a ``name``, the stack has its folder's.

    Raises:
        OperationError: nothing was written; one line for each mistake.
    """
    paths = [Path(os.path.abspath(os.path.expanduser(path))) for path in paths]  # noqa: PTH100, PTH111
    written = [portable(path, root) for path in paths]
    files = compose_files(paths[0])
    if not files:
        raise OperationError(
            f"{written[0]} is neither a file nor a folder with compose.yaml or docker-compose.yml; "
            "name the folder of an application"
        )
    name = name or re.sub(r"[^a-z0-9_]+", "-", files[0].parent.name.lower()).strip("-_")
    entry = written[0] if len(written) == 1 else written
    try:
        registry, lines = _checked(own_values(stack), name, entry, root)
    except (config.ConfigError, compose.ComposeError) as error:
        raise OperationError(f"{error}\n{stack.file.name} has not changed") from None
    for line in lines:
        show(line)
    if registry:
        stack.set(f"{NAMESPACE}registry.phone", registry)
        show(f"wrote {NAMESPACE}registry: {{phone: {registry}}}, because {name} builds an image")
    for index, path in enumerate(written):
        place = f"[{index}]" if len(written) > 1 else ""
        # Pulumi would write a folder named 2048 as a number.
        as_text = f"./{path}" if re.fullmatch(r"[0-9]+|true|false", path) else path
        stack.set(f'{NAMESPACE}stacks["{name}"].compose{place}', as_text)
    show(f"{stack.file.name} has the stack {name}; `{hint('up')}` starts it")


def _checked(
    own: Mapping[str, Mapping[str, Any]], name: str, entry: str | list[str], root: Path
) -> tuple[str, list[str]]:
    """The phone for a new registry if the application needs one, and the lines of its plan."""
    values = {key: value["value"] for key, value in own.items()}
    encrypted = {key for key, value in own.items() if value["secret"]}

    def lab_with(**changes: object) -> config.Lab:
        changed = {key: json.dumps(value) for key, value in changes.items()}
        return config.load(values | changed, root=root, encrypted=encrypted)

    before = lab_with()
    stacks = json.loads(values.get("stacks", "{}"))
    if stacks.setdefault(name, {"compose": entry}).get("compose") != entry:
        raise OperationError(
            f"the lab already has a different stack {name}; choose a name with "
            f"{option_hint('name', '<name>', 'add')}"
        )
    lab, phone = lab_with(stacks=stacks), ""
    spec = lab_stacks.load(lab, lab.stacks[name], root, builds=True)
    if lab.registry is None and any(each.build for each in spec.services.values()):
        phone = before.managers[0].name
        lab = lab_with(stacks=stacks, registry={"phone": phone})
    specs, warnings = lab_stacks.stacks(lab, root)
    lab_images.contexts(lab, {name: specs[name]}, root)
    mine = (f"stacks.{name}:", f"stacks.{name}.")
    return phone, [
        *spec.notes,
        *(f"warning: {it}" for it in warnings if it in spec.warnings or it.startswith(mine)),
    ]
