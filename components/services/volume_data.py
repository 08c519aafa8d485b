"""Tells the user that a rollback brings back a service's version, but not its data."""

from components.compose.identifiers import NAMESPACE_LABEL
from components.project.hints import hint

from .docker_spec import Spec


def restore_advice(spec: Spec) -> str:
    """What to do if the old version does not start. It names the whole stack, because the data is
    often in a different service, such as a database."""
    stack = spec.get("Labels", {}).get(NAMESPACE_LABEL, "…")
    return (
        "data does not roll back, and the new version may have changed it; if you have a backup "
        f"from before the update, `{hint('restore', file='<file>', volumes=stack)}` brings the "
        "old data back"
    )
