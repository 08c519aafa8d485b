"""Advice for a rollback that restores a service's old version, but not the data in its volumes."""

from components.compose.identifiers import NAMESPACE_LABEL
from components.project.hints import hint
from components.remote.swarm_objects import ServiceSpec


def restore_advice(spec: ServiceSpec) -> str:
    """Returns advice for when the old version fails after a rollback: restore the whole stack's
    volumes from a backup, because the data is often in a different service, such as a database."""
    stack = spec.get("Labels", {}).get(NAMESPACE_LABEL, "…")
    return (
        "data does not roll back, and the new version may have changed it; if you have a backup "
        f"from before the update, `{hint('restore', file='<file>', volumes=stack)}` brings the "
        "old data back"
    )
