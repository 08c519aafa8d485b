"""Gives the compose loader what a Pulumi program knows of the services' storage."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

import pulumi
from pulumi.runtime import settings

from components import pulumi_compat
from components.dynamic import program_state
from components.images.declared_volumes import DeclaredVolumes
from components.project.folder import lab_folder
from components.state.records import Record

from .folders import last_deployment, releases
from .folders.image_mounts import ImageMounts
from .folders.receipts import Receipts


def image_mounts(
    root: Path,
    mirror: str | None,
    login: Callable[[str], tuple[str, str] | None],
    component: str = "",
) -> ImageMounts:
    """Reads Pulumi's state. A preview must work offline, so it needs no registry's answer.
    If two swarms have a service of one name, that of the Stack ``component`` counts."""
    if pulumi_compat.is_mocked() or not settings.get_monitor():
        return ImageMounts()
    records = Record.all(program_state.reader()())
    own = [one.urn for one in records if one.urn.endswith(f":Stack::{component}")]
    saved = [one.resource for one in sorted(records, key=lambda one: one.is_child_of(own))]
    declared = DeclaredVolumes(root / ".cloudlet" / "image-volumes", mirror, login)
    receipts, decrypted = (
        Receipts(lab_folder(), pulumi.get_stack()),
        partial(program_state.if_readable, decrypt=True),
    )
    return ImageMounts(
        last=releases.with_history(last_deployment.parse(saved, decrypted), receipts, decrypted),
        query=declared.cached if pulumi.runtime.is_dry_run() else declared.query,
        cached=declared.cached,
        asks_registries=not pulumi.runtime.is_dry_run(),
        query_unread=declared.query if pulumi.runtime.is_dry_run() else None,
    )
